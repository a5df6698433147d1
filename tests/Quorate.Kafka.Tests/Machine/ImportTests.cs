using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door.Batches;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Batches that keep the offsets of another cluster.</summary>
public sealed class ImportTests
{
    private readonly StreamsHarness _streams = new();

    public ImportTests() => _streams.Create("t");

    [Fact]
    public void Gaps_are_kept_and_a_marker_leads_consumers_to_the_end()
    {
        Assert.Equal((StreamError.None, 101), Import(new(0, 101, 101)));
        Assert.Equal((StreamError.None, 120), Import(new(101, 101, 120), 100, 110));
        _streams.Restart();
        Assert.Equal(120, _streams.Append("t", 0, StreamsHarness.Batch("own")).Offset);
        Assert.Equal([101, 110, 111, 119, 120], _streams.Read("t", offset: 101).Select(static one => one.Offset));
        Assert.Equal(
            (1000, 101), StreamQueries.FindTime(_streams.Store, _streams.PartitionOf("t"), _streams.ExtentOf("t"), 5));
    }

    [Fact]
    public void A_repeated_import_only_reports_the_end()
    {
        Import(new(0, 0, 2), 0);
        Assert.Equal((StreamError.OffsetOutOfRange, 2), Import(new(0, 0, 2), 0));
        Assert.Equal(2, _streams.Read("t").Count);
    }

    [Fact]
    public void It_waits_for_the_feature_level()
    {
        _streams.Level = FeatureLevel.Kafka4 - 1;
        Assert.Equal(StreamError.UnsupportedVersion, Import(new(0, 0, 2), 0).Error);
        Assert.Empty(_streams.Read("t"));
    }

    [Fact]
    public void Random_imports_keep_offsets_ascending_and_retention_frees_all_bytes()
    {
        var random = new Prng(1);
        _streams.Set("t", ("retention.ms", "20000"));
        int accepted = 0;
        for (int i = 0; i < 2000; i++)
        {
            PartitionExtent before = _streams.ExtentOf("t");
            long Near(int distance) => random.Chance(1, 30) ? long.MaxValue : before.Next + distance - random.Below(4);
            var range = new ImportRange(before.Next, random.Chance(1, 10) ? Near(2) : 0, Near(9));
            bool isAccepted = Import(range, Near(2), Near(5)).Error == StreamError.None;
            if (isAccepted) { accepted++; }
            else { Assert.Equal(before, _streams.ExtentOf("t")); }
            long[] offsets = [.. _streams.Read("t").Select(static record => record.Offset)];
            Assert.Equal(offsets.Distinct().Order(), offsets);
            if (isAccepted) { Assert.Equal(range.End - 1, offsets[^1]); }
            _streams.Clock += 300;
            _streams.Tick();
        }

        Assert.InRange(accepted, 500, 1500);
        _streams.Clock += 100_000;
        _streams.Tick();
        Assert.Equal((0, 0), (_streams.ExtentOf("t").Bytes, _streams.Read("t").Count));
    }

    [Fact]
    public void A_damaged_batch_is_refused_or_can_be_read()
    {
        var random = new Prng(2);
        int refused = 0;
        for (int i = 0; i < 1000; i++)
        {
            byte[] batch = StreamsHarness.Batch(i % 5, new(null, new byte[20]), new(new byte[3], null));
            batch[BatchHeader.CheckedFrom + random.Below(batch.Length - BatchHeader.CheckedFrom)] ^=
                (byte)(1 << random.Below(8));
            Assert.NotNull(ImportValidator.Prepare(batch).Problem);
            Assert.True(BatchHeader.TryRead(batch, out BatchHeader header));
            BatchHeader.Write(batch, header);
            using var reader = new RecordReader();
            if (ImportValidator.Prepare(batch).Problem is not null) { refused++; }
            else { Assert.True(reader.TryOpen(batch, out header) && header.Producer == -1); }
        }

        Assert.InRange(refused, 100, 900);
    }

    // Imports a batch of two records at each offset.
    private (StreamError Error, long End) Import(ImportRange range, params long[] offsets)
    {
        var batches = new ByteWriter();
        foreach (long offset in offsets)
        {
            byte[] batch = StreamsHarness.Batch("a", "b");
            BatchHeader.Place(batch, offset);
            batches.Raw(batch);
        }

        Topic topic = StreamQueries.FindTopic(_streams.Store, "t")!;
        return ImportBatches.ReadReply(_streams.Do(to => ImportBatches.Write(to, topic, 0, range, batches.Written)));
    }
}
