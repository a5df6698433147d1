using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Wire;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Consumers that wait for records.</summary>
public sealed class FetchTests : IDisposable
{
    private const int Patience = 600_000;

    private readonly FakeMemberClock _clock = FakeMemberClock.WithoutPauses();
    private readonly KafkaDoor _door;
    private readonly byte[] _batch = StreamsHarness.Batch("a");

    public FetchTests() => _door = new(clock: _clock);

    public void Dispose() => _door.Dispose();

    // Goal: who wants more than is there is answered when enough has come, and not when his patience is over.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_consumer_gets_as_much_as_it_wants_as_soon_as_it_is_there(int batchesBefore)
    {
        KafkaWire producer = _door.Connect();
        await producer.CallAsync(3, 1, static to => to.List(["t"], static (each, name) => each.String(name))); // Makes the topic.
        for (int i = 0; i < batchesBefore; i++) { await ProduceAsync(producer); }
        int reads = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref reads);
        Task<WireReader?> fetching = FetchAsync((batchesBefore + 1) * _batch.Length);
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2 || fetching.IsCompleted); // It begins to wait.
        Assert.False(fetching.IsCompleted);
        await ProduceAsync(producer);
        WireReader answer = (await fetching.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken))!;
        answer.Int32();
        ReadPartition(answer);
        Assert.Equal(0, answer.Int16());
        Assert.Equal(batchesBefore + 1, answer.Int64());
        answer.Int64();
        answer.Int32();
        Assert.Equal((batchesBefore + 1) * _batch.Length, answer.Bytes()!.Value.Length);
    }

    // Goal: who waits for more does not look again and again at what is there already, and has no room in the answer.
    [Fact]
    public async Task Who_waits_looks_when_something_has_come()
    {
        KafkaWire producer = _door.Connect();
        await producer.CallAsync(3, 1, static to => to.List(["t", "u"], static (each, name) => each.String(name)));
        await ProduceAsync(producer);
        await ProduceAsync(producer, "u");
        int reads = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref reads);
        KafkaWire consumer = _door.Connect();
        Task<WireReader?> fetching = consumer.CallAsync(1, 4, static to =>
        {
            to.Int32(-1);
            to.Int32(Patience);
            to.Int32(1_000_000);
            to.Int32(1_000_000);
            to.Int8(0);
            to.List(["t", "u"], static (each, name) =>
            {
                each.String(name);
                each.Count(1);
                each.Int32(0);
                each.Int64(0);
                each.Int32(1); // Too little for a batch; only the first one comes all the same.
            });
        });
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2); // One before it waits, one when it does.
        for (int i = 0; i < 100; i++)
        {
            _clock.Pass(TimeSpan.FromMilliseconds(1));
            await producer.CallAsync(18, 0); // ApiVersions reads nothing. A fetch that polls can run meanwhile.
        }

        Assert.Equal((2, false), (Volatile.Read(ref reads), fetching.IsCompleted));
        consumer.Close();
        Assert.Null(await fetching);
    }

    // Goal: the node hears of damage that is met for those who wait, who get their answer all the same, and of damage that a request meets.
    [Fact]
    public async Task Damage_is_told_to_the_node()
    {
        KafkaWire producer = _door.Connect();
        await producer.CallAsync(3, 1, static to => to.List(["t"], static (each, name) => each.String(name)));
        int reads = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref reads);
        Task<WireReader?> fetching = FetchAsync(1);
        await Eventually.TrueAsync(() => Volatile.Read(ref reads) >= 2); // One before it waits, one when it does.

        var damage = new CorruptFileException("1.table", 0, "a test");
        _door.Node.BeforeRead = () => throw damage;
        _door.Node.Pass(1);
        await Eventually.TrueAsync(() => !_door.Node.Damages.IsEmpty);
        _door.Node.BeforeRead = null;
        await ProduceAsync(producer);
        Assert.NotNull(await fetching.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken));

        _door.Node.Damages.Clear();
        _door.Node.BeforeRead = () => throw damage;
        Assert.Null(await FetchAsync(1));
        Assert.Contains(damage, _door.Node.Damages);
    }

    private Task<WireReader?> FetchAsync(int leastBytes) => _door.Connect().CallAsync(1, 4, to =>
    {
        to.Int32(-1);
        to.Int32(Patience);
        to.Int32(leastBytes);
        to.Int32(1_000_000);
        to.Int8(0);
        WritePartition(to);
        to.Int64(0);
        to.Int32(1_000_000);
    });

    private async Task ProduceAsync(KafkaWire producer, string topic = "t")
    {
        WireReader answer = (await producer.CallAsync(0, 7, to =>
        {
            to.String(null);
            to.Int16(-1);
            to.Int32(1000);
            WritePartition(to, topic);
            to.Blob(_batch);
        }))!;
        ReadPartition(answer, topic);
        Assert.Equal(0, answer.Int16());
    }

    private static void WritePartition(WireWriter to, string topic = "t")
    {
        to.Count(1);
        to.String(topic);
        to.Count(1);
        to.Int32(0);
    }

    private static void ReadPartition(WireReader answer, string topic = "t") =>
        Assert.Equal((1, topic, 1, 0), (answer.Count(), answer.String(), answer.Count(), answer.Int32()));
}
