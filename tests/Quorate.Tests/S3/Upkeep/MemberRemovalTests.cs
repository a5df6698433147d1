using System.Collections.Immutable;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.FrontDoors.Host;
using Quorate.FrontDoors.Kinds;
using Quorate.S3.Door.Backup;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Quorate.Tests.FrontDoors;
using Xunit;

namespace Quorate.Tests.S3.Upkeep;

public class MemberRemovalTests
{
    // The door's own node does not list the member, so this answer shows that the removal was proposed.
    private const string Proposed = "NotFound: etcdserver: member not found";

    [Theory]
    [InlineData(0, 0)]
    [InlineData(4, 2)]
    public async Task A_dead_member_stays_until_the_chunks_that_need_it_are_given_up(int data, int parity)
    {
        using var cluster = new UpkeepCluster(new(data, parity));
        ChunkId chunk = UpkeepCluster.IdOf(cluster.Put("key"));
        await using EtcdDoor door = await EtcdDoor.Open(
            options => options with { Kinds = new(new Kind(cluster)) }, node: new FakeNode { Node = new(77) });
        var seed = new ByteWriter();
        new KvCommand.MemberSeed([new MemberRecord(77, "self", ["http://127.0.0.1:1"], [])]).Encode(seed);
        await door.Node.ProposeAsync(FakeNode.Shard, seed.WrittenMemory);

        cluster[2].IsDown = true;
        cluster.Ledger.Apply(LedgerCommands.Lost(cluster[0].Replica, [chunk]));
        Assert.Equal(Proposed, await RemoveAsync(cluster[2].Node));

        cluster.HasLedgerQuorum = false;
        Assert.Equal("Unavailable: etcdserver: unhealthy cluster", await RemoveAsync(cluster[2].Node));
        Assert.Equal(Proposed, await RemoveAsync(new(99)));
        cluster.HasLedgerQuorum = true;

        cluster.Ledger.Apply(LedgerCommands.Lost(cluster[1].Replica, [chunk]));
        Assert.Matches("^FailedPrecondition: .*give-up --keyspace objects", await RemoveAsync(cluster[2].Node));
        Assert.Equal(Proposed, await RemoveAsync(cluster[1].Node));

        await StorageAdmin.CommandsOf(static () => null).Single(static one => one.Name == StorageAdmin.GiveUp)
            .Serve(new(cluster.Node, cluster.Chunks.Keyspace, cluster.ViewOfIndex(), default, default));
        Assert.Equal(Proposed, await RemoveAsync(cluster[2].Node));

        Task<string> RemoveAsync(NodeId member) =>
            door.ErrorOf(Rpcs.MemberRemove, new MemberRemoveRequest { ID = member.Value });
    }

    private sealed class Kind : DoorKind
    {
        public Kind(UpkeepCluster cluster) =>
            Chunks = new BackupDoor(cluster.Node, cluster[0].Service, cluster.Upkeeps[0]);

        public override MachineKind Machine => S3Kind.Machine;

        public override string Title => Name;

        public override ImmutableArray<UrlScheme> Schemes => [];

        public override IFrontDoor Open(DoorContext context) => throw new NotSupportedException();

        public override string Example(int port) => throw new NotSupportedException();
    }
}
