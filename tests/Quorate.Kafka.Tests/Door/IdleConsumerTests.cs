using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Groups;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Groups;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>A consumer that has nothing to read writes nothing to the log, and still times out.</summary>
public sealed class IdleConsumerTests : IDisposable
{
    private const int SessionSeconds = 45;

    private readonly TestScheduler _scheduler = new();
    private readonly KafkaDoor _door;
    private readonly KafkaWire _client;
    private QuietGroups _leader;
    private bool _isClassic;
    private (string Id, int Generation) _member = ("m", 0);

    public IdleConsumerTests()
    {
        _door = new(scheduler: _scheduler);
        _client = _door.Connect();
        _leader = _door.Keyspace.Quiet!;
    }

    public void Dispose() => _door.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Heartbeats_and_unchanged_offsets_are_not_logged_and_silence_ends_the_session(bool isClassic)
    {
        await JoinAsync(isClassic);
        int before = _door.Node.Proposals;
        for (int i = 0; i < 10; i++)
        {
            Pass(SessionSeconds / 3);
            Assert.Equal((StreamError.None, StreamError.None), (await BeatAsync(), await CommitAsync(5)));
        }

        Assert.Equal(before, _door.Node.Proposals);
        Assert.Equal(StreamError.None, await CommitAsync(6));
        Assert.Equal(StreamError.None, await BeatAsync());
        Assert.Equal(before + 1, _door.Node.Proposals);

        Pass(SessionSeconds - 1);
        Assert.Equal(1, Members());
        Pass(1);
        Assert.Equal(0, Members());
        using (IReadView view = _door.Keyspace.ReadNow()!) { Assert.Empty(WatchMember.Watchers(view)); }
        Assert.Equal(StreamError.UnknownMemberId, await BeatAsync());
        Assert.NotEqual(StreamError.None, await CommitAsync(6));
    }

    [Fact]
    public async Task A_pause_of_the_leader_ends_no_session()
    {
        await JoinAsync(isClassic: true);
        _scheduler.Time.Advance(TimeSpan.FromSeconds(2 * SessionSeconds)); // The shard's clock skips a pause.
        Pass(SessionSeconds / 3);
        Assert.Equal(StreamError.None, await BeatAsync());
    }

    [Fact]
    public async Task A_commit_during_a_rebalance_counts_as_a_heartbeat()
    {
        await JoinAsync(isClassic: true);
        Pass(SessionSeconds - 5);
        int before = _door.Node.Proposals;
        _ = _door.Connect().ExchangeAsync(Join(), 3);
        await Eventually.TrueAsync(() => _door.Node.Proposals > before && Members() == 2);
        Assert.Equal(StreamError.None, await CommitAsync(5));
        Pass(10);
        Assert.Equal(StreamError.RebalanceInProgress, await BeatAsync());
    }

    [Fact]
    public async Task The_next_leader_ends_the_sessions_that_the_last_one_has_kept()
    {
        await JoinAsync(isClassic: true);
        _leader = new(_door.Node, _scheduler);
        Pass(SessionSeconds);
        Assert.Equal(1, Members());
        Pass(1);
        Assert.Equal(0, Members());
    }

    [Fact]
    public async Task A_session_ends_although_the_leader_never_learned_that_it_keeps_it()
    {
        await JoinAsync(isClassic: true, beats: false);
        int proposals = 0;
        _door.Node.BeforeProposal = _ => _door.Node.LosesOutcomes = ++proposals == 2;
        Assert.Equal(StreamError.None, await BeatAsync());
        Pass(SessionSeconds + 6);
        Assert.Equal((3, 0), (proposals, Members()));
    }

    [Fact]
    public async Task An_idle_member_learns_of_a_new_partition()
    {
        await JoinAsync(isClassic: false);
        var command = new ByteWriter();
        AddPartitions.Write(command, "t", 2);
        await _door.Node.ProposeAsync(FakeNode.Shard, command.WrittenMemory, TestContext.Current.CancellationToken);
        ConsumerGroupHeartbeatResponse response = await _client.ExchangeAsync(BareHeartbeat());
        Assert.Equal(2, response.Assigned!.Topics.Single().Partitions.Count);
    }

    [Fact]
    public async Task Heartbeats_are_logged_until_the_upgrade_is_complete()
    {
        _door.Node.Level = FeatureLevel.ProportionalWork - 1;
        await JoinAsync(isClassic: true);
        int before = _door.Node.Proposals;
        await BeatAsync();
        Assert.Equal(before + 1, _door.Node.Proposals);
    }

    [Fact]
    public async Task An_unchanged_offset_is_stored_again_after_an_hour_so_that_it_does_not_expire()
    {
        await _client.CreateTopicAsync("t");
        _member = ("", -1);
        await CommitAsync(5);
        int before = _door.Node.Proposals;
        foreach ((int minutes, int writes) in new[] { (59, 0), (1, 1) })
        {
            _door.Node.Pass(minutes * 60_000L);
            Assert.Equal((StreamError.None, before + writes), (await CommitAsync(5), _door.Node.Proposals));
        }
    }

    private static JoinGroupRequest Join() => new()
    {
        GroupId = "g",
        ProtocolType = "x",
        Protocols = [new() { Name = "p" }],
        SessionTimeoutMs = SessionSeconds * 1000,
        RebalanceTimeoutMs = 60_000,
    };

    private async Task JoinAsync(bool isClassic, bool beats = true)
    {
        _isClassic = isClassic;
        await _client.CreateTopicAsync("t");
        Pass(1);
        if (isClassic)
        {
            int before = _door.Node.Proposals;
            Task<JoinGroupResponse> joining = _client.ExchangeAsync(Join(), 3);
            await Eventually.TrueAsync(() => _door.Node.Proposals > before);
            Pass(1);
            _member = ((await joining).MemberId, 1);
            await _client.ExchangeAsync(new SyncGroupRequest { GroupId = "g", MemberId = _member.Id, Generation = 1 });
        }
        else
        {
            ConsumerGroupHeartbeatRequest join = BareHeartbeat();
            (join.RebalanceTimeoutMs, join.TopicNames) = (60_000, ["t"]);
            _member.Generation = (await _client.ExchangeAsync(join)).MemberEpoch;
        }

        Assert.Equal(StreamError.None, await CommitAsync(5));
        if (beats) { Assert.Equal(StreamError.None, await BeatAsync()); }
    }

    private ConsumerGroupHeartbeatRequest BareHeartbeat() =>
        new() { GroupId = "g", MemberId = _member.Id, MemberEpoch = _member.Generation };

    private async Task<StreamError> BeatAsync() => _isClassic
        ? (await _client.ExchangeAsync(
            new HeartbeatRequest { GroupId = "g", MemberId = _member.Id, Generation = _member.Generation })).Error
        : (await _client.ExchangeAsync(BareHeartbeat())).Error;

    private async Task<StreamError> CommitAsync(long offset) => (await _client.ExchangeAsync(new OffsetCommitRequest
    {
        GroupId = "g",
        MemberId = _member.Id,
        Generation = _member.Generation,
        Topics = [new() { Name = "t", Partitions = [new() { Offset = offset }] }],
    })).Topics[0].Partitions[0].Error;

    private void Pass(int seconds)
    {
        for (int i = 0; i < seconds; i++)
        {
            _scheduler.Time.Advance(TimeSpan.FromSeconds(1));
            _door.Node.Pass(1000);
            _leader.StartDue(TestContext.Current.CancellationToken);
        }
    }

    private int Members()
    {
        using IReadView view = _door.Keyspace.ReadNow()!;
        return GroupQueries.Members(view, GroupQueries.Find(view, "g")!.Number).Count;
    }
}
