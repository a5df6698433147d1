using System.Text;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Verbs;
using Xunit;

namespace Quorate.Tests.Kafka;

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
