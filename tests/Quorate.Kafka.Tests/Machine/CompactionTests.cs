using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Compaction;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Quorate.Kafka.Machine.Transactions;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Compacted topics: the last record of each key stays.</summary>
public sealed class CompactionTests
{
    private const long Day = 24 * 60 * 60 * 1000;

    private readonly StreamsHarness _streams = new();
    private int _mostKeys = CompactionPass.MostKeys;
    private long _indexBytes = long.MaxValue;
    private KeyIndex? _index;
    private long _bytesRead;

    public static IEnumerable<TheoryDataRow<ulong>> Seeds => Enumerable.Range(1, 8).Select(static i => new TheoryDataRow<ulong>((ulong)i));

    // Property: who reads a compacted topic from its beginning ends with the last committed value of each key, however much was written, committed, aborted, compacted or given up
    // meanwhile, if he is done in a day. What is there is as it was written. Once all is compacted there is one record of each key, but for the last batch.
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Readers_end_with_the_last_value_of_each_key(ulong seed)
    {
        var prng = new Prng(seed);
        _streams.Create("t", 1, ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", prng.Chance(1, 2) ? "0" : "0.3"));
        var history = new History(_streams);
        var reader = new Reader(_streams);
        int done = 0;
        if (prng.Chance(1, 2)) { _mostKeys = 7; } // Of twenty: so some passes stop half-way.
        for (int step = 0; step < 400; step++)
        {
            switch (prng.Below(14))
            {
                case 0 or 1:
                    done += Compact(mostSteps: prng.Chance(1, 3) ? prng.Below(4) : int.MaxValue) ? 1 : 0;
                    break;
                case 2:
                    _streams.Clock += prng.Between(1, Day / 40);
                    break;
                case 3 or 4:
                    reader.Read(bytes: prng.Below(3000));
                    if (!reader.IsDone) { break; }
                    Assert.True(_streams.Clock - reader.Begun >= Day || history.ValuesOf(reader.Seen).SequenceEqual(history.Values), $"step {step}: a reader has other values");
                    reader = new Reader(_streams);
                    break;
                case 5 when history.IsOpen:
                    history.End(commits: prng.Chance(1, 2));
                    break;
                default:
                    StreamRecord[] records = [.. Enumerable.Range(0, 1 + prng.Below(5)).Select(i => new StreamRecord(
                        Bytes($"key{prng.Below(20)}"), Bytes(prng.Chance(1, 4) ? null : $"{step}.{i} {new string('x', prng.Below(100))}"))
                    {
                        Time = step,
                    })];
                    history.Append(prng.Below(5), records, isTransactional: prng.Chance(1, 3));
                    break;
            }

            if (step % 20 != 0) { continue; }
            List<StreamRecord> left = _streams.Read("t");
            Assert.Equal(history.Values, history.ValuesOf(left));
            Assert.All(left.Where(record => history.Written.ContainsKey(record.Offset)), record => Assert.Equal(Told(history.Written[record.Offset]), Told(record)));
        }

        Assert.True(done > 5, "too little was compacted to prove anything");
        if (history.IsOpen) { history.End(commits: true); }
        history.Append(0, [Record("last", "v")], isTransactional: false);
        _streams.Set("t", ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"));
        for (int day = 0; day < 3; day++)
        {
            while (Compact()) { }
            _streams.Clock += Day;
        }

        List<StreamRecord> end = _streams.Read("t");
        Assert.Equal(history.Values, history.ValuesOf(end));
        string[] keys = [.. end.Where(record => history.Written.ContainsKey(record.Offset)).Select(static record => Key(record))];
        Assert.Equal(history.Values.Select(static value => value.Key), keys.Order(StringComparer.Ordinal));
        Assert.Empty(TransactionQueries.AbortedIn(_streams.Store, _streams.PartitionOf("t"), 0, long.MaxValue));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Passes_with_an_index_read_less_and_leave_the_same_records(ulong seed)
    {
        var prng = new Prng(seed);
        var plain = new CompactionTests { _indexBytes = 0 };
        _indexBytes = seed % 2 == 0 ? long.MaxValue : 3000;
        CompactionTests[] both = [this, plain];
        foreach (CompactionTests side in both)
        {
            side._streams.Create("t", 1, ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"));
            side._mostKeys = seed % 3 == 0 ? 30 : CompactionPass.MostKeys;
        }

        long saved = 0;
        for (int step = 0; step < 100; step++)
        {
            StreamRecord[] records =
            [
                Record($"{prng.Below(step + 1)}.{prng.Below(3)}", prng.Chance(1, 3) ? null : "new"),
                .. Enumerable.Range(0, prng.Chance(1, 2) ? 0 : prng.Below(50)).Select(i => Record($"{step}.{i}", "v")),
            ];
            int steps = prng.Chance(1, 15) ? 2 : int.MaxValue;
            foreach (CompactionTests side in both)
            {
                side._streams.Append("t", 0, StreamsHarness.Batch(0, records));
                side._streams.Clock += Day / 10;
                if (step % 3 != 0) { side.Compact(steps); }
            }

            saved += plain._bytesRead - _bytesRead;
            Assert.Equal(plain._streams.ExtentOf("t"), _streams.ExtentOf("t"));
        }

        Assert.Equal(plain._streams.Read("t").Select(Told), _streams.Read("t").Select(Told));
        Assert.True(saved > 0);
        Assert.InRange(_index!.Bytes, 0, _indexBytes);
    }

    // Goal: whoever is among the records of an aborted transaction when they go has a day to come to its marker; then nothing of it is left.
    [Fact]
    public void The_marker_of_an_abort_goes_a_day_after_its_records()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        var history = new History(_streams);
        history.Append(0, [Record("k", "1"), Record("k", "2")], isTransactional: true);
        history.End(commits: false);
        Append("k", "3");
        Append("other", "v");
        Assert.True(Compact());
        Assert.Equal([2L, 3L, 4L], _streams.Read("t").Select(static record => record.Offset));
        Assert.Single(TransactionQueries.AbortedIn(_streams.Store, _streams.PartitionOf("t"), 0, 5));
        Assert.False(Compact());
        _streams.Clock += Day;
        Assert.True(Compact());
        Assert.Equal([3L, 4L], _streams.Read("t").Select(static record => record.Offset));
        Assert.Empty(TransactionQueries.AbortedIn(_streams.Store, _streams.PartitionOf("t"), 0, 5));
    }

    [Fact]
    public void The_record_that_deletes_a_key_goes_a_day_after_the_others()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        Append("k", "v");
        Append("k", null);
        Append("other", "v");
        Assert.True(Compact());
        Assert.Equal([1L, 2L], _streams.Read("t").Select(static record => record.Offset));
        Assert.False(Compact());
        _streams.Clock += Day;
        Assert.True(Compact());
        Assert.Equal([2L], _streams.Read("t").Select(static record => record.Offset));
        Assert.Equal(new PartitionExtent(0, 3, StreamsHarness.Batch(0, Record("other", "v")).Length), _streams.ExtentOf("t"));
        _streams.Clock += Day;
        Assert.False(Compact());
    }

    [Fact]
    public void A_record_is_not_compacted_before_its_time()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"), ("min.compaction.lag.ms", "60000"));
        Append("k", "1");
        Append("k", "2");
        Append("k", "3");
        Assert.False(Compact());
        _streams.Clock += 60_000;
        Assert.True(Compact());
        Assert.Equal([1L, 2L], _streams.Read("t").Select(static record => record.Offset)); // The last batch is never looked at.
    }

    [Fact]
    public void The_batch_that_a_pass_has_skipped_makes_the_next_pass_due()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        byte[] batch = StreamsHarness.Batch(0, [.. Enumerable.Range(0, 100).Select(static i => Record("k", $"{i}"))]);
        _streams.Append("t", 0, batch);
        _streams.Append("t", 0, batch);
        Assert.True(Compact());
        Assert.False(Compact());
        Append("last", "v");
        Assert.True(Compact());
        Assert.Equal([199L, 200L], _streams.Read("t").Select(static record => record.Offset));
    }

    [Fact]
    public void A_stale_plan_changes_nothing()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        for (int i = 0; i < 5; i++) { Append("k", "v"); }
        var stale = new ByteWriter();
        CompactionPass late = Begin()!;
        while (stale.Length == 0) { Assert.True(late.Step(_streams.Store, stale)); }
        Assert.True(Compact());
        List<StreamRecord> before = _streams.Read("t");
        Assert.Equal(StreamError.InvalidRequest, CreateTopic.ReadReply(_streams.Do(to => to.Raw(stale.Written))));
        Assert.Equal(before.Select(Told), _streams.Read("t").Select(Told));
    }

    [Fact]
    public void What_cannot_be_read_is_left_and_so_is_what_deletes_keys_behind_it()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        byte[] batch = StreamsHarness.Batch(0, Record("k", "v"));
        Assert.True(BatchHeader.TryRead(batch, out BatchHeader header));
        BatchHeader.Write(batch, header with { Attributes = (BatchAttributes)1 }); // It says gzip, and is not.
        _streams.Append("t", 0, batch);
        Append("k", "2");
        Append("k", null);
        Append("other", "v");
        Compact();
        _streams.Clock += 2 * Day;
        Compact();
        Assert.Equal([2L, 3L], _streams.Read("t", offset: 1).Select(static record => record.Offset));
        Assert.True(_streams.Store.TryGet(StreamRows.Batch(_streams.PartitionOf("t"), 0), out _));
    }

    // The batch holds 24 MB, and one key is longer than the reader's window.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [Trait("Category", "Long")]
    public void A_batch_that_expands_is_compacted_in_bounded_memory(int codec)
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"), ("max.message.bytes", "4000000"));
        string longKey = new('k', 1_500_000);
        StreamRecord[] records =
        [
            Record(longKey + "a", "1"), Record(longKey + "b", "2"), Record(longKey + "a", "3"),
            .. Enumerable.Range(0, 20).Select(static i => Record($"k{i % 10}", new string((char)('a' + i), 1_000_000))),
        ];
        byte[] plain = StreamsHarness.Batch(0, records);
        Assert.True(BatchHeader.TryRead(plain, out BatchHeader header));
        using var packer = new RecordPacker(header with { Attributes = (BatchAttributes)codec }); // As Java clients do.
        packer.Write(plain.AsSpan(BatchHeader.Bytes));
        Assert.Equal(StreamError.None, _streams.Append("t", 0, packer.Finish(records.Length, 1000).ToArray()).Error);
        Append("other", "v");
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(Compact());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, codec == 2 ? 40_000_000 : 10_000_000);
        Assert.Equal(
            records.Index().Where(static one => one.Index is 1 or 2 or >= 13)
                .Select(static one => Told(one.Item with { Offset = one.Index })),
            _streams.Read("t").SkipLast(1).Select(Told));
    }

    [Fact]
    public void A_batch_with_more_keys_than_a_pass_knows_takes_several_passes()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        _mostKeys = 4;
        StreamRecord[] pairs =
            [.. Enumerable.Range(0, 20).Select(static i => Record($"k{i / 2}", i == 1 ? null : "v"))];
        _streams.Append("t", 0, StreamsHarness.Batch(1, pairs));
        Append("other", "v");
        Assert.True(Compact());
        Assert.Equal(21 - 3, _streams.Read("t").Count);
        _streams.Clock += Day;
        while (Compact()) { }
        Assert.Equal([3L, 5, 7, 9, 11, 13, 15, 17, 19, 20], _streams.Read("t").Select(static record => record.Offset));
    }

    [Theory]
    [InlineData("k", 0, StreamError.None)]
    [InlineData("k", 1, StreamError.None)]
    [InlineData(null, 0, StreamError.InvalidRecord)]
    [InlineData(null, 1, StreamError.None)] // The door has looked into it.
    public void Compacted_topics_take_no_records_without_keys(string? key, int codec, StreamError expected)
    {
        _streams.Create("t", 1, ("cleanup.policy", "delete,compact"));
        Assert.Equal(expected, _streams.Append("t", 0, StreamsHarness.Batch(codec, Record("first", "v"), Record(key, "v"))).Error);
    }

    private static StreamRecord Record(string? key, string? value) => new(Bytes(key), Bytes(value)) { Time = 1000 };

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Tombstones_at_the_quota_remove_their_keys_without_further_records(int count)
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"), ("min.compaction.lag.ms", "1000"));
        for (int i = 0; i < 5; i++) { Append($"k{i}", new string('v', 1000)); }
        _streams.Clock += 1000;
        Assert.True(Compact());
        for (int i = 0; i < count; i++) { Assert.Equal(StreamError.None, DeleteAtQuota($"k{i}")); }
        Assert.False(Compact());
        _streams.Restart();
        foreach (long time in (long[])[1000, Day, Day])
        {
            _streams.Clock += time;
            for (int passes = 0; Compact(); passes++) { Assert.InRange(passes, 0, 2); }
            Assert.Equal(
                Enumerable.Range(count, 5 - count).Select(static i => $"k{i}"),
                _streams.Read("t").Where(static record => record.Value is not null).Select(Key));
        }
    }

    [Fact]
    public void Tombstones_at_the_quota_cannot_grow_a_partition_without_bound()
    {
        _streams.Create("t");
        Append("k", new string('v', 1000));
        Assert.Equal(StreamError.StorageError, DeleteAtQuota("k")); // Only compaction makes it a deletion.
        _streams.Set("t", ("cleanup.policy", "compact"));
        long before = _streams.ExtentOf("t").Bytes;
        for (int i = 0; i < 100; i++)
        {
            DeleteAtQuota($"absent{i}");
            Compact();
            _streams.Restart();
        }

        Assert.InRange(_streams.ExtentOf("t").Bytes, (2 * before) - 100, 2 * before);
        Assert.Equal(FeatureLevel.FifthRelease, _streams.RestoreLevel);
        Append("k", "there is room again");
        Assert.Equal(StreamError.None, DeleteAtQuota("k"));
    }

    private StreamError DeleteAtQuota(string key) =>
        _streams.Append("t", 0, StreamsHarness.Batch(0, Record(key, null)), deletesAtQuota: true).Error;

    private static ReadOnlyMemory<byte>? Bytes(string? text) => text is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(text);

    private static string Key(StreamRecord record) => Encoding.UTF8.GetString(record.Key!.Value.Span);

    private static string Told(StreamRecord record) => $"{record.Offset} {record.Time} {Key(record)}={(record.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null)}";

    private void Append(string key, string? value) => _streams.Append("t", 0, StreamsHarness.Batch(0, Record(key, value)));

    private CompactionPass? Begin() => CompactionPass.Begin(_streams.Store, StreamQueries.FindTopic(_streams.Store, "t")!, _streams.PartitionOf("t"), _streams.Clock, _mostKeys);

    // As a node does it. False if there was nothing to do; a pass may be given up after some steps.
    private bool Compact(int mostSteps = int.MaxValue)
    {
        if (Begin() is not { } pass) { return false; }
        pass.UseIndex(_index, _index = new(_indexBytes));
        for (bool hasMore = true; hasMore && mostSteps-- > 0;)
        {
            var command = new ByteWriter();
            hasMore = pass.Step(_streams.Store, command);
            if (command.Length > 0) { Assert.Equal(StreamError.None, CreateTopic.ReadReply(_streams.Do(to => to.Raw(command.Written)))); }
        }

        _bytesRead = pass.BytesRead;
        return true;
    }

    // All that was ever written, by a producer without transactions and by one with.
    private sealed class History(StreamsHarness streams)
    {
        private readonly (StreamError Error, long Producer, short Epoch) _id = TakeTransactionalId.ReadReply(streams.Do(static to => TakeTransactionalId.Write(to, "id", 60_000)));
        private readonly SortedSet<long> _committed = [];
        private readonly List<long> _open = [];
        private int _sequence;
        private long _turn;

        /// <summary>By offset.</summary>
        public Dictionary<long, StreamRecord> Written { get; } = [];

        public bool IsOpen => _open.Count > 0;

        public IEnumerable<KeyValuePair<string, string>> Values => ValuesOf(_committed.Select(offset => Written[offset]));

        public void Append(int codec, StreamRecord[] records, bool isTransactional)
        {
            byte[] batch = StreamsHarness.Batch(codec, records);
            if (isTransactional)
            {
                if (!IsOpen) { _turn = TransactionReply.Read(streams.Do(to => EnlistPartitions.Write(to, "id", _id.Producer, _id.Epoch, [("t", 0)]))).Turn; }
                Assert.True(BatchHeader.TryRead(batch, out BatchHeader header));
                BatchHeader.Write(batch, header with { Attributes = header.Attributes | BatchAttributes.Transactional, Producer = _id.Producer, Epoch = _id.Epoch, FirstSequence = _sequence });
                _sequence += records.Length;
            }

            AppendResult result = streams.Append("t", 0, batch);
            Assert.Equal(StreamError.None, result.Error);
            for (int i = 0; i < records.Length; i++)
            {
                Written[result.Offset + i] = records[i] with { Offset = result.Offset + i };
                if (isTransactional) { _open.Add(result.Offset + i); }
                else { _committed.Add(result.Offset + i); }
            }
        }

        public void End(bool commits)
        {
            Assert.Equal(StreamError.None, TransactionReply.Read(streams.Do(to => EndTransaction.Write(to, "id", _id.Producer, _id.Epoch, _turn, commits))).Errors[0]);
            if (commits) { _committed.UnionWith(_open); }
            _open.Clear();
        }

        /// <summary>The last value of each key, without those that were deleted, for who has read these records and drops what is not committed.</summary>
        public IEnumerable<KeyValuePair<string, string>> ValuesOf(IEnumerable<StreamRecord> records)
        {
            var values = new SortedDictionary<string, string>(StringComparer.Ordinal);
            foreach (StreamRecord record in records.Where(record => _committed.Contains(record.Offset)))
            {
                if (record.Value is { } value) { values[Key(record)] = Encoding.UTF8.GetString(value.Span); }
                else { values.Remove(Key(record)); }
            }

            return values;
        }
    }

    // Reads from the beginning, a part now and then.
    private sealed class Reader(StreamsHarness streams)
    {
        private long _next;

        public long Begun { get; } = streams.Clock;

        public bool IsDone => _next == streams.ExtentOf("t").Next;

        public List<StreamRecord> Seen { get; } = [];

        public void Read(int bytes)
        {
            List<StreamRecord> read = streams.Read("t", offset: _next, mostBytes: bytes);
            Seen.AddRange(read);
            if (read.Count > 0) { _next = read[^1].Offset + 1; }
        }
    }
}
