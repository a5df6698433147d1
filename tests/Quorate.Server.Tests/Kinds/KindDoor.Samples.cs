using Quorate.Admin;
using Quorate.Doors;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Etcd.Door;
using Quorate.Rpc;

namespace Quorate.Fixtures;

internal sealed partial class KindDoor
{
    /// <summary>Opens the door that a server has for a sample's kind, which may be etcd.</summary>
    public static Task<KindDoor> OpenAsync(
        KindSample sample, RequestMemory? memory = null, DoorHostOptions? options = null, IFrontDoor? beside = null)
    {
        memory ??= new(64 << 20);
        options ??= new();
        DoorKinds kinds = DoorTable.NewKinds();
        return kinds.All.SingleOrDefault(one => one.Name == sample.Name) is { } kind
            ? OpenAsync(kind, kinds.Catalog, memory, options, beside)
            : StartAsync(kind: null, options, beside, (node, host, port, log) => new RpcServer(
                new()
                {
                    Kinds = kinds,
                    Node = node,
                    Shard = FakeNode.Shard,
                    Ports = [port],
                    Members = _ => null,
                    Memory = memory,
                },
                EtcdApi.With(AdminService.Describe()),
                host, log));
    }
}
