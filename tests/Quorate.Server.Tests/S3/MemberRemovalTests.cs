using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Doors.Metrics;
using Quorate.Doors.Safety;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.S3;

[ExpectsErrors("chunks-lost")]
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
            beside: new ChunkSource(cluster.Upkeeps[0]), node: new FakeNode { Node = new(77) });
        var seed = new ByteWriter();
        new KvCommand.MemberSeed([new MemberRecord(77, "self", ["http://127.0.0.1:1"], [])]).Encode(seed);
        await door.Node.ProposeAsync(FakeNode.Shard, seed.WrittenMemory);
        PlacementTable table = cluster.Chunks.Placements.Aggregate(
            PlacementTable.Empty, static (all, one) => all.With(new(one.Key, one.Value, default, [], default)));
        (door.Node.PlacementMap, door.Node.OtherKeyspaces) = (table, cluster.Node.Keyspaces);
        IEnumerable<NodeFacts> members = cluster.Chunks.Members.Select(
            one => new NodeFacts(
                table.TraitsOf(one.Node))
            { IsVoter = true, UnreachableMilliseconds = one.IsDown ? 1 : 0 });
        door.Node.Placements = () => new(table, [.. members]) { Keyspaces = door.Node.Keyspaces };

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

    [Fact]
    public void A_voter_reports_how_long_it_has_lacked_a_chunk_but_not_directly_after_its_start()
    {
        using var cluster = new UpkeepCluster();
        cluster.Put("old");
        cluster.Pass(5);
        Assert.Equal(double.PositiveInfinity, Lag());
        cluster.Pass(10);
        cluster[2].IsDiskFull = true;
        cluster.Put("new");
        cluster.Pass(3);
        Assert.InRange(Lag(), 0, 3);
        cluster.Pass(10);
        Assert.InRange(Lag(), 10, 13);

        double Lag() => cluster.Upkeeps[2].Lags().Max(static one => one.Seconds);
    }

    private sealed class ChunkSource(StorageUpkeep upkeep) : IFrontDoor, ISafetySource
    {
        public string Name => "chunks";

        public ImmutableArray<DoorPort> Ports => [];

        public IEnumerable<KeyspaceCalls> Calls => [];

        public IEnumerable<(ShardId Shard, double Seconds)> Lags() => upkeep.Lags();

        public ValueTask<HeldChunks[]?> ChunksAsync(ShardId volume, bool isFresh, CancellationToken stop) =>
            upkeep.ChunksAsync(volume, isFresh, stop);

        public Task ServeAsync(ConnectionContext connection, DoorPort port) => throw new NotSupportedException();

        public ValueTask DisposeAsync() => default;
    }
}
