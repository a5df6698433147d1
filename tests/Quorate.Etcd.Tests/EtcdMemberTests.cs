// Goal: the Cluster service and MoveLeader, in etcd 3.4's words and codes (compared with the real one), over gRPC and JSON.
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Etcd.Tests;

public class EtcdMemberTests
{
    private const ulong Self = 0xA1;

    [Fact]
    public async Task Members_come_are_promoted_move_and_go()
    {
        await using EtcdDoor door = await OpenStarted();
        MemberAddResponse added = await door.Call(Rpcs.MemberAdd, Add("http://127.0.0.1:2", isLearner: true));
        ulong id = added.Member.ID;
        Assert.NotEqual(Self, id);
        Assert.Equal((0, true, "", 0), (added.Header.Revision, added.Member.IsLearner, added.Member.Name, added.Member.ClientURLs.Count));
        Assert.Equal(["http://127.0.0.1:2"], added.Member.PeerURLs);
        Assert.Equal([Self, id], added.Members.Select(static m => m.ID));

        MemberListResponse list = await door.Call(Rpcs.MemberList, new MemberListRequest { Linearizable = true });
        Assert.Equal([false, true], list.Members.Select(static m => m.IsLearner));
        MemberPromoteResponse promoted = await door.Call(Rpcs.MemberPromote, new MemberPromoteRequest { ID = id });
        Assert.All(promoted.Members, static m => Assert.False(m.IsLearner));
        var update = new MemberUpdateRequest { ID = id, PeerURLs = { "http://127.0.0.1:3" } };
        Assert.Equal(["http://127.0.0.1:3"], (await door.Call(Rpcs.MemberUpdate, update)).Members[1].PeerURLs);
        Assert.Equal([Self], (await door.Call(Rpcs.MemberRemove, new MemberRemoveRequest { ID = id })).Members.Select(static m => m.ID));
    }

    [Fact]
    public async Task Wrong_orders_are_refused_in_etcds_words()
    {
        await using EtcdDoor door = await OpenStarted();
        Assert.Equal(
            "Unknown: etcdserver: re-configuration failed due to not enough started members",
            await door.ErrorOf(Rpcs.MemberRemove, new MemberRemoveRequest { ID = Self }));
        Assert.Equal("NotFound: etcdserver: member not found", await door.ErrorOf(Rpcs.MemberRemove, new MemberRemoveRequest { ID = 1 }));
        await door.Call(Rpcs.MemberAdd, Add("http://127.0.0.1:2", isLearner: true));
        Assert.Equal("FailedPrecondition: etcdserver: Peer URLs already exists", await door.ErrorOf(Rpcs.MemberAdd, Add("http://127.0.0.1:2")));
        Assert.Equal(
            "FailedPrecondition: etcdserver: too many learner members in cluster",
            await door.ErrorOf(Rpcs.MemberAdd, Add("http://127.0.0.1:3", isLearner: true)));
        Assert.Equal("NotFound: etcdserver: member not found", await door.ErrorOf(Rpcs.MemberUpdate, new MemberUpdateRequest { ID = 9, PeerURLs = { "http://a:1" } }));
        foreach (string[] urls in new string[][] { [], ["nonsense"], ["http://a"], ["ftp://a:1"], ["http://a:1/path"], ["http://a:1", ""], ["http://:1"] })
        {
            var request = new MemberAddRequest();
            request.PeerURLs.AddRange(urls);
            Assert.Equal("InvalidArgument: etcdserver: given member URLs are invalid", await door.ErrorOf(Rpcs.MemberAdd, request));
        }
    }

    // Goal: a refused removal is asked again while groups follow a change, but not for ever, and once more when they have: they may have since the refusal.
    [Theory]
    [InlineData(0, false, 2)]
    [InlineData(3, false, 5)]
    [InlineData(3, true, 4)]
    [InlineData(int.MaxValue, false, 41)]
    [Trait("Category", "Slow")]
    public async Task A_removal_waits_for_groups_that_follow_a_change(int looksUntilSettled, bool isFreeThen, int proposals)
    {
        await using EtcdDoor door = await OpenStarted(2, 3);
        door.Node.Facts = [Fact(Self), Fact(2), Fact(3) with { IsReachable = false }];
        var cluster = new PlannedCluster(3, shards: 1, copies: 3);
        cluster.Settle();
        PlacementReport settled = cluster.Report();
        ShardPlacements placed = settled.Table.All.Single();
        int looks = 0;
        door.Node.Placements = () =>
        {
            if (++looks == looksUntilSettled && isFreeThen) { door.Node.Facts = [Fact(Self), Fact(2), Fact(3)]; }
            return looks > looksUntilSettled ? settled : settled with { Table = settled.Table.With(placed with { Members = placed.Members.RemoveAt(2) }) };
        };

        int before = door.Node.Proposals;
        var request = new MemberRemoveRequest { ID = 2 };
        if (isFreeThen) { Assert.DoesNotContain((await door.Call(Rpcs.MemberRemove, request)).Members, static m => m.ID == 2); }
        else { Assert.Equal("Unavailable: etcdserver: unhealthy cluster", await door.ErrorOf(Rpcs.MemberRemove, request)); }
        Assert.Equal(proposals, door.Node.Proposals - before);
    }

    [Fact]
    public async Task Leadership_moves_to_a_voter_only_and_from_the_leader_only()
    {
        await using EtcdDoor door = await OpenStarted();
        door.Node.Facts = [Fact(Self), Fact(2), Fact(3) with { IsLearner = true }];
        Assert.Equal("FailedPrecondition: etcdserver: bad leader transferee", await door.ErrorOf(Rpcs.MoveLeader, new MoveLeaderRequest { TargetID = 3 }));
        Assert.Equal("FailedPrecondition: etcdserver: bad leader transferee", await door.ErrorOf(Rpcs.MoveLeader, new MoveLeaderRequest { TargetID = 4 }));
        await door.Call(Rpcs.MoveLeader, new MoveLeaderRequest { TargetID = Self });
        Assert.Equal(new NodeId(Self), door.Node.HandedTo);
        Assert.Equal("200 {}", await door.Post("/v3/maintenance/transfer-leadership", "{\"targetID\":\"2\"}"));
        Assert.Equal(new NodeId(2), door.Node.HandedTo);
        door.Node.HasLeader = false;
        Assert.Equal("FailedPrecondition: etcdserver: not leader", await door.ErrorOf(Rpcs.MoveLeader, new MoveLeaderRequest { TargetID = 2 }));
    }

    [Fact]
    public async Task The_gateway_speaks_of_members_as_etcds_does()
    {
        await using EtcdDoor door = await OpenStarted();
        Assert.Contains("\"isLearner\":true", await door.Post("/v3/cluster/member/add", "{\"peerURLs\":[\"http://127.0.0.1:2\"],\"isLearner\":true}"), StringComparison.Ordinal);
        Assert.Contains("\"peerURLs\":[\"http://127.0.0.1:2\"]", await door.Post("/v3/cluster/member/list", "{}"), StringComparison.Ordinal);
    }

    // A door on a node that has told its name, as a server does when it starts.
    private static async Task<EtcdDoor> OpenStarted(params ulong[] others)
    {
        EtcdDoor door = await EtcdDoor.Open();
        var command = new ByteWriter();
        new KvCommand.MemberSeed([new MemberRecord(Self, "self", ["http://127.0.0.1:1"], []), .. others.Select(static id => new MemberRecord(id, $"m{id}", [$"http://127.0.0.1:{id}"], []))]).Encode(command);
        await door.Node.ProposeAsync(FakeNode.Shard, command.WrittenMemory);
        return door;
    }

    private static MemberHealth Fact(ulong id) => new(new NodeId(id), IsLearner: false, IsReachable: true, IsInSync: true, IsLeader: id == Self);

    private static MemberAddRequest Add(string url, bool isLearner = false) => new() { IsLearner = isLearner, PeerURLs = { url } };
}
