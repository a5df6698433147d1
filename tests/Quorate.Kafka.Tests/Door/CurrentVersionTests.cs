using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Dashboard;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>What the request versions of Kafka 3 and 4 add to the APIs for data and metadata.</summary>
public sealed class CurrentVersionTests : IDisposable
{
    private readonly KafkaDoor _door = new();
    private readonly KafkaWire _wire;

    public CurrentVersionTests() => _wire = _door.Connect();

    public void Dispose() => _door.Dispose();

    [Fact]
    public async Task The_id_of_a_deleted_topic_does_not_read_its_successor()
    {
        Guid old = (await DescribeAsync(new() { Name = "t" })).Id;
        Assert.Equal("t", (await DescribeAsync(new() { Id = old })).Name);
        FetchRequest opening = Fetch(old);
        opening.SessionEpoch = 0;
        var next = new FetchRequest { SessionId = (await _wire.ExchangeAsync(opening)).SessionId, SessionEpoch = 1 };

        using DoorClient admin = _door.ConnectDashboard();
        await admin.DeleteTopicAsync("t", default);
        Guid successor = (await DescribeAsync(new() { Name = "t" })).Id;

        Assert.Equal(StreamError.UnknownTopicId, (await FetchAsync(next)).Error);
        Assert.Equal(StreamError.UnknownTopicId, (await DescribeAsync(new() { Id = old })).Error);
        Assert.Equal(StreamError.None, (await FetchAsync(Fetch(successor))).Error);
    }

    [Fact]
    public async Task An_id_reveals_nothing_to_a_user_without_permission()
    {
        Guid id = (await DescribeAsync(new() { Name = "t" })).Id;
        await _door.Node.AddUsersAsync();
        await _wire.LoginAsync("alice", "alice");
        MetadataResponse.Topic topic = await DescribeAsync(new() { Id = id });
        Assert.Equal((StreamError.TopicAuthorizationFailed, null), (topic.Error, topic.Name));
        Assert.Equal(Guid.Empty, (await DescribeAsync(new() { Name = "t" })).Id);
        Assert.Equal(StreamError.TopicAuthorizationFailed, (await FetchAsync(Fetch(id))).Error);
        Assert.Empty((await _wire.ExchangeAsync(new DescribeTopicPartitionsRequest())).Topics);
    }

    [Theory]
    [InlineData(FeatureLevel.Kafka4 - 1, -1)]
    [InlineData(FeatureLevel.Kafka4, 0)]
    public async Task Metadata_has_a_leader_epoch_once_all_members_report_it(int level, int epoch)
    {
        _door.Node.Level = level;
        Assert.Equal(epoch, (await DescribeAsync(new() { Name = "t" })).Partitions[0].LeaderEpoch);
    }

    // The fields in front of the batches vary in size: lengths take one to four bytes, and so on.
    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(1, 1000, false)]
    [InlineData(1, 20_000, false)]
    [InlineData(3, 800_000, false)]
    [InlineData(130, 200, true)]
    public async Task Batches_arrive_intact_behind_fields_of_any_size(int count, int bytes, bool aborts)
    {
        FetchRequest request = Fetch((await DescribeAsync(new() { Name = "t" })).Id);
        for (int i = 0; i < count; i++)
        {
            StreamRecord[] records = [new(null, new byte[bytes])];
            if (aborts) { await WriteAndAbortAsync($"id{i}", records); }
            else { await _wire.ProduceAsync("t", StreamsHarness.Batch(0, records)); }
        }

        foreach (short version in new short[] { 4, 11, 12, 17 })
        {
            FetchResponse.Partition fetched = await FetchAsync(request, version);
            Assert.Equal(aborts ? count : 0, fetched.Aborted!.Count);
            long next = 0;
            for (ReadOnlyMemory<byte> rest = fetched.Records; !rest.IsEmpty; next++)
            {
                Assert.True(BatchHeader.TryRead(rest.Span, out BatchHeader header));
                Assert.Equal(
                    (next, header.Checksum), (header.FirstOffset, Crc32C.Compute(rest.Span[21..header.Length])));
                rest = rest[header.Length..];
            }

            Assert.Equal(aborts ? 2 * count : count, next);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Pages_cover_every_partition_once(int size)
    {
        using DoorClient admin = _door.ConnectDashboard();
        await admin.CreateTopicAsync("b", 2, [], default);
        await admin.CreateTopicAsync("a", 3, [], default);
        var request = new DescribeTopicPartitionsRequest { MaxPartitions = size };
        foreach (string[] expected in "a0 a1 a2 b0 b1".Split(' ').Chunk(size))
        {
            DescribeTopicPartitionsResponse page = await _wire.ExchangeAsync(request);
            Assert.Equal(
                expected, from topic in page.Topics from one in topic.Partitions select topic.Name + one.Index);
            request.Cursor = page.NextCursor;
        }

        Assert.Null(request.Cursor);
    }

    [Theory]
    [InlineData(6, -3, StreamError.UnsupportedVersion, -1)]
    [InlineData(7, -3, StreamError.None, 1)]
    [InlineData(8, -4, StreamError.None, 0)]
    [InlineData(9, -5, StreamError.None, -1)]
    public async Task Special_timestamps_need_their_versions(short version, long time, StreamError error, long offset)
    {
        await _wire.CreateTopicAsync("t");
        await _wire.ProduceAsync("t", BatchAt(5, 9, 9, 7));
        var request = new ListOffsetsRequest
        {
            Topics = [new() { Name = "t", Partitions = [new() { Timestamp = time }] }],
        };
        ListOffsetsResponse.Partition found = (await _wire.ExchangeAsync(request, version)).Topics[0].Partitions[0];
        Assert.Equal((error, offset), (found.Error, found.Offset));
    }

    [Fact]
    public void The_greatest_timestamp_is_that_of_a_record_that_still_exists()
    {
        (var streams, var random, var times) = (new StreamsHarness(), new Prng(1), new List<long>());
        streams.Create("t", 1, ("retention.ms", "-1"));
        for (int step = 0, start = 0; step < 300; step++)
        {
            times.AddRange(random.Between(1, 60), random.Between(1, 60));
            streams.Append("t", 0, BatchAt(times[^2], times[^1]));
            if (random.Chance(1, 3)) { streams.Clock += 8 * 24 * 3_600_000L; } // The next batch starts a segment.
            if (random.Chance(1, 10))
            {
                start += random.Below(times.Count - start);
                streams.Do(to => DeleteRecords.Write(to, "t", 0, start));
            }

            long greatest = times.Skip(start).Max();
            Assert.Equal((greatest, times.IndexOf(greatest, start)), StreamQueries.FindTime(
                streams.Store, streams.PartitionOf("t"), streams.ExtentOf("t"), StreamQueries.MaxTimestamp));
        }
    }

    private static byte[] BatchAt(params long[] times) =>
        StreamsHarness.Batch(0, [.. times.Select(static time => new StreamRecord(null, null) { Time = time })]);

    private static FetchRequest Fetch(Guid id) => new()
    {
        IsolationLevel = 1,
        Topics = [new() { Name = "t", Id = id, Partitions = [new() { MaxBytes = 4_000_000 }] }],
    };

    private async Task<FetchResponse.Partition> FetchAsync(FetchRequest request, short? version = null) =>
        (await _wire.ExchangeAsync(request, version)).Topics.Single().Partitions.Single();

    private async Task<MetadataResponse.Topic> DescribeAsync(MetadataRequest.Topic topic) =>
        (await _wire.ExchangeAsync(new MetadataRequest { Topics = [topic] })).Topics.Single();

    private async Task WriteAndAbortAsync(string id, StreamRecord[] records)
    {
        var init = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 };
        long producer = (await _wire.ExchangeAsync(init)).ProducerId;
        await _wire.ExchangeAsync(new AddPartitionsToTxnRequest
        {
            TransactionalId = id,
            ProducerId = producer,
            Topics = [new() { Name = "t", Partitions = [0] }],
        });
        var batch = new ByteWriter();
        RecordBatch.Write(batch, records, producer, epoch: 0, sequence: 0, BatchAttributes.Transactional);
        await _wire.ExchangeAsync(new ProduceRequest
        {
            TransactionalId = id,
            Topics = [new() { Name = "t", Partitions = [new() { Records = batch.WrittenMemory }] }],
        });
        await _wire.ExchangeAsync(new EndTxnRequest { TransactionalId = id, ProducerId = producer });
    }
}
