using K4os.Compression.LZ4.Streams;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>A batch is stored only if consumers can read it, and is completed as Kafka's broker completes it.</summary>
public sealed class BatchValidationTests : IDisposable
{
    private const int Gzip = 1, Snappy = 2, Lz4 = 3, Zstd = 4;
    private const long Hour = 3_600_000;

    // Length, attributes, timestamp delta, offset delta, key "k", value "v", no headers. Numbers are zigzag varints.
    private static readonly byte[] Good = [16, 0, 0, 0, 2, (byte)'k', 2, (byte)'v', 0];

    private static readonly Dictionary<string, (byte[] Records, int Count)> Malformed = new()
    {
        ["no records"] = ([], 1),
        ["garbage"] = ([.. Enumerable.Repeat((byte)0xFF, 20)], 1),
        ["fewer records than counted"] = (Good, 3),
        ["more records than counted"] = ([.. Good, .. Good], 1),
        ["a byte behind the last record"] = ([.. Good, 0], 1),
        ["a record longer than its fields"] = ([18, .. Good[1..], 0], 1),
        ["a record shorter than its fields"] = ([14, .. Good[1..]], 1),
        ["a key longer than its record"] = ([16, 0, 0, 0, 40, 1, 2, 1, 0], 1),
        ["a key of length -2"] = ([12, 0, 0, 0, 3, 1, 0], 1),
        ["a negative number of headers"] = ([12, 0, 0, 0, 1, 1, 1], 1),
        ["a header that is missing"] = ([12, 0, 0, 0, 1, 1, 2], 1),
        ["a header without a name"] = ([16, 0, 0, 0, 1, 1, 2, 1, 1], 1),
        ["a length of six bytes"] = ([0x90, 0x80, 0x80, 0x80, 0x80, 0, .. Good[1..]], 1),
    };

    private readonly KafkaDoor _door = new();
    private readonly KafkaWire _client;

    public BatchValidationTests() => _client = _door.Connect();

    public static TheoryData<int> Codecs => [0, Gzip, Snappy, Lz4, Zstd];

    public void Dispose() => _door.Dispose();

    [Theory]
    [MemberData(nameof(Codecs))]
    public async Task Malformed_records_are_refused_and_take_no_offset(int codec)
    {
        await _client.CreateTopicAsync("t");
        foreach ((string name, (byte[] records, int count)) in Malformed)
        {
            ProduceAnswer answer = await _client.ProduceAsync("t", Batch(codec, Pack(codec, records), count));
            Assert.Equal((name, StreamError.InvalidRecord), (name, answer.Error));
            Assert.NotNull(answer.Message);
        }

        Assert.Equal(0, (await _client.ProduceAsync("t", Batch(codec, Pack(codec, Good)))).Offset);
    }

    [Theory]
    [InlineData(Gzip)]
    [InlineData(Snappy)]
    [InlineData(Lz4)]
    [InlineData(Zstd)]
    public void Compressed_data_must_be_complete_and_end_with_the_batch(int codec)
    {
        byte[] packed = Pack(codec, Good);
        Assert.Equal(StreamError.None, ErrorOf(Batch(codec, packed)));
        Assert.Equal(StreamError.InvalidRecord, ErrorOf(Batch(codec, Good)));
        Assert.All(Enumerable.Range(0, packed.Length), length =>
            Assert.Equal(StreamError.InvalidRecord, ErrorOf(Batch(codec, packed[..length]))));
        Assert.All(Enumerable.Range(1, 12), length =>
            Assert.Equal(StreamError.InvalidRecord, ErrorOf(Batch(codec, [.. packed, .. new byte[length]]))));
    }

    [Fact]
    public void Linked_lz4_blocks_are_refused_because_the_java_client_cannot_read_them()
    {
        using var packed = new MemoryStream();
        using (Stream lz4 = LZ4Stream.Encode(packed, new LZ4EncoderSettings { ChainBlocks = true }, leaveOpen: true))
        {
            lz4.Write(Good);
        }

        Assert.Equal(StreamError.InvalidRecord, ErrorOf(Batch(Lz4, packed.ToArray())));
    }

    [Fact]
    public void A_wrong_header_gets_the_error_code_of_kafka()
    {
        byte[] good = Batch(0, Good);
        Assert.Equal(StreamError.CorruptMessage, ErrorOf([.. good[..^1], 1]));
        Assert.Equal(StreamError.CorruptMessage, ErrorOf(With(header => header with { Magic = 3 })));
        Assert.Equal(StreamError.InvalidTimestamp, ErrorOf(With(Attributes(BatchAttributes.LogAppendTime))));
        Assert.Equal(StreamError.UnsupportedCompressionType, ErrorOf(Batch(Zstd, Pack(Zstd, Good)), version: 6));
        Assert.Equal(StreamError.TransactionalIdAuthorizationFailed, ErrorOf(With(header =>
            header with { Attributes = BatchAttributes.Transactional, Producer = 1, Epoch = 0, FirstSequence = 0 })));
        byte[] oldMessage = [.. new byte[11], 22, 0, 0, 0, 0, 1, .. new byte[17]];
        byte[][] invalid =
        [
            [], good[..^1], [.. good, .. good], oldMessage, Batch(5, Good), Batch(7, Good), Batch(0, [], count: 0),
            With(header => header with { Magic = 1 }), With(header => header with { FirstOffset = 5 }),
            With(header => header with { LastDelta = 1 }), With(header => header with { Producer = 1, Epoch = 0 }),
            With(Attributes(BatchAttributes.Control)), With(Attributes(BatchAttributes.Transactional)),
        ];
        Assert.All(invalid, static batch => Assert.Equal(StreamError.InvalidRecord, ErrorOf(batch)));

        static byte[] With(Func<BatchHeader, BatchHeader> change) => Changed(Batch(0, Good), change);
        static Func<BatchHeader, BatchHeader> Attributes(BatchAttributes bits) => old => old with { Attributes = bits };
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public async Task A_search_by_time_finds_records_whose_batch_had_no_maximum_timestamp(int codec)
    {
        await _client.CreateTopicAsync("t");
        byte[] batch = Changed(Timed(codec, 100, 300, 200), static header => header with { GreatestTime = -1 });
        Assert.Equal(StreamError.None, (await _client.ProduceAsync("t", batch)).Error);
        Assert.Equal([(StreamError.None, 1)], await _client.ListOffsetsAsync("t", [250]));
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Records_with_wrong_offset_deltas_are_numbered(int codec)
    {
        byte[] records = [.. Enumerable.Repeat(Good, 100).SelectMany(static record => record)];
        List<StreamRecord> read = ReadAccepted(Batch(codec, Pack(codec, records), count: 100))!;
        Assert.Equal(100, read.Count);
        Assert.All(read, static record => Assert.Equal("v"u8, record.Value!.Value.Span));
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public async Task Timestamp_limits_apply_to_every_record_that_has_a_timestamp(int codec)
    {
        // The clock of the fake node stands at 1, and that of the door is real. The limits hold for both.
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        string limit = (now + Hour).ToString(System.Globalization.CultureInfo.InvariantCulture);
        await _client.CreateTopicAsync(
            "t", ("message.timestamp.before.max.ms", limit), ("message.timestamp.after.max.ms", limit));
        List<ProduceAnswer> answers = await _client.ProduceAllAsync(
            "t", [Timed(codec, now, -2 * now, now), Timed(codec, now, -1), Timed(codec, 3 * now, now, 3 * now)]);
        Assert.Equal(
            [StreamError.InvalidTimestamp, StreamError.None, StreamError.InvalidTimestamp],
            answers.Select(static answer => answer.Error));
        Assert.Equal<List<int>>([[1], [], [0, 2]], answers.Select(static answer => answer.BadRecords));
    }

    [Fact]
    public void A_record_without_a_timestamp_is_not_too_old_unless_a_release_without_summaries_wrote_the_entry()
    {
        var streams = new StreamsHarness();
        streams.Create("t", 1, ("message.timestamp.before.max.ms", "1000"));
        byte[] batch = Timed(0, -1);
        Assert.Equal(StreamError.InvalidTimestamp, streams.Append("t", 0, batch).Error);
        var reply = new ByteReader(streams.Do(to =>
        {
            Produce.Begin(to);
            Produce.Add(to, "t"u8, 0, batch, new BatchValidator(8, false).Validate(batch).Summary);
        }));
        Assert.Equal(StreamError.None, Produce.ReadReply(ref reply).Error);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public async Task A_compacted_topic_names_the_records_without_a_key(int codec)
    {
        await _client.CreateTopicAsync("t", ("cleanup.policy", "compact"));
        StreamRecord keyed = new(new byte[1], null), keyless = new(null, new byte[1]);
        ProduceAnswer answer = await _client.ProduceAsync("t", StreamsHarness.Batch(codec, keyed, keyless, keyed));
        Assert.Equal((StreamError.InvalidRecord, 1), (answer.Error, Assert.Single(answer.BadRecords)));
        Assert.Equal(0, (await _client.ProduceAsync("t", StreamsHarness.Batch(codec, keyed))).Offset);

        _door.Node.Level = FeatureLevel.KafkaValidation - 1;
        answer = await _client.ProduceAsync("t", StreamsHarness.Batch(codec, keyless), version: 7);
        Assert.Equal(StreamError.InvalidRecord, answer.Error);
    }

    [Fact]
    public void No_summary_is_proposed_while_a_member_cannot_read_one()
    {
        using var keyspace = new Quorate.Kafka.Door.KafkaKeyspace(_door.Node, "cache", _door.Log);
        ValidatedBatch batch = new BatchValidator(8, false).Validate(Batch(0, Good));
        Assert.NotNull(batch.ForLevelOf(keyspace, "t"u8).Summary);
        _door.Node.Level = FeatureLevel.KafkaValidation - 1;
        Assert.Null(batch.ForLevelOf(keyspace, "t"u8).Summary);
    }

    [Fact]
    public void Decompression_is_limited_for_a_batch_and_for_a_request()
    {
        byte[] large = StreamsHarness.Batch(Zstd, new StreamRecord(null, new byte[RecordCodec.MostBytes - 100]));
        byte[] tooLarge = Batch(Zstd, Pack(Zstd, new byte[RecordCodec.MostBytes + 1]));
        var request = new BatchValidator(8, false);
        Assert.Equal(StreamError.MessageTooLarge, request.Validate(tooLarge).Error);
        Assert.Equal(StreamError.None, request.Validate(large).Error);
        Assert.Equal(StreamError.None, request.Validate(large).Error);
        Assert.Equal(StreamError.MessageTooLarge, request.Validate(large).Error);
    }

    [Fact]
    public void A_snappy_block_gets_no_memory_for_a_length_that_it_cannot_have()
    {
        byte[] batch = Batch(Snappy, [0x80, 0x80, 0x80, 0x10, 0, 0]); // It claims 32 MiB.
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(StreamError.InvalidRecord, ErrorOf(batch));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1024 * 1024);
    }

    [Fact]
    public void An_uncompressed_batch_is_validated_without_a_copy()
    {
        byte[] batch = Timed(0, 1, 2, 3);
        Assert.True(new BatchValidator(8, false).Validate(batch).Bytes == batch);
    }

    // Random batches are damaged before or after compression, and get a correct checksum, as from a faulty producer.
    [Theory]
    [MemberData(nameof(Codecs))]
    [Trait("Category", "Slow")]
    public void Whatever_is_accepted_can_be_read(int codec)
    {
        (int accepted, int refused) = (0, 0);
        for (int seed = 0; seed < 2000; seed++)
        {
            var random = new Prng((ulong)seed);
            var plain = new ByteWriter();
            StreamRecord[] records = [.. Enumerable.Range(0, 1 + random.Below(4)).Select(_ => RandomRecord(random))];
            RecordBatch.Write(plain, records);
            byte[] body = plain.Written[BatchHeader.Bytes..].ToArray();
            Assert.NotNull(ReadAccepted(Batch(codec, Pack(codec, body), records.Length)));
            body = random.Below(2) == 0 ? Pack(codec, Damage(body, random)) : Damage(Pack(codec, body), random);
            Exception? failure = Record.Exception(() =>
                _ = ReadAccepted(Batch(codec, body, records.Length)) is null ? refused++ : accepted++);
            Assert.True(failure is null, $"seed {seed}: {failure}");
        }

        Assert.True(accepted > 50 && refused > 50, $"{accepted} damaged batches were accepted and {refused} refused");
    }

    private static StreamRecord RandomRecord(Prng random)
    {
        return new(Bytes(), Bytes())
        {
            Time = random.Below(100_000),
            Headers = [.. Enumerable.Range(0, random.Below(3)).Select(_ => ("name", Bytes()))],
        };

        ReadOnlyMemory<byte>? Bytes() => random.Below(4) == 0 ? default(ReadOnlyMemory<byte>?)
            : new byte[random.Below(9)];
    }

    private static byte[] Damage(byte[] bytes, Prng random)
    {
        int at = random.Below(bytes.Length);
        byte other = (byte)random.Below(random.Below(2) == 0 ? 8 : 256);
        return random.Below(5) switch
        {
            0 => bytes[..at],
            1 => [.. bytes[..at], .. bytes[(at + 1)..]],
            2 => [.. bytes[..(at + 1)], other, .. bytes[(at + 1)..]],
            _ => [.. bytes[..at], other, .. bytes[(at + 1)..]],
        };
    }

    // Reads an accepted batch with the consumer's decoder, which shares no parsing with the validator. Null if refused.
    private static List<StreamRecord>? ReadAccepted(byte[] sent)
    {
        ValidatedBatch batch = new BatchValidator(8, false).Validate(sent);
        if (batch.Error != StreamError.None) { return null; }
        Assert.Equal(StreamError.None, BatchHeader.Check(batch.Bytes, out BatchHeader header));
        Assert.True(RecordCodec.TryUnpack(header, batch.Bytes, out ReadOnlySpan<byte> unpacked));
        List<StreamRecord>? records = RecordBatch.Read(header, unpacked);
        Assert.NotNull(records);
        Assert.Equal(Enumerable.Range(0, header.Count), records.Select(static record => (int)record.Offset));
        long[] times = [.. records.Select(static record => record.Time).Where(static time => time != -1)];
        Assert.Equal(times.Append(-1).Max(), header.GreatestTime);
        bool hasAllKeys = records.TrueForAll(static record => record.Key is not null);
        Assert.Equal(new BatchSummary(times.DefaultIfEmpty(-1).Min(), hasAllKeys), batch.Summary);
        return records;
    }

    private static StreamError ErrorOf(byte[] batch, short version = 8) =>
        new BatchValidator(version, hasTransactionalId: false).Validate(batch).Error;

    private static byte[] Pack(int codec, byte[] records) => RecordCodec.Pack((BatchAttributes)codec, records);

    private static byte[] Timed(int codec, params long[] times) =>
        StreamsHarness.Batch(codec, [.. times.Select(static time => new StreamRecord(null, null) { Time = time })]);

    private static byte[] Batch(int codec, byte[] body, int count = 1)
    {
        byte[] batch = [.. new byte[BatchHeader.Bytes], .. body];
        BatchHeader.Write(batch, new(0, 0, Magic: 2, 0, (BatchAttributes)codec, count - 1, 5, 5, -1, -1, -1, count));
        return batch;
    }

    private static byte[] Changed(byte[] batch, Func<BatchHeader, BatchHeader> change)
    {
        Assert.True(BatchHeader.TryRead(batch, out BatchHeader header));
        BatchHeader.Write(batch, change(header));
        return batch;
    }
}
