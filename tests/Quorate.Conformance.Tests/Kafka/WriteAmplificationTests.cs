using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

[Trait("Category", "Long")]
public sealed class WriteAmplificationTests
{
    // Each record goes to the log and to a table. Zeros in the segments of this young log would be a third copy.
    [Fact]
    public void A_produced_byte_is_written_about_twice()
    {
        using var kafka = new KafkaCluster(1);
        string records = string.Concat(Enumerable.Repeat($"{new string('x', 99_999)}\n", 1000));
        long before = WrittenBytes(kafka.Cluster.Servers[0]);
        kafka.Kcat(records, "-P", "-t", "t");
        double ratio = (double)(WrittenBytes(kafka.Cluster.Servers[0]) - before) / records.Length;
        TestContext.Current.TestOutputHelper!.WriteLine($"{ratio:0.00} bytes per produced byte");
        Assert.InRange(ratio, 1, 2.6);
    }

    private static long WrittenBytes(ServerProcess server) => long.Parse(
        File.ReadLines($"/proc/{server.ProcessId}/io")
            .Single(static line => line.StartsWith("wchar:", StringComparison.Ordinal)).Split(' ')[1],
        CultureInfo.InvariantCulture);
}
