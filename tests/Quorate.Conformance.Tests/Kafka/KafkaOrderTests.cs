using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>librdkafka is not idempotent by default, and pipelines its requests without limit.</summary>
[Trait("Category", "Long")]
public sealed class KafkaOrderTests
{
    private const int Records = 400;

    // Method: each record is a request of its own, and every third one is a large command for the leader.
    [Fact]
    public void Records_of_mixed_sizes_are_stored_in_the_order_in_which_they_were_sent()
    {
        using var kafka = new KafkaCluster(1);
        string[] keys = [.. Enumerable.Range(0, Records).Select(static i => i.ToString(CultureInfo.InvariantCulture))];
        string input = string.Join(
            '\n', keys.Select(static (key, i) => $"{key}:{new string('x', i % 3 == 0 ? 70_000 : 9)}"));
        foreach (string acks in (string[])["all", "0"])
        {
            string topic = $"acks-{acks}";
            kafka.Kcat(
                input, "-P", "-t", topic, "-p", "0", "-K:", "-X", $"acks={acks}", "-X", "enable.idempotence=false",
                "-X", "linger.ms=0", "-X", "batch.num.messages=1");
            string read = kafka.Kcat(
                null, "-C", "-t", topic, "-o", "beginning", "-c", $"{Records}", "-q", "-f", "%k\n");
            Assert.Equal(keys, read.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        }
    }
}
