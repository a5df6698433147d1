using System.Net;
using Quorate.Doors;
using Quorate.FrontDoors.Admin;
using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Etcd;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Kinds;
using Quorate.Tests.FrontDoors;

namespace Quorate.Tests.Kinds;

/// <summary>The door of a kind, opened by its descriptor over a node whose outcomes a test chooses.</summary>
internal sealed class KindDoor(FakeNode node, DoorHost host, EtcdDoor.Lines log) : IAsyncDisposable
{
    public FakeNode Node => node;

    public DoorHost Host => host;

    /// <summary>Null for etcd, whose door has no descriptor.</summary>
    public DoorKind? Kind { get; private init; }

    public IEnumerable<string> Log => log.All;

    public static async Task<KindDoor> OpenAsync(
        KindSample sample, RequestMemory? memory = null, DoorHostOptions? options = null, IFrontDoor? beside = null)
    {
        memory ??= new(64 << 20);
        options ??= new();
        DoorKinds kinds = DoorTable.NewKinds();
        DoorKind? kind = kinds.All.SingleOrDefault(one => one.Name == sample.Name); // The etcd door has no descriptor.
        var node = new FakeNode(kind?.Machine) { Commands = [], Time = options.Time };
        if (kind?.Machine.Volumes is { } volumes) { node.Storage = new(volumes, node.Node); }
        var log = new EtcdDoor.Lines();
        var port = new DoorPort(kind?.Schemes[0].Clear ?? "http", new IPEndPoint(IPAddress.Loopback, 0))
        {
            Keyspace = node.Keyspaces.Find(FakeNode.Shard)?.Name,
        };
        DoorHost started = await DoorHost.StartAsync(
            options, host => beside is null ? [Open(host)] : [Open(host), beside], log);
        return new KindDoor(node, started, log) { Kind = kind };

        IFrontDoor Open(DoorHost host) => kind is null
            ? new EtcdServer(
                new()
                {
                    Kinds = kinds,
                    Node = node,
                    Shard = FakeNode.Shard,
                    Ports = [port],
                    Members = _ => null,
                    Memory = memory,
                },
                AdminService.Describe(),
                host, log)
            : kind.Open(new DoorContext(
                node, kinds.Catalog, host, [port], memory, log, static _ => ("127.0.0.1", 1),
                static _ => Task.CompletedTask));
    }

    public KindConnection Connect() => new(host.Addresses[0].Port);

    public async ValueTask DisposeAsync()
    {
        await host.DisposeAsync();
        node.Storage?.Dispose();
    }
}
