using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What waiting fetches and compaction read, and what wakes them.</summary>
public sealed class FetchCostTests : IDisposable
{
    private const int Partitions = 200;

    private readonly TestScheduler _scheduler = new();
    private readonly KafkaDoor _door;
    private readonly KafkaWire _consumer;
    private readonly byte[] _batch = StreamsHarness.Batch(0, new StreamRecord("k"u8.ToArray(), "v"u8.ToArray()));

    public FetchCostTests()
    {
        _door = new(scheduler: _scheduler);
        _consumer = _door.Connect();
    }

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task A_fetch_that_waits_for_many_bytes_is_read_again_only_when_they_are_there()
    {
        const int Batches = 50;
        await CreateAsync();
        await AppendAsync(0);
        Task<FetchResponse> fetching = await BeginAsync(Fetch(1, Batches * _batch.Length));
        int views = 0;
        _door.Node.BeforeRead = () => Interlocked.Increment(ref views);
        for (int i = 1; i < Batches; i++) { await AppendAsync(0); }
        Assert.Equal(Batches * _batch.Length, (await fetching).Topics[0].Partitions[0].Records.Length);
        Assert.Equal(Batches, views); // One for each arrival, and one for the response.
    }

    [Fact]
    public async Task An_append_costs_nothing_for_the_other_partitions_of_a_session()
    {
        await CreateAsync();
        FetchRequest opening = Fetch(Partitions, minBytes: 0);
        opening.SessionEpoch = 0;
        int id = (await _consumer.ExchangeAsync(opening, 12)).SessionId;
        int lookups = 0;
        for (int round = 0; round < 4; round++)
        {
            lookups = _door.Node.Lookups;
            FetchRequest next = Fetch(1, minBytes: 1, offset: round);
            (next.SessionId, next.SessionEpoch) = (id, round + 1);
            Task<FetchResponse> fetching = await BeginAsync(next);
            await AppendAsync(0);
            Assert.Equal(_batch.Length, (await fetching).Topics.Single().Partitions.Single().Records.Length);
        }

        Assert.InRange(_door.Node.Lookups - lookups, 1, Partitions / 5);
    }

    [Fact]
    public async Task An_abort_wakes_the_consumers_that_its_reservation_has_held_back()
    {
        await CreateAsync();
        await ReserveAsync();
        await AppendAsync(0);
        Task<FetchResponse> fetching = await BeginAsync(Fetch(1, minBytes: 1));
        Task<List<(StreamError, long)>> listing = _door.Connect().ListOffsetsAsync("t", [-1]);
        await Eventually.TrueAsync(() => _scheduler.Time.Timers == 2);
        Assert.False(fetching.IsCompleted || listing.IsCompleted);

        await AbortAsync();
        Assert.Equal(2, (await fetching).Topics[0].Partitions[0].HighWatermark);
        _scheduler.Time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal([(StreamError.None, 2L)], await listing);
    }

    [Fact]
    public async Task An_acknowledged_offset_behind_a_reservation_is_not_out_of_range()
    {
        await CreateAsync();
        await ReserveAsync();
        await AppendAsync(0);
        FetchRequest request = Fetch(1, minBytes: 0, offset: 1);
        FetchResponse.Partition held = (await _consumer.ExchangeAsync(request, 12)).Topics[0].Partitions[0];
        Assert.Equal((StreamError.None, 0), (held.Error, held.Records.Length));

        Task<FetchResponse> fetching = await BeginAsync(Fetch(1, minBytes: 1, offset: 1));
        await AbortAsync();
        Assert.Equal(_batch.Length, (await fetching).Topics[0].Partitions[0].Records.Length);
    }

    [Fact]
    public async Task A_backlog_is_enough_although_whole_batches_do_not_reach_the_minimum()
    {
        await CreateAsync();
        for (int i = 0; i < 3; i++) { await AppendAsync(0); }
        int limit = (2 * _batch.Length) + 1;
        FetchRequest request = Fetch(1, minBytes: limit);
        request.Topics = [new() { Name = "t", Partitions = [new() { MaxBytes = limit }] }];
        Task<FetchResponse> fetching = _consumer.ExchangeAsync(request, 12);
        await Eventually.TrueAsync(() => fetching.IsCompleted || _scheduler.Time.Timers > 0);
        Assert.Equal(0, _scheduler.Time.Timers);
        Assert.Equal(limit - 1, (await fetching).Topics[0].Partitions[0].Records.Length);
    }

    [Fact]
    public async Task Compaction_reads_only_the_partitions_that_have_changed()
    {
        await _door.Node.AddBrokerAsync(_door.Node.Node, 9001);
        await CreateAsync("compact");
        var compactor = new Compactor();
        Assert.True(await LookupsAsync() > Partitions);
        Assert.Equal(0, await LookupsAsync());
        for (int i = 0; i < 3; i++) { await AppendAsync(7); }
        Assert.InRange(await LookupsAsync(), 1, Partitions / 5);
        Assert.True(compactor.BytesRead > 0);
        await LookupsAsync();
        Assert.Equal(0, await LookupsAsync());

        async Task<int> LookupsAsync()
        {
            int before = _door.Node.Lookups;
            await compactor.CompactAsync(_door.Keyspace, TestContext.Current.CancellationToken);
            return _door.Node.Lookups - before;
        }
    }

    private static FetchRequest Fetch(int partitions, int minBytes, long offset = 0) => new()
    {
        MinBytes = minBytes,
        MaxWaitMs = int.MaxValue,
        Topics =
        [
            new()
            {
                Name = "t",
                Partitions = LazyList.Of(
                    partitions, i => new FetchRequest.Partition { Index = i, Offset = offset, MaxBytes = 1 << 20 }),
            },
        ],
    };

    // Returns once the fetch waits.
    private async Task<Task<FetchResponse>> BeginAsync(FetchRequest request)
    {
        Task<FetchResponse> fetching = _consumer.ExchangeAsync(request, 12);
        await Eventually.TrueAsync(() => _scheduler.Time.Timers == 1);
        return fetching;
    }

    private Task CreateAsync(string policy = "delete") => DoAsync(
        to => CreateTopic.Write(to, "t", Partitions, new Dictionary<string, string> { ["cleanup.policy"] = policy }));

    private Task ReserveAsync()
    {
        var step = new CommitStep(CommitAction.Produce, "t", TopicId: 1, Partition: 0) { Record = new(null, null) };
        ReadOnlyMemory<byte> part = new CommitPart(StreamCaller.Nobody, [step]).Encode();
        return DoAsync(to => to.Raw(new TransactionCommand.Prepare(new(1, 1), 1, new(2), part).Encode().Span));
    }

    private Task AbortAsync() =>
        DoAsync(static to => to.Raw(new TransactionCommand.Settle([new(new(1, 1), default)]).Encode().Span));

    private Task AppendAsync(int partition) => DoAsync(to =>
    {
        Produce.Begin(to);
        Produce.Add(to, "t"u8, partition, _batch);
    });

    private async Task DoAsync(Action<ByteWriter> write)
    {
        var command = new ByteWriter();
        write(command);
        await _door.Node.ProposeAsync(FakeNode.Shard, command.WrittenMemory);
    }
}
