using System.Net;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.StateMachines;

namespace Quorate.Fixtures;

/// <summary>The door of a kind, opened by its descriptor over a node whose outcomes a test chooses.</summary>
internal sealed partial class KindDoor(FakeNode node, DoorHost host, LogLines log) : IAsyncDisposable
{
    public FakeNode Node => node;

    public DoorHost Host => host;

    /// <summary>Null for etcd, whose door has no descriptor.</summary>
    public DoorKind? Kind { get; private init; }

    public IEnumerable<string> Log => log.All;

    public static Task<KindDoor> OpenAsync(
        DoorKind kind, Catalog catalog, RequestMemory memory, DoorHostOptions options, IFrontDoor? beside = null) =>
        StartAsync(kind, options, beside, (node, host, port, log) => kind.Open(new DoorContext(
            node, catalog, host, [port], memory, log, static _ => ("127.0.0.1", 1), static _ => Task.CompletedTask)));

    public KindConnection Connect() => new(host.Addresses[0].Port);

    public async ValueTask DisposeAsync()
    {
        await host.DisposeAsync();
        node.Storage?.Dispose();
    }

    private static async Task<KindDoor> StartAsync(
        DoorKind? kind, DoorHostOptions options, IFrontDoor? beside,
        Func<FakeNode, DoorHost, DoorPort, LogLines, IFrontDoor> open)
    {
        var node = new FakeNode(kind?.Machine) { Commands = [], Time = options.Time };
        if (kind?.Machine.Volumes is { } volumes) { node.Storage = new(volumes, node.Node); }
        var log = new LogLines();
        var port = new DoorPort(kind?.Schemes[0].Clear ?? "http", new IPEndPoint(IPAddress.Loopback, 0))
        {
            Keyspace = node.Keyspaces.Find(FakeNode.Shard)?.Name,
        };
        DoorHost started = await DoorHost.StartAsync(
            options, host => beside is null ? [Open(host)] : [Open(host), beside], log);
        return new KindDoor(node, started, log) { Kind = kind };

        IFrontDoor Open(DoorHost host) => open(node, host, port, log);
    }
}
