using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Machine.Retention;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>What partitions keep.</summary>
public sealed class RetentionTests
{
    private const long Hour = 60 * 60 * 1000;

    private readonly StreamsHarness _streams = new();

    public static IEnumerable<TheoryDataRow<ulong>> Seeds => Enumerable.Range(1, 12).Select(static i => new TheoryDataRow<ulong>((ulong)i));

    // Property: only what is old, too much or deleted by somebody goes, and soon; what is left is as it was written, where it was written.
    // Method: random batches, pauses, settings, deletions and restarts, against a list of all that was ever appended.
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Long")]
    public void What_is_to_be_kept_stays_and_the_rest_goes(ulong seed)
    {
        var prng = new Prng(seed);
        var all = new List<Sent>();
        bool isSometimesForever = seed % 3 == 0; // Then segments are longer, so what is old goes later.
        (long keptTime, long keptBytes, long start, long deletedTo) = (20 * Hour, long.MaxValue, 0, 0);
        long longestSegment = isSometimesForever ? 24 * Hour : keptTime / 64;
        _streams.Create("t", 1, ("retention.ms", Text(keptTime)));
        for (int step = 0; step < 300; step++)
        {
            switch (prng.Below(20))
            {
                case 0:
                    keptTime = isSometimesForever && prng.Chance(1, 3) ? long.MaxValue : prng.Between(100, 20 * Hour);
                    keptBytes = prng.Chance(1, 2) ? long.MaxValue : prng.Between(0, 300_000);
                    _streams.Set("t", ("retention.ms", Text(keptTime)), ("retention.bytes", Text(keptBytes)));
                    break;
                case 1 when all.Count > 0:
                    deletedTo = Math.Max(deletedTo, prng.Between(start, all[^1].Last + 1));
                    (StreamError error, long begin) = DeleteRecords.ReadReply(_streams.Do(to => DeleteRecords.Write(to, "t", 0, deletedTo)));
                    Assert.Equal((StreamError.None, true), (error, begin >= deletedTo));
                    break;
                case 2:
                    _streams.Restart();
                    break;
                case 3:
                    _streams.Clock += prng.Between(1, 10 * Hour);
                    break;
                default:
                    string[] values = [.. Enumerable.Range(0, 1 + prng.Below(4)).Select(i => $"{step}.{i} {new string('x', prng.Below(4000))}")];
                    byte[] batch = StreamsHarness.Batch(values);
                    long first = _streams.Append("t", 0, batch).Offset;
                    all.Add(new(first, first + values.Length - 1, _streams.Clock, batch.Length, values));
                    _streams.Clock += prng.Below(2000);
                    break;
            }

            _streams.Tick();
            PartitionExtent extent = _streams.ExtentOf("t");
            foreach (Sent gone in all.Where(sent => sent.First >= start && sent.Last < extent.Start))
            {
                // What somebody has deleted within a segment counts until the segment goes.
                long behind = all.Where(sent => sent.First > gone.Last).Sum(static sent => sent.Bytes) + 40_000;
                Assert.True(gone.Last < deletedTo || _streams.Clock - gone.Clock >= keptTime || behind >= keptBytes, $"step {step}: {gone.First} is gone");
            }

            start = extent.Start;
            foreach (Sent kept in all.Where(sent => sent.Last >= start).Take(1))
            {
                Assert.True(keptTime == long.MaxValue || _streams.Clock - kept.Clock - (2 * longestSegment) <= keptTime, $"step {step}: {kept.First} is still there");
            }

            Assert.Equal(all.Sum(static sent => sent.Values.Length), extent.Next);
            if (step % 10 == 0)
            {
                IEnumerable<(long, string)> expected = all.SelectMany(static sent => sent.Values.Select((value, i) => (sent.First + i, value))).Where(record => record.Item1 >= start);
                Assert.Equal(expected, _streams.Read("t", offset: start).Select(static record => (record.Offset, Encoding.UTF8.GetString(record.Value!.Value.Span))));
            }
        }

        Assert.True(start > 0, "nothing has gone");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void However_much_is_to_go_a_step_is_small()
    {
        _streams.Create("t", 1, ("retention.ms", Text(Hour)), ("retention.bytes", Text(1_000_000_000)));
        byte[] batch = StreamsHarness.Batch(new string('x', 1_000_000));
        for (int i = 0; i < 500; i++) { _streams.Append("t", 0, batch); }
        _streams.Clock += 2 * Hour;
        var left = new List<long> { 500 };
        while (_streams.Machine.NextDeadline <= _streams.Clock)
        {
            _streams.Step();
            left.Add(500 - _streams.ExtentOf("t").Start);
        }

        Assert.Equal(0, left[^1]);
        Assert.All(left.Zip(left.Skip(1)), static pair => Assert.InRange(pair.First - pair.Second, 0, 200));
        Assert.Equal(0, _streams.ExtentOf("t").Bytes);
        Assert.DoesNotContain(_streams.Store.Records, static record => record.Value.Length > 100_000);
    }

    // Goal: what was taken off the agenda stays in the engine's files for a while; whoever looks for what comes next does not pass all of that each time.
    [Fact]
    public void Looks_that_are_done_do_not_hold_up_the_next()
    {
        _streams.Create("t", 1, ("retention.ms", Text(Hour)));
        _streams.Store.Deleted = new(CheckedStore.ByBytes);
        for (int i = 0; i < 500; i++)
        {
            _streams.Append("t", 0, StreamsHarness.Batch("a"));
            _streams.Clock += Hour / 4;
            _streams.Tick();
        }

        Assert.InRange(_streams.Store.Deleted.Count, 100, int.MaxValue);
        Assert.InRange(_streams.Store.SteppedOver, 0, 5 * _streams.Store.Deleted.Count);
    }

    [Fact]
    public void A_partition_without_records_costs_nothing_to_keep()
    {
        _streams.Create("t", 100);
        Assert.Null(_streams.Machine.NextDeadline);
        _streams.Append("t", 7, StreamsHarness.Batch("a"));
        Assert.Equal(_streams.Clock + (7 * 24 * Hour), _streams.Machine.NextDeadline);
        _streams.Clock += 7 * 24 * Hour;
        _streams.Tick();
        Assert.Equal(new PartitionExtent(1, 1, 0), _streams.ExtentOf("t", 7));
        Assert.Null(_streams.Machine.NextDeadline);
    }

    [Theory]
    [InlineData(0, StreamError.None, 0)]
    [InlineData(2, StreamError.None, 2)]
    [InlineData(4, StreamError.None, 4)]
    [InlineData(DeleteRecords.All, StreamError.None, 4)]
    [InlineData(5, StreamError.OffsetOutOfRange, -1)]
    [InlineData(-2, StreamError.OffsetOutOfRange, -1)]
    public void Records_before_an_offset_are_deleted(long offset, StreamError error, long start)
    {
        _streams.Create("t");
        _streams.Append("t", 0, StreamsHarness.Batch("a", "b", "c"));
        _streams.Append("t", 0, StreamsHarness.Batch("d"));
        Assert.Equal((error, start), DeleteRecords.ReadReply(_streams.Do(to => DeleteRecords.Write(to, "t", 0, offset))));
        Assert.Equal(4 - Math.Max(0, start), _streams.Read("t", offset: Math.Max(0, start)).Count);
        Assert.Equal(4, _streams.Append("t", 0, StreamsHarness.Batch("e")).Offset);
    }

    [Fact]
    public void What_is_only_compacted_is_not_deleted_by_offset()
    {
        _streams.Create("t", 1, ("cleanup.policy", "compact"));
        Assert.Equal((StreamError.PolicyViolation, -1), DeleteRecords.ReadReply(_streams.Do(static to => DeleteRecords.Write(to, "t", 0, 0))));
        Assert.Equal((StreamError.UnknownTopicOrPartition, -1), DeleteRecords.ReadReply(_streams.Do(static to => DeleteRecords.Write(to, "t", 1, 0))));
    }

    // Property: a search by time finds the first record that is as late, whatever the order of times, codecs and what was deleted before.
    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_time_leads_to_the_first_record_that_is_as_late(ulong seed)
    {
        var prng = new Prng(seed);
        _streams.Create("t", 1, ("retention.bytes", "400000"), ("retention.ms", "-1"));
        var times = new List<long>();
        for (int step = 0; step < 120; step++)
        {
            StreamRecord[] records = [.. Enumerable.Range(0, 1 + prng.Below(5)).Select(_ =>
            {
                byte[] value = new byte[prng.Below(3000)];
                prng.Fill(value);
                return new StreamRecord(null, value) { Time = (step * 1000) + prng.Between(-3000, 3000) + (prng.Chance(1, 200) ? 1_000_000 : 0) };
            })];
            _streams.Append("t", 0, StreamsHarness.Batch(prng.Below(5), records));
            times.AddRange(records.Select(static record => record.Time));
            PartitionExtent extent = _streams.ExtentOf("t");
            for (int i = 0; i < 5; i++)
            {
                long time = prng.Between(0, (step * 1000) + 5000);
                int expected = times.FindIndex((int)extent.Start, each => each >= time);
                Assert.Equal(expected < 0 ? (-1, -1) : (times[expected], expected), StreamQueries.FindTime(_streams.Store, _streams.PartitionOf("t"), extent, time));
            }
        }
    }

    [Fact]
    public void Records_have_the_time_of_their_append_if_their_topic_says_so()
    {
        _streams.Create("t", 1, ("message.timestamp.type", "LogAppendTime"));
        byte[] batch = StreamsHarness.Batch(7, 0, 0, "a", "b");
        Assert.Equal(_streams.Time, _streams.Append("t", 0, batch).Time);
        _streams.Time += 1000;
        Assert.Equal(new AppendResult(StreamError.None, 0, 0, _streams.Time - 1000), _streams.Append("t", 0, batch)); // It came before.
        Assert.All(_streams.Read("t"), record => Assert.Equal(_streams.Time - 1000, record.Time));
        var stored = new ByteWriter();
        StreamQueries.CopyBatches(_streams.Store, _streams.PartitionOf("t"), 0, 2, int.MaxValue, hasOneAtLeast: true, stored);
        Assert.Equal(StreamError.None, BatchHeader.Check(stored.Written, out _)); // Its checksum is that of what it says now.
    }

    private static string Text(long number) => (number == long.MaxValue ? -1 : number).ToString(CultureInfo.InvariantCulture);

    private sealed record Sent(long First, long Last, long Clock, int Bytes, string[] Values);
}
