using Quorate.Doors.Common;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Messages;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Situations in which a client would wait forever.</summary>
public sealed class StuckClientTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_producer_is_disconnected_only_if_its_announced_offsets_do_not_arrive(bool arrive)
    {
        var time = new FakeTime();
        using var door = new KafkaDoor(scheduler: new Scheduler(time));
        (KafkaWire client, KafkaWire other) = (door.Connect(), door.Connect());
        await client.CreateTopicAsync("t");
        var init = new InitProducerIdRequest { TransactionalId = "x", TransactionTimeoutMs = 60_000 };
        long producer = (await client.ExchangeAsync(init)).ProducerId;
        int timers = time.Timers;
        await client.ExchangeAsync(
            new AddOffsetsToTxnRequest { TransactionalId = "x", ProducerId = producer, GroupId = "g" }, 0);
        if (arrive)
        {
            await other.ExchangeAsync(new TxnOffsetCommitRequest
            {
                TransactionalId = "x",
                ProducerId = producer,
                GroupId = "g",
                Topics = [new() { Name = "t", Partitions = [new() { Offset = 1 }] }],
            });
        }

        await Eventually.TrueAsync(() => time.Timers > timers);
        var looked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        door.Node.BeforeRead = () => looked.TrySetResult();
        time.Advance(AwaitedOffsets.MaxSilence);
        await Eventually.TrueAsync(() => looked.Task.IsCompleted);
        Assert.Equal(arrive, await client.CallAsync(18, 0) is not null);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(7, -1)]
    public async Task A_committed_offset_never_has_an_epoch_above_that_of_the_metadata(int committed, int expected)
    {
        using var door = new KafkaDoor();
        KafkaWire client = door.Connect();
        await client.CreateTopicAsync("t");
        await client.ExchangeAsync(new OffsetCommitRequest
        {
            GroupId = "g",
            Topics = [new() { Name = "t", Partitions = [new() { Offset = 5, LeaderEpoch = committed }] }],
        });
        var request = new OffsetFetchRequest { GroupId = "g", Topics = null };
        OffsetFetchResponse.Partition found = (await client.ExchangeAsync(request, 7)).Topics[0].Partitions[0];
        Assert.Equal((5, expected), (found.Offset, found.LeaderEpoch));
    }

    private sealed class Scheduler(FakeTime time) : DoorScheduler
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
