using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Shards;
using Quorate.Kafka.Door.Topics;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Shards;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Clients of a keyspace that becomes sharded. The door's clock stands still, so no wait times out.</summary>
public sealed class ConvertedDoorTests : IDisposable
{
    private readonly FakeMemberClock _clock = FakeMemberClock.WithoutPauses();
    private readonly KafkaDoor _door;
    private readonly KafkaWire _wire;

    public ConvertedDoorTests()
    {
        _door = new(clock: _clock);
        _wire = _door.Connect();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task A_waiting_fetch_follows_its_partition_and_ends_at_the_split()
    {
        await _wire.CreateTopicAsync("t");
        FetchResponse.Partition moved = await FetchAsync(offset: 0, async () =>
        {
            ConvertRows();
            await _wire.ProduceAsync("t", StreamsHarness.Batch("a"));
        });
        Assert.Equal((StreamError.None, false), (moved.Error, moved.Records.IsEmpty));
        FetchResponse.Partition gone = await FetchAsync(offset: 1, () => Task.Run(Split, Stop));
        Assert.Equal(StreamError.NotLeaderOrFollower, gone.Error);
    }

    [Fact]
    public async Task A_member_with_an_old_map_reads_no_partition_that_the_new_shard_took()
    {
        await _wire.CreateTopicAsync("t");
        await _wire.ProduceAsync("t", StreamsHarness.Batch("a"));
        ConvertRows();
        Split();
        Assert.Equal(StreamError.NotLeaderOrFollower, (await _wire.ListOffsetsAsync("t", [-1]))[0].Error);
    }

    [Fact]
    public async Task A_member_with_an_old_map_acknowledges_nothing_that_the_new_shard_lacks()
    {
        await _wire.CreateTopicAsync("t");
        InitProducerIdResponse id = await _wire.ExchangeAsync(
            new InitProducerIdRequest { TransactionalId = "id", TransactionTimeoutMs = 60_000 });
        ConvertRows();
        Split();
        OutcomesResponse added = await _wire.ExchangeAsync(new AddPartitionsToTxnRequest
        {
            TransactionalId = "id",
            ProducerId = id.ProducerId,
            Topics = [new() { Name = "t", Partitions = [0] }],
        });
        Assert.Equal(StreamError.ConcurrentTransactions, added.Topics[0].Partitions[0].Error);
        EndTxnResponse ended = await _wire.ExchangeAsync(
            new EndTxnRequest { TransactionalId = "id", ProducerId = id.ProducerId, Commits = true });
        Assert.Equal(StreamError.CoordinatorNotAvailable, ended.Error);
        Assert.False(await TopicCopier.CopyAsync(_door.Keyspace, checksShards: false, Stop));
    }

    [Fact]
    public async Task A_committed_deletion_succeeds_although_a_shard_has_not_got_it()
    {
        await _wire.CreateTopicAsync("t");
        ConvertRows();
        Split();
        Task<WireReader?> deletion = Task.Run(
            () => _wire.CallAsync(20, 1, static to =>
            {
                to.Count(1);
                to.String("t");
                to.Int32(1000);
            }),
            Stop);
        await Eventually.TrueAsync(() =>
        {
            _clock.Pass(TimeSpan.FromSeconds(1));
            return deletion.IsCompleted;
        });
        WireReader answer = (await deletion)!;
        answer.Int32();
        Assert.Equal((1, "t", StreamError.None), (answer.Count(), answer.String(), (StreamError)answer.Int16()));
    }

    [Fact]
    public async Task A_member_with_a_new_map_leaves_the_partitions_of_its_old_replica_alone()
    {
        await _wire.CreateTopicAsync("t");
        ShardMap(givenUp: 0);
        Assert.Equal(StreamError.NotLeaderOrFollower, (await _wire.ProduceAsync("t", StreamsHarness.Batch("a"))).Error);
        Assert.Equal(StreamError.NotLeaderOrFollower, (await _wire.ListOffsetsAsync("t", [-1]))[0].Error);
    }

    [Fact]
    public async Task A_recovery_before_the_conversion_fences_nobody_and_keeps_its_leader_epoch()
    {
        await _wire.CreateTopicAsync("t");
        var epoch = new HistoryEpoch(1_800_000_000_000);
        _door.Node.LostMembers = [new(7)];
        _door.Node.Fill(store =>
        {
            ((CheckedStore)store).AdmitsHostKeys = true;
            epoch.Write(store);
        });
        ConvertRows();
        Split();
        ShardMap(givenUp: 1);
        Assert.True(await TopicCopier.CopyAsync(_door.Keyspace, checksShards: false, Stop));
        using IReadView view = _door.Keyspace.ReadNow()!;
        Assert.Empty(TopicLog.Read(view));
        Assert.Equal(
            epoch.Number,
            new PartitionEpochs(_door.Keyspace, view).Advertised("t", StreamQueries.FindTopic(view, "t"), 0));
    }

    private void ConvertRows() =>
        _door.Node.ApplyAsHost(static (machine, entry, store) => ((ISplitMachine)machine).ConvertRows(entry, store));

    private void Split() => _door.Node.ApplyAsHost(static (machine, entry, store) =>
    {
        ((ISplitMachine)machine).Split(SlotRange.MinSplitSlot, entry, store);
        machine.Open(store);
    });

    private void ShardMap(int givenUp)
    {
        var child = new KeyspaceGroup(new(9), new(SlotRange.MinSplitSlot, SlotRange.Count - 1));
        Keyspace splitting = _door.Node.Keyspaces.Find(FakeNode.Shard)! with
        {
            Splits = [new(FakeNode.Shard, child, [])],
            LostMembersBeforeSharding = givenUp,
        };
        _door.Node.OtherKeyspaces = new(new(10), [splitting.AfterSplit()]);
    }

    private async Task<FetchResponse.Partition> FetchAsync(long offset, Func<Task> meanwhile)
    {
        int reads = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref reads);
        var request = new FetchRequest
        {
            MaxWaitMs = 600_000,
            MinBytes = 1,
            Topics = [new() { Name = "t", Partitions = [new() { Offset = offset, MaxBytes = 1000 }] }],
        };
        Task<FetchResponse> fetching = _door.Connect().ExchangeAsync(request, version: 12);
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2 && _door.Node.OpenViews == 0); // It waits.
        await meanwhile();
        await Eventually.TrueAsync(() => fetching.IsCompleted);
        return (await fetching).Topics[0].Partitions[0];
    }
}
