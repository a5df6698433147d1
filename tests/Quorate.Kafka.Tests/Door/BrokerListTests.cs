using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What broker 2 of three says about the brokers, and about what clients gather from all of them.</summary>
public sealed class BrokerListTests : IDisposable
{
    private static readonly NodeId First = new(0xB1), Third = new(0xB3), WithoutPort = new(0xB4);

    private readonly KafkaDoor _door = new();
    private readonly KafkaWire _client;

    public BrokerListTests() => _client = _door.Connect();

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task A_dead_member_leaves_the_brokers_and_the_in_sync_replicas_until_it_returns()
    {
        await StartAsync();
        _door.Node.OtherLeader = First;
        _door.Node.Disconnected = [Third];
        Assert.Equal("brokers 1,2 leader 1 replicas 1,2,3 isr 1,2 offline 3", await DescribeAsync());
        _door.Node.Disconnected = [First];
        Assert.Equal("brokers 2,3 leader 2 replicas 1,2,3 isr 2,3 offline 1", await DescribeAsync());
        _door.Node.Disconnected = [];
        Assert.Equal("brokers 1,2,3 leader 1 replicas 1,2,3 isr 1,2,3 offline ", await DescribeAsync());
    }

    [Fact]
    public async Task A_standby_member_is_no_in_sync_replica()
    {
        await StartAsync();
        var standby = new MemberTraits(Third, "", 1) { Standby = StandbyRole.Standby };
        _door.Node.PlacementMap = PlacementTable.Empty.WithTraits(PlacementTable.Empty.Traits.Add(Third, standby));
        Assert.Equal("brokers 1,2,3 leader 2 replicas 1,2,3 isr 1,2 offline ", await DescribeAsync());
    }

    [Fact]
    public async Task A_live_broker_is_the_controller_during_an_election()
    {
        await StartAsync();
        (_door.Node.Disconnected, _door.Node.HasLeader) = ([First], false);
        WireReader answer = await _client.AskAsync(3, 3, static to => to.Int32(0));
        _ = answer.List(static from => (from.Int32(), from.String(), from.Int32(), from.NullableString()));
        (_, int controller) = (answer.String(), answer.Int32());
        Assert.Equal(2, controller);
    }

    [Fact]
    public async Task A_member_that_is_cut_off_still_names_the_others()
    {
        await StartAsync();
        (_door.Node.Disconnected, _door.Node.HasLeader) = ([First, Third], false);
        Assert.StartsWith("brokers 1,2,3 leader -1 ", await DescribeAsync(), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => _client.Ended.IsCompleted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_without_a_leader_sends_its_clients_away_only_if_it_is_cut_off(bool isCutOff)
    {
        await StartAsync();
        byte[] batch = StreamsHarness.Batch(0, [new("k"u8.ToArray(), "v"u8.ToArray())]);
        await _client.ProduceAsync("t", batch);
        _door.Node.Disconnected = isCutOff ? [First, Third] : [First];
        (_door.Node.HasLeader, _door.Node.Outcome) = (false, RequestOutcome.NoLeader);
        Assert.Equal(StreamError.None, await FetchAsync(at: 0));
        Assert.Equal(isCutOff ? StreamError.NotLeaderOrFollower : StreamError.None, await FetchAsync(at: 1));

        KafkaWire producer = _door.Connect();
        Assert.Equal(StreamError.NotEnoughReplicas, (await producer.ProduceAsync("t", batch)).Error);
        if (isCutOff) { await Eventually.TrueAsync(() => producer.Ended.IsCompleted); }
        else { Assert.NotNull(await producer.CallAsync(18, 0)); }

        async Task<StreamError> FetchAsync(long at)
        {
            FetchRequest request = new() { Topics = [new() { Name = "t", Partitions = [new() { Offset = at }] }] };
            return (await _client.ExchangeAsync(request, 12)).Topics[0].Partitions[0].Error;
        }
    }

    [Fact]
    public async Task A_learner_is_not_in_sync()
    {
        await StartAsync();
        _door.Node.Facts = _door.Node.Facts.SetItem(2, _door.Node.Facts[2] with { IsLearner = true });
        Assert.Equal("brokers 1,2,3 leader 2 replicas 1,2,3 isr 1,2 offline ", await DescribeAsync());
    }

    [Fact]
    public async Task Only_the_coordinator_lists_groups_and_transactions()
    {
        await StartAsync();
        await _client.CommitAsync("billing", "t");
        await _client.AskAsync(22, 0, static to =>
        {
            to.String("payments");
            to.Int32(1000);
        });
        Assert.Equal((2, 1, 1), await ListAsync());
        _door.Node.OtherLeader = Third;
        Assert.Equal((3, 0, 0), await ListAsync());

        // All members agree on a substitute for a leader that has no Kafka port.
        _door.Node.Facts = _door.Node.Facts.Add(Member(WithoutPort));
        _door.Node.OtherLeader = WithoutPort;
        Assert.Equal((1, 0, 0), await ListAsync());

        // Behind a load balancer, a request for the coordinator may arrive here.
        await _door.Node.AddBrokerAsync(First, port: 9002);
        Assert.Equal((1, 1, 1), await ListAsync());

        _door.Node.HasLeader = false;
        Assert.Equal(StreamError.CoordinatorNotAvailable, (StreamError)(await _client.AskAsync(16, 2)).Int16());
    }

    [Fact]
    public async Task The_command_line_gets_all_groups_from_any_member()
    {
        await StartAsync();
        await _client.CommitAsync("billing", "t");
        _door.Node.OtherLeader = Third;
        byte[] request = [0, 0, 0, 17, 0, 16, 0, 0, 0, 0, 0, 1, 0, 7, .. "quorate"u8]; // As released builds send it.
        var answer = new WireReader(await _client.SendAsync(request));
        Assert.Equal((1, 0, 1, "billing"), (answer.Int32(), answer.Int16(), answer.Count(), answer.String()));
    }

    [Theory]
    [InlineData(-1, "0:1,2 1:2,3", StreamError.None)]
    [InlineData(2, "0:1,2 1:2,3", StreamError.InvalidRequest)]
    [InlineData(-1, "0:1 2:1", StreamError.InvalidReplicaAssignment)]
    [InlineData(-1, "0:1 0:2", StreamError.InvalidReplicaAssignment)]
    [InlineData(-1, "0:1,9", StreamError.InvalidReplicaAssignment)]
    [InlineData(-1, "0:1,1", StreamError.InvalidReplicaAssignment)]
    [InlineData(-1, "0:1 1:1,2", StreamError.InvalidReplicaAssignment)]
    public async Task The_replica_assignment_of_a_new_topic_is_validated(int count, string chosen, StreamError expected)
    {
        await StartAsync();
        WireReader answer = await _client.AskAsync(19, 4, to =>
        {
            to.Count(1);
            to.String("u");
            to.Int32(count);
            to.Int16(-1);
            to.List(chosen.Split(' '), static (each, partition) =>
            {
                each.Int32(partition[0] - '0');
                each.List(partition[2..].Split(','), static (one, broker) => one.Int32(broker[0] - '0'));
            });
            to.Count(0);
            to.Int32(1000);
            to.Bool(false);
        });
        Assert.Equal([("u", expected)], answer.NamedErrors());
    }

    [Theory]
    [InlineData(2, 1, StreamError.None)]
    [InlineData(3, 1, StreamError.InvalidReplicaAssignment)]
    [InlineData(2, 9, StreamError.InvalidReplicaAssignment)]
    public async Task The_replica_assignment_of_new_partitions_is_validated(int count, int broker, StreamError expected)
    {
        await StartAsync();
        WireReader answer = await _client.AskAsync(37, 1, to =>
        {
            to.Count(1);
            to.String("t");
            to.Int32(count);
            to.Count(1);
            to.Count(1);
            to.Int32(broker);
            to.Int32(1000);
            to.Bool(false);
        });
        Assert.Equal([("t", expected)], answer.NamedErrors());
    }

    private static MemberHealth Member(NodeId node) =>
        new(node, IsLearner: false, IsReachable: true, IsInSync: true, IsLeader: false);

    private async Task StartAsync()
    {
        NodeId[] nodes = [First, _door.Node.Node, Third];
        _door.Node.Facts = [.. nodes.Select(Member)];
        for (int i = 0; i < nodes.Length; i++) { await _door.Node.AddBrokerAsync(nodes[i], 9001 + i); }
        await _client.CreateTopicAsync("t");
    }

    private async Task<string> DescribeAsync()
    {
        WireReader answer = await _client.AskAsync(3, 5, static to =>
        {
            to.List(["t"], static (each, name) => each.String(name));
            to.Bool(false);
        });
        List<int> brokers =
            answer.List(static from => (Id: from.Int32(), from.String(), from.Int32(), from.NullableString()).Id);
        (_, int controller) = (answer.String(), answer.Int32());
        _ = (answer.Count(), answer.Int16(), answer.String(), answer.Bool(), answer.Count(), answer.Int16(),
            answer.Int32());
        Assert.Equal(controller, answer.Int32());
        return $"brokers {string.Join(',', brokers)} leader {controller} replicas {Ids()} isr {Ids()} offline {Ids()}";

        string Ids() => string.Join(',', answer.List(static from => from.Int32()));
    }

    private async Task<(int Coordinator, int Groups, int Transactions)> ListAsync()
    {
        WireReader coordinator = (await _client.CallAsync(10, 0, static to => to.String("billing")))!;
        WireReader groups = await _client.AskAsync(16, 2);
        WireReader transactions = await _client.AskAsync(66, 0, static to =>
        {
            to.List(["PrepareCommit", "Empty", "1"], static (each, state) => each.String(state));
            to.Count(0);
            to.Tags();
        }, isFlexible: true);
        Assert.Equal((0, 0, 0), (coordinator.Int16(), groups.Int16(), transactions.Int16()));
        Assert.Equal(["1"], transactions.List(static from => from.String())); // The filters that name no state.
        return (coordinator.Int32(), groups.Count(), transactions.Count());
    }
}
