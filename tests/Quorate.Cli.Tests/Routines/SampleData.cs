using System.Net.Sockets;
using Quorate.Doors;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Routines;

/// <summary>A keyspace for each shape of each kind, and the record of what was written to them.</summary>
internal sealed class SampleData(Machines machines)
{
    private const int MaxBackgroundWrites = 3_000;

    // The manual's cluster has three members, so the shape with three sites is the one that leaves no member free.
    private static readonly KindShape[] All =
    [
        .. KindSample.All.SelectMany(static kind => kind.Shapes).Where(static shape => shape.Shape != "everywhere")
            .Select(static one => one with { Flags = one.Flags.Replace("west", "north", StringComparison.Ordinal) }),
    ];

    private readonly Dictionary<KindShape, Ledger> _ledgers = [];

    /// <summary>The shapes that were created.</summary>
    public IEnumerable<KindShape> Shapes => _ledgers.Keys;

    /// <summary>The value of <c>--keyspace-listen</c> that gives each keyspace a port.</summary>
    public static string Listeners(Func<string, string> addressOf) => string.Join(
        ',',
        from shape in All
        let scheme = DoorTable.Kinds.All.SingleOrDefault(one => one.Name == shape.Kind.Name)?.Schemes[0].Clear
        select $"{shape.Name}={scheme ?? "http"}://{addressOf(shape.Name)}");

    /// <summary>Creates and fills the keyspaces. A single member gets one plain keyspace of each kind.</summary>
    public async Task CreateAsync()
    {
        foreach (KindShape shape in All.Where(shape => machines.Ready.Length > 1 || shape.Flags.Length == 0))
        {
            _ledgers[shape] = new(shape.Kind) { Name = shape.Name };
        }

        await ForEachAsync(machines.Ready[0], async (shape, ledger, client) =>
        {
            await Eventually.HoldsAsync(async () =>
            {
                string list = await machines.AskAsync("keyspace list");
                if (list.Contains(shape.Name, StringComparison.Ordinal)) { return; }
                await machines.AskAsync($"keyspace create {shape.Name} --kind {shape.Kind.Name} {shape.Flags}");
            });
            await ledger.BeginAsync(client);

            // Only chunks of 1 MiB and more are erasure-coded.
            for (int i = 0; i < 2; i++) { await ledger.WriteAsync(client, shape.Kind.HasVolumes ? 1_100_000 : 1_000); }
        });
        await Eventually.HoldsAsync(() => machines.AskAsync("cluster status"));
    }

    /// <summary>Writes to every keyspace through a member, and reads all acknowledged writes there.</summary>
    public Task CheckAsync(string member) => ForEachAsync(member, static async (_, ledger, client) =>
    {
        await ledger.WriteAsync(client);
        await ledger.CheckAsync(client);
    });

    /// <summary>Reads all acknowledged writes through a member.</summary>
    public Task ReadAsync(string member) =>
        ForEachAsync(member, static (_, ledger, client) => ledger.CheckAsync(client));

    /// <summary>Waits until all members have all data, before a disaster that may cost the last writes.</summary>
    public async Task ConvergeAsync()
    {
        await Task.WhenAll(machines.Ready.Select(ReadAsync));
        foreach (KindShape shape in Shapes.Where(static shape => shape.Kind.HasVolumes))
        {
            await Eventually.HoldsAsync(async () => Assert.DoesNotMatch(
                "\"degraded\":[1-9]",
                await machines.AskAsync($"{shape.Kind.Name} status --keyspace {shape.Name} --format json")));
        }
    }

    /// <summary>Takes steps while a client writes through the members that serve, and then checks all data.</summary>
    public async Task WhileWritingAsync(Action steps)
    {
        // A region's site acknowledges a write alone, so by design the loss of its disk takes its last writes.
        KindShape[] shapes = [.. Shapes.Where(static shape => shape.Shape != "regions")];
        Task taking = Task.Run(steps);
        try
        {
            for (int i = 0; i < MaxBackgroundWrites && !taking.IsCompleted; i++)
            {
                await TryWriteAsync(shapes[i % shapes.Length], i / shapes.Length);
                await RealTime.PassAsync(200);
            }
        }
        finally
        {
            await taking;
        }

        machines.AwaitReady();
        await CheckAsync(machines.Ready[^1]);
    }

    private async Task TryWriteAsync(KindShape shape, int round)
    {
        string[] members = machines.Ready;
        using var client = new KindConnection(machines.Port(members[round % members.Length], shape.Name));
        try
        {
            await _ledgers[shape].AppendAsync(client, shape.Kind.HasVolumes ? 40_000 : 10);
        }
        catch (SocketException)
        {
            // The member has just stopped, so nothing was sent.
        }
    }

    private Task ForEachAsync(string member, Func<KindShape, Ledger, KindConnection, Task> action) =>
        Task.WhenAll(_ledgers.Select(async one =>
        {
            using var client = new KindConnection(machines.Port(member, one.Key.Name));
            await action(one.Key, one.Value, client);
        }));
}
