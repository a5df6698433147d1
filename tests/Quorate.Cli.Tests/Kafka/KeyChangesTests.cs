using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Changes;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>The changes of an etcd keyspace, as a consumer gets them.</summary>
public sealed class KeyChangesTests : IDisposable
{
    private readonly FakeMemberClock _clock = new(new());
    private readonly FakeNode _node;
    private readonly KafkaKeyspace _keyspace;
    private readonly ChangesFeed _feed;
    private readonly KafkaSession _session;

    public KeyChangesTests()
    {
        _node = new() { Time = _clock };
        _keyspace = new KafkaKeyspace(_node, "kafka", NoLog.Instance);
        _feed = new ChangesFeed(_node, FakeNode.Shard, Catalog.KeyValue);
        _session = new KafkaSession(_keyspace, "kafka", remote: null, CancellationToken.None);
    }

    public void Dispose()
    {
        _feed.Dispose();
        _keyspace.Dispose();
        Assert.Equal(0, _node.OpenViews);
    }

    [Fact]
    public async Task Every_change_comes_with_its_revision_and_what_was_before()
    {
        await Do(KeyValueHarness.Put("a", "1"));
        await Do(KeyValueHarness.Put("a", "2"));
        await Do(KeyValueHarness.All(KeyValueHarness.Put("b", "3"), KeyValueHarness.Delete("a")));
        Assert.Equal(["a=1 revision=2 previous=", "a=2 revision=3 previous=1", "b=3 revision=4 previous=", "a deleted revision=4 previous=2"], (await ReadAll(0)).Select(Text));
        Assert.Equal([2L << 24, 3L << 24, 4L << 24, (4L << 24) + 1], (await ReadAll(0)).Select(static record => record.Offset));
        Assert.Equal(["a deleted revision=4 previous=2"], (await ReadAll((4L << 24) + 1)).Select(Text));
    }

    [Fact]
    public async Task The_end_is_behind_the_last_change()
    {
        Assert.Equal(0, await Next());
        await Do(KeyValueHarness.Put("a"));
        Assert.Equal((2L << 24) + 1, await Next());
        Assert.Empty(await ReadAll(await Next()));
    }

    [Theory]
    [InlineData(0, "k-2 k-1 next")]
    [InlineData(1, "k-2")]
    public async Task A_consumer_does_not_pass_deletions_that_have_no_offset(int excess, string keys)
    {
        FillLargeDeletion(excess);
        Assert.Equal(keys, string.Join(' ', (await ReadAll(0)).Select(static record => Text(record).Split(' ')[0])));

        long next = ChangeOffset.Of(revision: 3, number: 0);
        Assert.Single(await ReadAll(next));
        using ChangesTopic topic = (await _feed.OpenAsync(_session, ReadLevel.Local))!;
        Assert.Equal([false, excess > 0, false], new[] { next - 2, next - 1, next }.Select(topic.IsUnreadable));
    }

    [Fact]
    public async Task A_fetch_of_deletions_that_have_no_offset_fails()
    {
        KindSample kafka = KindSample.All.OfType<KafkaSample>().Single();
        await using var cluster = new KindCluster([kafka], "a");
        await cluster.CreateAsync();
        FillLargeDeletion(excess: 1);
        var dump = new ByteWriter();
        using (IReadView view = (await _node.ReadAsync(FakeNode.Shard, ReadLevel.Local)).View!)
        {
            using var writer = new DumpWriter(view, new(0xC1, 0, Revision: 3, Compacted: -1, "test"), Catalog.KeyValue);
            while (writer.MoveNext(dump)) { }
        }

        string file = cluster.PathOf("large.dump");
        await File.WriteAllBytesAsync(file, [.. dump.Written, .. SHA256.HashData(dump.Written)]);
        await cluster.RunAsync($"restore {file} --as large", "keyspace update large --changes on");
        using KindConnection client = cluster.Connect(kafka, "a");
        long next = ChangeOffset.Of(revision: 3, number: 0);
        Assert.Equal(StreamError.None, await FetchAsync(next - 2));
        Assert.Equal(StreamError.CorruptMessage, await FetchAsync(next - 1));
        Assert.Equal(StreamError.None, await FetchAsync(next));

        async Task<StreamError> FetchAsync(long offset)
        {
            FetchRequest.Partition wanted = new() { Offset = offset, MaxBytes = 1000 };
            var fetch = new FetchRequest { Topics = [new() { Name = "changes.large", Partitions = [wanted] }] };
            return (await PositionIds.AskAsync(_ => client, fetch, version: 12)).Topics[0].Partitions[0].Error;
        }
    }

    [Fact]
    public async Task Who_begins_before_a_compaction_gets_the_state_and_then_the_changes()
    {
        foreach (string key in new[] { "c", "b", "a", "b", "gone" }) { await Do(KeyValueHarness.Put(key, "old")); } // Revisions 2 to 6.
        await Do(KeyValueHarness.Delete("gone"));
        await Do(KeyValueHarness.Put("a", "new"));
        await Do(new KvCommand.Compact(8, Physical: true));
        _node.CompactAll();
        await Do(KeyValueHarness.Delete("c"));
        Assert.Equal(["c=old revision=2", "b=old revision=5", "a=new revision=8", "c deleted revision=9 previous=old"], (await ReadAll(0)).Select(Text));
    }

    [Fact]
    public async Task A_consumer_behind_a_compaction_is_refused()
    {
        foreach (string key in new[] { "gone", "kept" }) { await Do(KeyValueHarness.Put(key)); }
        long offset = (await ReadAll(0))[^1].Offset + 1;
        await Do(KeyValueHarness.Delete("gone"));
        await Do(KeyValueHarness.Put("a"));
        await Do(KeyValueHarness.Put("b"));
        await Compact(6);
        Assert.True(await IsRefused(offset));
        Assert.Empty(await ReadAll(offset));

        _session.IsBrowsing = true;
        Assert.False(await IsRefused(offset));
        Assert.Equal(2, (await ReadAll(offset)).Count);
    }

    [Fact]
    public async Task A_reader_of_the_state_continues_without_its_view_until_the_next_compaction()
    {
        foreach (string key in new[] { "a", "b", "c", "d" }) { await Do(KeyValueHarness.Put(key)); }
        await Compact(5);
        long offset = Assert.Single(await Read(0, mostBytes: 1)).Offset + 1;
        _feed.End(_session);
        offset = Assert.Single(await Read(offset, mostBytes: 1)).Offset + 1;
        await Do(KeyValueHarness.Delete("a"));
        await Do(KeyValueHarness.Put("e"));
        await Do(KeyValueHarness.Put("f"));
        await Compact(8);
        Assert.False(await IsRefused(offset));
        offset = (await ReadAll(offset))[^1].Offset + 1;
        Assert.True(await IsRefused(offset));
    }

    [Fact]
    public async Task A_reader_keeps_its_view_for_an_hour_or_an_idle_minute()
    {
        foreach (string key in new[] { "a", "b", "c" }) { await Do(KeyValueHarness.Put(key)); }
        await Do(new KvCommand.Compact(4, Physical: true));
        _node.CompactAll();
        StateReading first = await ReadForAsync(minutes: 1);
        Assert.Same(first, await ReadForAsync(minutes: 55));
        Assert.NotSame(first, await ReadForAsync(minutes: 5));
        Assert.Equal(1, _node.OpenViews);
        _clock.Pass(TimeSpan.FromMinutes(1));
        await Eventually.TrueAsync(() => _node.OpenViews == 0);

        async Task<StateReading> ReadForAsync(int minutes)
        {
            for (int i = 0; i < 6 * minutes; i++)
            {
                _clock.Pass(TimeSpan.FromSeconds(10));
                Assert.NotEmpty(await Read(0, mostBytes: 1));
            }

            return _feed.ReadingOf(_session)!;
        }
    }

    // Goal: a consumer that applies what it reads ends with the keyspace's state, in pieces of any size, though what it has got already is deleted and that compacted while it reads. Method:
    // random commands between its fetches; a compaction drops all that it may, but no history since the consumer began, or since where it is.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_reader_ends_with_the_state_though_history_goes_while_it_reads(ulong seed)
    {
        var random = new Prng(seed);
        for (int i = 0; i < 100; i++) { await DoAny(random); }
        await Compact(50);
        long begun = await Current();
        await DoAny(random);
        var copy = new SortedDictionary<string, string>(StringComparer.Ordinal);
        long offset = 0;
        for (int fetch = 0; fetch < 2000; fetch++)
        {
            int most = random.Below(2000);
            if (fetch < 200)
            {
                await DoAny(random);
                if (random.Below(20) == 0) { await Compact(Math.Max(begun, ChangeOffset.RevisionOf(offset))); }
            }

            List<StreamRecord> records = await Read(offset, most);
            foreach (StreamRecord record in records)
            {
                Assert.True(record.Offset >= offset, $"{record.Offset} comes behind {offset}");
                offset = record.Offset + 1;
                string key = Encoding.UTF8.GetString(record.Key!.Value.Span);
                if (record.Value is { } value) { copy[key] = Encoding.UTF8.GetString(value.Span); }
                else { copy.Remove(key); }
            }

            if (fetch >= 200 && offset == await Next()) { break; }
        }

        ReadResult read = await _node.ReadAsync(FakeNode.Shard, ReadLevel.Linearizable);
        using (IReadView view = read.View!)
        {
            RangeResult all = KvQueries.Range(view, new RangeQuery { Key = new byte[] { 0 }, RangeEnd = new byte[] { 0 } });
            Assert.Equal(all.Records.Select(static record => $"{Encoding.UTF8.GetString(record.Key.Span)}={Encoding.UTF8.GetString(record.Value.Span)}"), copy.Select(static pair => $"{pair.Key}={pair.Value}"));
        }
    }

    // Only the last deletions of the large revision are stored.
    private void FillLargeDeletion(int excess) => _node.Fill(store =>
    {
        var import = new KvImport(store, last: 3);
        for (int i = -2; i < excess; i++)
        {
            import.Add(2, (uint)(ChangeOffset.MostNumbers + i), Encoding.UTF8.GetBytes($"k{i}"), record: null);
        }

        import.Add(3, sub: 0, "next"u8, record: null);
        import.Finish(current: 3, compacted: -1, static () => { });
    });

    private async Task<long> Current()
    {
        using IReadView view = (await _node.ReadAsync(FakeNode.Shard, ReadLevel.Local)).View!;
        return KvQueries.CurrentRevision(view);
    }

    private async Task Compact(long revision)
    {
        await Do(new KvCommand.Compact(revision, Physical: true));
        _node.CompactAll();
    }

    private Task DoAny(Prng random)
    {
        string key = $"key{random.Below(30)}";
        return Do(random.Below(3) == 0 ? KeyValueHarness.Delete(key) : KeyValueHarness.Put(key, $"{random.Below(1000)}"));
    }

    private async Task Do(KvCommand command)
    {
        var payload = new ByteWriter();
        command.Encode(payload);
        Assert.Equal(RequestOutcome.Done, (await _node.ProposeAsync(FakeNode.Shard, payload.ToArray())).Outcome);
    }

    private async Task<long> Next()
    {
        using ChangesTopic topic = (await _feed.OpenAsync(_session, ReadLevel.Local))!;
        return topic.ExtentOf(0).Next;
    }

    private async Task<bool> IsRefused(long offset)
    {
        using ChangesTopic topic = (await _feed.OpenAsync(_session, ReadLevel.Local))!;
        return topic.IsUnreadable(offset);
    }

    private async Task<List<StreamRecord>> ReadAll(long offset) => await Read(offset, int.MaxValue);

    private async Task<List<StreamRecord>> Read(long offset, int mostBytes)
    {
        using ChangesTopic topic = (await _feed.OpenAsync(_session, ReadLevel.Local))!;
        var batches = new ByteWriter();
        int copied = topic.CopyBatches(0, offset, mostBytes, hasOneAtLeast: true, batches);
        Assert.Equal(batches.Length, copied);
        var records = new List<StreamRecord>();
        for (ReadOnlySpan<byte> rest = batches.Written; BatchHeader.TryRead(rest, out BatchHeader header); rest = rest[header.Length..])
        {
            Assert.Equal(header.Checksum, Crc32C.Compute(rest[BatchHeader.CheckedFrom..header.Length]));
            List<StreamRecord> found = RecordBatch.Read(header, rest[BatchHeader.Bytes..header.Length])!;
            Assert.Equal(header.FirstOffset + header.LastDelta, found[^1].Offset);
            records.AddRange(found);
        }

        return records;
    }

    private static string Text(StreamRecord record)
    {
        static string Of(ReadOnlyMemory<byte>? bytes) => bytes is { } there ? Encoding.UTF8.GetString(there.Span) : "";
        return $"{Of(record.Key)}{(record.Value is null ? " deleted" : "=" + Of(record.Value))}{string.Concat(record.Headers.Select(static header => $" {header.Name}={Of(header.Value)}"))}";
    }
}
