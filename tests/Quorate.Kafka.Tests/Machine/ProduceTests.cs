using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;
using Xunit;

namespace Quorate.Kafka.Tests.Machine;

/// <summary>Batches come into partitions, once and in order.</summary>
public sealed class ProduceTests
{
    private readonly StreamsHarness _streams = new();

    public ProduceTests() => _streams.Create("t", partitions: 2);

    // Goal: bytes as a real client writes them, so that nothing here agrees only with itself.
    [Fact]
    public void A_batch_has_the_bytes_of_other_implementations()
    {
        var batch = new ByteWriter();
        RecordBatch.Write(batch, [new StreamRecord("k"u8.ToArray(), "v"u8.ToArray()) { Time = 1000, Headers = [("h", "1"u8.ToArray())] }]);
        Assert.Equal(
            "0000000000000000" + "0000003E" + "00000000" + "02" + "BC1D551F" + "0000" + "00000000" + "00000000000003E8" + "00000000000003E8" + "FFFFFFFFFFFFFFFF" + "FFFF" + "FFFFFFFF" +
            "00000001" + "18000000026B027602026802" + "31",
            Convert.ToHexString(batch.Written));
    }

    [Fact]
    public void Records_are_read_as_they_were_written()
    {
        Assert.Equal(new AppendResult(StreamError.None, 0, 0), _streams.Append("t", 0, StreamsHarness.Batch("a", "b")));
        Assert.Equal(new AppendResult(StreamError.None, 2, 0), _streams.Append("t", 0, StreamsHarness.Batch("c")));
        Assert.Equal(new AppendResult(StreamError.None, 0, 0), _streams.Append("t", 1, StreamsHarness.Batch("other")));
        Assert.Equal([(1, "b"), (2, "c")], _streams.Read("t", offset: 1).Select(static record => (record.Offset, Encoding.UTF8.GetString(record.Value!.Value.Span))));
        Assert.Equal(3, _streams.ExtentOf("t").Next);
    }

    [Fact]
    public void A_repeated_batch_gets_its_first_offset()
    {
        byte[] first = StreamsHarness.Batch(7, 0, 0, "a", "b");
        Assert.Equal(0, _streams.Append("t", 0, first).Offset);
        Assert.Equal(2, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 2, "c")).Offset);
        _streams.Restart();
        Assert.Equal(new AppendResult(StreamError.None, 0, 0), _streams.Append("t", 0, first));
        Assert.Equal(3, _streams.ExtentOf("t").Next);
    }

    [Theory]
    [InlineData(0, 5, StreamError.OutOfOrderSequenceNumber)] // A gap.
    [InlineData(0, 0, StreamError.OutOfOrderSequenceNumber)] // Older than what is remembered, with other records.
    [InlineData(1, 0, StreamError.None)]
    [InlineData(1, 1, StreamError.OutOfOrderSequenceNumber)] // Who begins anew begins with 0.
    [InlineData(-1, 0, StreamError.InvalidProducerEpoch)]
    public void A_producer_keeps_its_order(int epochs, int sequence, StreamError expected)
    {
        _streams.Append("t", 0, StreamsHarness.Batch(7, 3, 0, "a", "b"));
        Assert.Equal(expected, _streams.Append("t", 0, StreamsHarness.Batch(7, (short)(3 + epochs), sequence, "x")).Error);
    }

    // Goal: of a producer that goes on to send, no batch is refused for good because its answer was lost.
    [Fact]
    public void A_batch_from_long_ago_is_there()
    {
        for (int i = 0; i < 8; i++) { _streams.Append("t", 0, StreamsHarness.Batch(7, 0, i, "a")); }
        Assert.Equal(3, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 3, "a")).Offset);
        Assert.Equal(StreamError.DuplicateSequenceNumber, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 2, "a")).Error);
        Assert.Equal(8, _streams.ExtentOf("t").Next);
    }

    // Goal: who may begin with any number, since it may have been forgotten, is not told that its first batch is there when only the second one is.
    [Fact]
    public void A_first_batch_that_was_overtaken_is_not_taken_for_stored()
    {
        Assert.Equal(StreamError.None, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 1, "b")).Error);
        Assert.Equal(StreamError.OutOfOrderSequenceNumber, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 0, "a")).Error);
    }

    // Goal: commands can overtake each other when a leader is lost, also those of a producer that nobody has heard of yet.
    [Fact]
    public void A_new_producer_begins_with_0()
    {
        long producer = NewProducer.ReadReply(_streams.Do(NewProducer.Write));
        Assert.Equal(StreamError.OutOfOrderSequenceNumber, _streams.Append("t", 0, StreamsHarness.Batch(producer, 0, 1, "b")).Error);
        Assert.Equal(StreamError.None, _streams.Append("t", 0, StreamsHarness.Batch(producer, 0, 0, "a")).Error);
    }

    [Fact]
    public void After_the_largest_sequence_comes_0()
    {
        Assert.Equal(StreamError.None, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, int.MaxValue - 1, "a", "b")).Error);
        Assert.Equal(StreamError.None, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 0, "c")).Error);
    }

    [Fact]
    public void A_silent_producer_is_forgotten_after_a_day_and_may_go_on()
    {
        _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 0, "a"));
        int records = _streams.Store.Count;
        _streams.Clock += 24 * 60 * 60 * 1000;
        _streams.Tick();
        Assert.True(_streams.Store.Count < records, "nothing was forgotten");
        Assert.Equal(StreamError.None, _streams.Append("t", 0, StreamsHarness.Batch(7, 0, 41, "b")).Error);
    }

    [Fact]
    public void Unknown_partitions_and_deleted_topics_take_nothing()
    {
        _streams.Append("t", 0, StreamsHarness.Batch("a"));
        Assert.Equal(StreamError.UnknownTopicOrPartition, _streams.Append("t", 2, StreamsHarness.Batch("a")).Error);
        Assert.Equal(StreamError.UnknownTopicOrPartition, _streams.Append("u", 0, StreamsHarness.Batch("a")).Error);
        _streams.Do(static to => Quorate.Kafka.Machine.Topics.DeleteTopic.Write(to, "t"));
        Assert.Equal(StreamError.UnknownTopicOrPartition, _streams.Append("t", 0, StreamsHarness.Batch("a")).Error);
        _streams.Create("t");
        Assert.Equal(0, _streams.ExtentOf("t").Next);
    }
}
