using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Figures;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Topics;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What clients and operators see while a transaction across keyspaces has reserved offsets.</summary>
public sealed class HeldRecordTests : IAsyncLifetime
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(32);

    private readonly TestScheduler _clock = new();
    private readonly KafkaDoor _door;
    private readonly KafkaWire _client;

    public HeldRecordTests()
    {
        _door = new(scheduler: _clock);
        _client = _door.Connect();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var create = new ByteWriter();
        CreateTopic.Write(create, "t", 2, ImmutableSortedDictionary<string, string>.Empty);
        await _door.Node.ProposeAsync(FakeNode.Shard, create.ToArray(), Stop);
    }

    public ValueTask DisposeAsync()
    {
        _door.Dispose();
        return default;
    }

    [Fact]
    public async Task The_lag_counts_held_records_and_names_their_holder()
    {
        using DoorClient tool = _door.ConnectDashboard();
        var partition = new StreamPartition("t", 0);
        await tool.CommitAsync("billing", -1, "", new Dictionary<StreamPartition, long> { [partition] = 0 }, Stop);
        Settlement held = await ReserveAsync(partition: 0);
        await _client.ProduceAsync("t", StreamsHarness.Batch("a", "b"));

        Assert.Equal((3, $"{held.Attempt}"), (await tool.EndsAsync([partition], Stop))[partition]);
        Assert.Equal(0, (await tool.OffsetsAsync([partition], TopicCalls.End, Stop))[partition]);
        var page = new MetricsText();
        StreamMetrics.Write(page, [_door.Keyspace]);
        Assert.Contains("group=\"billing\",topic=\"t\"} 3\n", page.ToString(), StringComparison.Ordinal);
        var fetch = new FetchRequest { Topics = [new() { Name = "t", Partitions = [new() { MaxBytes = 1000 }] }] };
        FetchResponse.Partition fetched = (await _client.ExchangeAsync(fetch, version: 12)).Topics[0].Partitions[0];
        Assert.Equal((3, 3, 0), (fetched.HighWatermark, fetched.LastStableOffset, fetched.Records.Length));

        await SendAsync(new TransactionCommand.Settle([held]));
        Assert.Equal((3, null), (await tool.EndsAsync([partition], Stop))[partition]);
    }

    [Fact]
    public async Task ListOffsets_needs_no_moment_at_which_all_partitions_are_free()
    {
        Settlement first = await ReserveAsync(partition: 0);
        ListOffsetsRequest.Partition[] both = [new() { Timestamp = -1 }, new() { Index = 1, Timestamp = -1 }];
        Task<ListOffsetsResponse> asking =
            _client.ExchangeAsync(new ListOffsetsRequest { Topics = [new() { Name = "t", Partitions = both }] });
        await Eventually.TrueAsync(() => _clock.Time.NextDue - _clock.Time.Now <= Pause);
        await ReserveAsync(partition: 1);
        await SendAsync(new TransactionCommand.Settle([first]));
        await Eventually.TrueAsync(() =>
        {
            _clock.Time.Advance(Pause);
            return asking.IsCompleted;
        });
        Assert.Equal(
            [(StreamError.None, 1), (StreamError.None, 0)],
            (await asking).Topics[0].Partitions.Select(static one => (one.Error, one.Offset)));
    }

    private async Task<Settlement> ReserveAsync(int partition)
    {
        var attempt = new AttemptId(7, (ulong)partition + 1);
        CommitStep step = new(CommitAction.Produce, "t", TopicId: 1, partition) { Record = new(null, "r"u8.ToArray()) };
        ReadOnlyMemory<byte> part = new CommitPart(StreamCaller.Nobody, [step]).Encode();
        TransactionReply vote = await SendAsync(new TransactionCommand.Prepare(attempt, 1, new(2), part));
        Assert.Equal(TransactionStatus.Done, vote.Status);
        return new(attempt, vote.PreparedIn);
    }

    private async Task<TransactionReply> SendAsync(TransactionCommand command) =>
        TransactionReply.Decode((await _door.Node.ProposeAsync(FakeNode.Shard, command.Encode(), Stop)).Reply.Span);
}
