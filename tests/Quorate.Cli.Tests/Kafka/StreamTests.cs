using System.Text;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Verbs;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>What the verbs of <c>stream</c> decide themselves.</summary>
public sealed class StreamTests
{
    // Goal: records of a key lie with those that Java's clients write: the examples of UtilsTest.testMurmur2 of Apache Kafka.
    [Theory]
    [InlineData("21", -973932308)]
    [InlineData("foobar", -790332482)]
    [InlineData("a-little-bit-long-string", -985981536)]
    [InlineData("a-little-bit-longer-string", -1486304829)]
    [InlineData("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971)]
    [InlineData("abc", 479470107)]
    public void Keys_are_hashed_as_by_Javas_clients(string key, int expected) => Assert.Equal(expected, KeyPartitions.Hash(Encoding.UTF8.GetBytes(key)));

    // The expected partitions are those that librdkafka chose, with its default and with murmur2_random.
    [Theory]
    [InlineData("foobar", 0, 6)]
    [InlineData("", 2, null)]
    [InlineData(null, null, null)]
    public void A_key_gets_the_partition_that_a_client_chooses(string? key, int? murmur2, int? crc32)
    {
        ReadOnlyMemory<byte>? bytes = key is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(key);
        Assert.Equal(murmur2, KeyPartitions.Of(bytes, 7, Partitioner.Murmur2));
        Assert.Equal(crc32, KeyPartitions.Of(bytes, 7, Partitioner.Crc32));
    }

    [Theory]
    [InlineData("\uFEFFa:1\r\n\r\n\uFEFFb\rc\nd", "a:1||\uFEFFb\rc|d")]
    [InlineData("\uFEFF", null)]
    public async Task A_line_has_neither_its_CRLF_nor_the_byte_order_mark(string text, string? expected)
    {
        using var input = new MemoryStream(Encoding.UTF8.GetBytes(text));
        CancellationToken stop = TestContext.Current.CancellationToken;
        List<List<byte[]>> lines = await ProduceCommand.ReadLinesAsync(input, false, stop).ToListAsync(stop);
        Assert.Equal(expected?.Split('|') ?? [], lines.SelectMany(static some => some).Select(Encoding.UTF8.GetString));
    }

    [Fact]
    public void Members_get_equal_pieces_of_each_topic()
    {
        Dictionary<string, List<StreamPartition>> shares = GroupMember.Share(
            [("b", ["x", "y"]), ("a", ["x"]), ("c", ["x"])], [new StreamTopic("x", [1, 1, 1, 1, 1, 1, 1]), new StreamTopic("y", [1]), new StreamTopic("z", [1])]);
        Assert.Equal("a: x0 x1 x2, b: x3 x4 y0, c: x5 x6", string.Join(", ", shares.OrderBy(static one => one.Key, StringComparer.Ordinal).Select(
            static one => $"{one.Key}: {string.Join(' ', one.Value.Select(static partition => partition.Topic + partition.Number))}")));
    }

    [Fact]
    public void Lag_of_a_keyspaces_changes_is_in_revisions()
    {
        Assert.Equal(5, new StreamPartition("orders", 0).Between(10, 15));
        Assert.Equal(3, new StreamPartition("changes.default", 0).Between((7L << 24) + 2, 10L << 24));
    }

    [Fact]
    public void A_terminal_obeys_no_stranger() => Assert.Equal("a.[31mb.c é", TerminalText.Clean("a\u001b[31mb\u009bc é"));
}
