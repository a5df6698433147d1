using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>What the Redis door needs. Read once, when it is made.</summary>
public sealed record RedisServerOptions : ConnectionDoorOptions
{
    /// <summary>By which it hears what the machines apply.</summary>
    public required ShardListeners Listeners { get; init; }

    /// <summary>The address of a port, as cluster and Sentinel clients receive it.</summary>
    public Func<DoorPort, (string Host, int Port)> PlaceOf { get; init; } = static port => (port.Address.Address.ToString(), port.Address.Port);

    /// <summary>Longest argument of a command. Default: 16 MiB, what every release can propose.</summary>
    public int MaxBulkBytes { get; init; } = 16 * 1024 * 1024 - 64 * 1024;

    /// <summary>Most arguments of a command. Default: 1,048,576, as of Redis' inline limit; its own count is 2^31.</summary>
    public int MaxArguments { get; init; } = 1024 * 1024;

    /// <summary>Counts and traces the transactions across slots. Default: a meter of its own.</summary>
    internal TransactionMeter Transactions { get; init; } = new();
}

/// <summary>The Redis door: RESP2 and RESP3, for unchanged clients of one Redis server.</summary>
/// <param name="options">The options.</param>
internal sealed class RedisServer(RedisServerOptions options)
    : ConnectionDoor<RedisKeyspace>(options), IFrontDoor, IShardDoor
{
    internal const string DoorName = "redis";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly RedisServerOptions _options = options;
    private readonly BacklogBudget _backlogs = new(options.Memory);

    /// <inheritdoc/>
    public override string Name => DoorName;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> FullAnswer => ClientLimits.FullError;

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> AwayAnswer { get; } =
        System.Text.Encoding.ASCII.GetBytes($"-{OutcomeErrors.NoShard}\r\n");

    /// <inheritdoc/>
    public override Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, DoorPort port, ReadOnlyMemory<byte> known)
    {
        var limits = new RespLimits(_options.MaxBulkBytes, _options.MaxArguments, _options.MaxBulkBytes);
        return RedisConnection.ServeAsync(
            connection, KeyspaceOf(port.Keyspace!), IsCluster(port), limits, _backlogs, known, Stops);
    }

    /// <inheritdoc/>
    int IFrontDoor.RaisedConnectionLimit(DoorPort port) =>
        KeyspaceOf(port.Keyspace!).Clients.MaxClients is > Settings.DefaultMaxClients and var limit ? limit : 0;

    /// <summary>Returns the state that the clients of a keyspace share, for the dashboard's own client.</summary>
    public RedisKeyspace Served(string name) => KeyspaceOf(name);

    /// <inheritdoc/>
    async ValueTask<ShardAnswer> IShardDoor.AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        if (_options.Node.Keyspaces.Find(shard) is not { } keyspace) { return new(RequestOutcome.NoShard, default); }
        using var stops = CancellationTokenSource.CreateLinkedTokenSource(stop, Stops);
        try
        {
            RedisKeyspace served = KeyspaceOf(keyspace.Name);
            ProposeResult answer = await served.AnswerAsync(shard, question, stops.Token).ConfigureAwait(false);
            if (answer.Reply.Length <= RequestMemory.SmallBytes) { return new(answer.Outcome, answer.Reply); }

            // The other member has taken the memory for the reply to a write, which bounds such replies here too.
            MemoryClient member = served.NewMemberClient();
            if (served.LimitsReplies && MayHavePopped(question)) { member.Replies.Overdraw(answer.Reply.Length); }
            return InPieces(member, answer.Reply, stop);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new(RequestOutcome.Stopping, default); // He was waiting for a key, and does so elsewhere.
        }
    }

    /// <inheritdoc/>
    bool IShardDoor.NeedsReplica(ShardId shard, ReadOnlySpan<byte> question) =>
        question is not [(byte)QueryCode.Addresses, ..];

    /// <inheritdoc/>
    protected override RedisKeyspace Open(string name) => new(
        _options.Node, _options.Listeners, name, RedisKind.Machine.Id)
    {
        SlowRequests = _options.Slow,
        Driver = { Meter = _options.Transactions },
        Audit = _options.Audit,
        Memory = _options.Memory,
        AddressOf = scheme => Ports.FirstOrDefault(port => port.Keyspace == name && port.Scheme == scheme) is { } found
            ? _options.PlaceOf(found)
            : null,

        // A random range needs neither a leader nor a clock. Ids stay below 2^53, since clients keep them in
        // doubles, and above those of earlier releases, which count from 1.
        ClientIdBase = Random.Shared.NextInt64(1L << 40, (1L << 53) - (1L << 40)),
    };

    /// <inheritdoc/>
    protected override IEnumerable<CallMeter> MetersOf(RedisKeyspace keyspace) => keyspace.Counters.Meters;

    /// <inheritdoc/>
    protected override IEnumerable<(string Name, Func<Task> Run)> Tasks()
    {
        _options.Listeners.Open = OpenIfMoving;
        yield return ("leases", LetGoAsync);
        foreach (DoorPort port in Ports.Where(IsCluster))
        {
            RedisKeyspace keyspace = KeyspaceOf(port.Keyspace!);
            (string host, int number) = _options.PlaceOf(port);
            yield return ("address", () => AdvertiseAsync(
                keyspace, Interval, shard => TryPublishAsync(keyspace.Node, shard, host, number)));
        }
    }

    // The subscribers of a replica that leaves may continue here, and need the messages since then.
    private RedisKeyspace? OpenIfMoving(ShardId shard) =>
        MessageHistory.IsMoving(_options.Node, shard) && _options.Node.Keyspaces.Find(shard) is { } known
        && KeyspaceOf(known.Name) is var keyspace && keyspace.TryFind(out _, out _)
            ? keyspace
            : null;

    private static bool MayHavePopped(ReadOnlyMemory<byte> question) => (QueryCode)question.Span[0] switch
    {
        QueryCode.Wait or QueryCode.WaitAsClient or QueryCode.RunScripts => true,
        QueryCode.Run => !CommandQuery.OnlyReads(question[1..]),
        _ => false,
    };

    // The reply counts against the memory budget until the other member has taken it.
    private static ShardAnswer InPieces(MemoryClient member, ReadOnlyMemory<byte> reply, CancellationToken stop)
    {
        if (member.Replies.TryOverdraw(reply.Length)) { return new(RequestOutcome.Done, default) { Rest = SendAsync }; }
        member.Report($"its reply needs {reply.Length} bytes at once, and other replies have used up the memory");
        return new(RequestOutcome.Unknown, default);

        async Task SendAsync(System.IO.Pipelines.PipeWriter to)
        {
            using MemoryClient held = member;
            for (int at = 0; at < reply.Length; at += RequestMemory.PieceBytes)
            {
                int length = Math.Min(RequestMemory.PieceBytes, reply.Length - at);
                await to.WriteAsync(reply.Slice(at, length), stop).ConfigureAwait(false);
            }
        }
    }

    private static bool IsCluster(DoorPort port) => port.Scheme.EndsWith("+cluster", StringComparison.Ordinal);

    // Stores the address at which this member serves cluster clients.
    private static async Task<bool> TryPublishAsync(INodeClient node, ShardId shard, string host, int port)
    {
        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable).ConfigureAwait(false);
        if (read.View is not { } view) { return false; }
        using (view)
        {
            if (ServingNodes.Find(view, node.Node) == (host, port)) { return true; }
        }

        var command = new ByteWriter();
        ServingNodes.Write(command, node.Node, host, port);
        return (await node.ProposeAsync(shard, command.ToArray()).ConfigureAwait(false)).Outcome == RequestOutcome.Done;
    }

    // Who waits for others would wait for ever where nothing is applied any more.
    private async Task LetGoAsync()
    {
        using var timer = new PeriodicTimer(Interval, _options.Node.Time.Coalescing);
        while (await timer.WaitForNextTickAsync(Stops).ConfigureAwait(false))
        {
            // The leader of a shard relays its messages, even if it has no port for the keyspace.
            foreach (Keyspace known in _options.Node.Keyspaces.All)
            {
                if (known.IsSharded && known.Machine == RedisKind.Machine.Id) { KeyspaceOf(known.Name); }
            }

            foreach (RedisKeyspace keyspace in Keyspaces)
            {
                keyspace.LookForLeft();
                keyspace.RenewLeases();
                keyspace.SlotMap.Tick();
                keyspace.Clients.CloseIdle(keyspace.Scheduler.CoarseMilliseconds);
                foreach (Sentinel sentinel in keyspace.Sentinels.Values) { sentinel.Tick(); }
                keyspace.IsShortOfSpace = _options.Node.ProblemsOf(keyspace.Name)
                    .Any(static problem => problem.Check is HealthProblem.DiskSpace or HealthProblem.Quota);
            }
        }
    }
}
