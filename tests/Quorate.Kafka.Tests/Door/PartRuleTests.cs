using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.Doors.Traces;
using Quorate.Doors.Transactions;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Commits;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Records;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>How a transaction places keys beside ordinary producers, and what else its planner checks.</summary>
public sealed class PartRuleTests : IAsyncLifetime
{
    private const int OldLevel = FeatureLevel.FifthRelease - 1;

    private static readonly string[] Keys = [.. Enumerable.Range(1, 20).Select(static i => $"order-{i}")];

    private readonly TestScheduler _clock = new();
    private readonly KafkaDoor _door;
    private readonly DoorClient _tool;
    private int _partitions = 6;
    private ulong _attempts;

    public PartRuleTests()
    {
        _door = new(scheduler: _clock);
        _tool = _door.ConnectDashboard();
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        await _tool.CreateTopicAsync("t", _partitions, [("max.message.bytes", "1000")], Stop);

    public ValueTask DisposeAsync()
    {
        _tool.Dispose();
        _door.Dispose();
        return default;
    }

    [Theory]
    [InlineData("crc32", 0, FeatureLevel.Newest)]
    [InlineData("crc32", 4, FeatureLevel.Newest)]
    [InlineData("murmur2", 1, FeatureLevel.Newest)]
    [InlineData("crc32", 0, OldLevel)]
    [InlineData("crc32", 3, OldLevel)]
    public async Task A_transaction_follows_the_producers_of_the_topic(string hash, int codec, int level)
    {
        _door.Node.Level = level;
        await ProduceAsync(By(hash), codec);
        _door.Node.Level = FeatureLevel.Newest;
        Assert.Equal(Keys.Select(By(hash)), await TransactAsync());
        Assert.Equal(KeyPartitions.Named(hash), await _tool.PartitionerAsync("t", Stop));
    }

    [Fact]
    public async Task The_hash_outlives_the_records_but_not_the_topic()
    {
        await ProduceAsync(By("crc32"));
        await _door.Connect().ExchangeAsync(new DeleteRecordsRequest
        {
            Topics = [new() { Name = "t", Partitions = [.. Enumerable.Range(0, 6).Select(All)] }],
        });
        StreamPartition[] all = (await _tool.TopicAsync("t", makes: false, Stop)).Partitions();
        Assert.Equal(Keys.Length, (await _tool.OffsetsAsync(all, TopicCalls.Beginning, Stop)).Values.Sum());
        Assert.Equal(Keys.Select(By("crc32")), await TransactAsync());

        await _tool.DeleteTopicAsync("t", Stop);
        await InitializeAsync();
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());

        static DeleteRecordsRequest.Partition All(int index) => new() { Index = index, Offset = -1 };
    }

    [Theory]
    [InlineData(FeatureLevel.Newest)]
    [InlineData(OldLevel)]
    public async Task The_keys_of_transactions_stay_and_a_second_hash_is_refused_until_the_topic_names_one(int level)
    {
        _door.Node.Level = level;
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());
        _door.Node.Level = FeatureLevel.Newest;
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());

        await ProduceAsync(By("crc32"));
        PartRefusedException refusal = await Assert.ThrowsAsync<PartRefusedException>(() => TransactAsync());
        Assert.Contains("quorate stream update t --config partitioner=", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(Keys.Select(By("crc32")), await TransactAsync("""{"partitioner":"crc32"}"""));
        Assert.Equal(Keys.Select(static _ => 5), await TransactAsync("""{"partition":5}"""));
        Assert.Single(await RunAsync(Request("""["produce","t",null,"v"]""")));
        Assert.Single(await RunAsync(Request("""["produce","t","event","v"]""") with { IsRelayed = true }));

        await _tool.ChangeSettingsAsync("t", [new("partitioner", "crc32", IsDefault: false)], Stop);
        Assert.Equal(Keys.Select(By("crc32")), await TransactAsync());
    }

    [Fact]
    public async Task Both_hashes_in_the_records_of_an_earlier_release_are_refused()
    {
        _door.Node.Level = OldLevel;
        await ProduceAsync(By("crc32"));
        await TransactAsync();
        await Assert.ThrowsAsync<StreamException>(
            () => _tool.ChangeSettingsAsync("t", [new("partitioner", "crc32", IsDefault: false)], Stop));
        _door.Node.Level = FeatureLevel.Newest;
        await Assert.ThrowsAsync<PartRefusedException>(() => TransactAsync());
    }

    [Fact]
    public async Task The_partitions_and_hashes_that_transactions_name_are_no_evidence()
    {
        await TransactAsync("""{"partitioner":"crc32"}""");
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());
    }

    [Fact]
    public async Task A_producer_that_chooses_partitions_by_hand_is_no_evidence()
    {
        KafkaWire producer = _door.Connect();
        await SendAsync(producer, Keys, static _ => 2);
        _clock.Time.Advance(TimeSpan.FromMinutes(1));
        await SendAsync(producer, Keys, By("crc32"));
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());
    }

    [Fact]
    public async Task A_producer_that_has_not_noticed_new_partitions_misleads_nobody()
    {
        await _tool.DeleteTopicAsync("t", Stop);
        _partitions = 1;
        await InitializeAsync();
        KafkaWire producer = _door.Connect();
        await SendAsync(producer, Keys, static _ => 0);
        await TransactAsync();

        await _tool.GrowTopicAsync("t", _partitions = 3, Stop);
        _clock.Time.Advance(TimeSpan.FromMinutes(1));
        string misleading = Keys.First(key => By("murmur2")(key) == 0 && By("crc32")(key) != 0);
        await SendAsync(producer, [misleading], static _ => 0);
        await SendAsync(producer, Keys, By("crc32"));
        Assert.Equal(Keys.Select(By("crc32")), await TransactAsync());
    }

    [Fact]
    public async Task A_refused_batch_is_no_evidence()
    {
        string key = Keys.First(key => By("murmur2")(key) != By("crc32")(key));
        byte[] batch = StreamsHarness.Batch(0, new StreamRecord(Encoding.UTF8.GetBytes(key), new byte[2000]));
        ProduceResponse response = await _door.Connect().ExchangeAsync(new ProduceRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { Index = By("crc32")(key), Records = batch }] }],
        });
        Assert.Equal(StreamError.MessageTooLarge, response.Topics[0].Partitions[0].Error);
        Assert.Equal(Keys.Select(By("murmur2")), await TransactAsync());
    }

    [Fact]
    public async Task An_offset_beyond_the_end_of_its_partition_is_refused()
    {
        const string Append = """["produce","t",null,"v",{"partition":0}]""";
        await RunAsync(Request(Append, """["commit","g","t",0,1]"""));
        PartRefusedException refusal =
            await Assert.ThrowsAsync<PartRefusedException>(() => RunAsync(Request("""["commit","g","t",0,2]""")));
        Assert.Contains("beyond the end offset 1 ", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<PartRefusedException>(() => RunAsync(Request(Append, """["commit","g","t",1,1]""")));
        List<CommitResult> results = await RunAsync(
            Request("""["offset","g","t",0]""", """["commit","g","t",0,0]""", """["offset","g","t",0]"""));
        Assert.Equal([1, -1, 0], results.Select(static result => result.Offset));
    }

    [Theory]
    [InlineData("{}", 1, "traceparent=P tracestate=S")]
    [InlineData("""{"h":"1","tracestate":"own"}""", 1, "h=1 tracestate=own traceparent=P")]
    [InlineData("""{"traceparent":"own"}""", 1, "traceparent=own")]
    [InlineData("{}", 920, "")]
    public async Task A_record_continues_the_trace_unless_it_has_its_own_or_no_room(
        string headers, int bytes, string expected)
    {
        PartRequest request = Request($$"""["produce","t",null,"{{new('v', bytes)}}",{"headers":{{headers}}}]""") with
        {
            Trace = new TraceHeaders("P", "S"),
        };
        StreamRecord record = CommitPart.Decode((await PlanAsync(request)).Span)!.Steps[0].Record!;
        Assert.Equal(expected, string.Join(' ', record.Headers.Select(
            static header => $"{header.Name}={Encoding.UTF8.GetString(header.Value!.Value.Span)}")));
        Assert.Single(await RunAsync(request));
    }

    private static async Task SendAsync(KafkaWire wire, string[] keys, Func<string, int> partitionOf, int codec = 0)
    {
        foreach (IGrouping<int, string> batch in keys.GroupBy(partitionOf))
        {
            byte[] records = StreamsHarness.Batch(
                codec, [.. batch.Select(static key => new StreamRecord(Encoding.UTF8.GetBytes(key), null))]);
            ProduceResponse response = await wire.ExchangeAsync(new ProduceRequest
            {
                Topics = [new() { Name = "t", Partitions = [new() { Index = batch.Key, Records = records }] }],
            });
            Assert.Equal(StreamError.None, response.Topics[0].Partitions[0].Error);
        }
    }

    private Func<string, int> By(string hash) =>
        key => KeyPartitions.Of(Encoding.UTF8.GetBytes(key), _partitions, KeyPartitions.Named(hash)!.Value)!.Value;

    private Task ProduceAsync(Func<string, int> partitionOf, int codec = 0) =>
        SendAsync(_door.Connect(), Keys, partitionOf, codec);

    // Produces all keys, and returns their partitions.
    private async Task<int[]> TransactAsync(string options = "{}") =>
    [
        .. (await RunAsync(Request([.. Keys.Select(key => $"""["produce","t","{key}","v",{options}]""")])))
            .Select(static result => result.Partition),
    ];

    private PartRequest Request(params string[] operations) => new(
        _door.Node.Keyspaces.Find(FakeNode.Shard)!, [], [.. operations.Select(static one => JsonElement.Parse(one))]);

    private async Task<ReadOnlyMemory<byte>> PlanAsync(PartRequest request)
    {
        var planner = new KafkaPlanner();
        using IReadView view = (await _door.Node.ReadAsync(FakeNode.Shard, ReadLevel.Local, Stop)).View!;
        ImmutableArray<ShardPlan> plans = _door.Node.Level == OldLevel
            ? planner.Plan(view, request)
            : await planner.PlanAsync(view, request, new(_door.Node, planner, Stop));
        return Assert.Single(plans).Part.Payload;
    }

    private async Task<List<CommitResult>> RunAsync(PartRequest request)
    {
        var decide = new TransactionCommand.Decide(new(1, ++_attempts), 1, await PlanAsync(request));
        TransactionReply reply =
            TransactionReply.Decode((await _door.Node.ProposeAsync(FakeNode.Shard, decide.Encode(), Stop)).Reply.Span);
        Assert.Equal(TransactionStatus.Done, reply.Status);
        return CommitResult.ReadAll(reply.Results[0].Bytes.Span);
    }
}
