using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Producers and consumers that people have, against a real node.</summary>
[Trait("Category", "Long")]
public sealed class KafkaDoorTests(KafkaDoorTests.Nodes nodes) : IClassFixture<KafkaDoorTests.Nodes>
{
    private readonly KafkaCluster _kafka = nodes.Kafka;

    // Goal: what librdkafka writes comes back as it was, in every compression that it knows, in order. Method: its own codecs are chosen by what it concludes from
    // the versions that we tell.
    [Theory]
    [InlineData("none")]
    [InlineData("gzip")]
    [InlineData("snappy")]
    [InlineData("lz4")]
    [InlineData("zstd")]
    public void Records_come_back_as_they_were_sent(string codec)
    {
        string topic = "codec-" + codec;
        string[] lines = [.. Enumerable.Range(0, 2000).Select(static i => string.Create(CultureInfo.InvariantCulture, $"key{i % 7}:value {i} {new string('x', i % 100)}"))];
        _kafka.Kcat(string.Join('\n', lines), "-P", "-t", topic, "-K:", "-z", codec);
        string read = _kafka.Kcat(null, "-C", "-t", topic, "-o", "beginning", "-e", "-q", "-f", "%k:%s\n");
        Assert.Equal(lines, read.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Fact]
    public void A_consumer_begins_where_it_is_told()
    {
        _kafka.Kcat("a\nb\nc\nd", "-P", "-t", "places", "-X", "enable.idempotence=true");
        Assert.Equal("2 c\n3 d\n", _kafka.Kcat(null, "-C", "-t", "places", "-o", "2", "-e", "-q", "-f", "%o %s\n"));
        Assert.Equal("3 d\n", _kafka.Kcat(null, "-C", "-t", "places", "-o", "-1", "-e", "-q", "-f", "%o %s\n"));
    }

    // Goal: the oldest dialect that is still in use, and the one that most new programs speak.
    [Fact]
    public void Clients_of_other_languages_produce_and_consume()
    {
        Assert.Equal("100\n", Tool.Run(KafkaCluster.FindPython(), [KafkaCluster.Script("kafka_python.py"), _kafka.Brokers]).Succeeded());
        Assert.Equal("100\n", Tool.Run("/usr/bin/env", [$"NODE_PATH={KafkaCluster.FindNodePackages()}", Tool.Find("node"), KafkaCluster.Script("kafkajs.cjs"), _kafka.Brokers]).Succeeded());
    }

    // Goal: transactions of records and offsets are whole.
    [Fact]
    public void KafkaJS_does_transactions()
    {
        Assert.Equal("ok\n", Tool.Run("/usr/bin/env", [$"NODE_PATH={KafkaCluster.FindNodePackages()}", Tool.Find("node"), KafkaCluster.Script("transactions_kafkajs.cjs"), _kafka.Brokers]).Succeeded());
    }

    // Goal: the same with the library under most others: some are aborted, and whoever was shut out commits nothing.
    [Fact]
    public void Librdkafka_does_transactions() =>
        Assert.Equal("ok\n", Tool.Run(KafkaCluster.FindPython(), [KafkaCluster.Script("transactions_librdkafka.py"), _kafka.Brokers], seconds: 120).Succeeded());

    public sealed class Nodes : IDisposable
    {
        internal KafkaCluster Kafka { get; } = new(1);

        public void Dispose() => Kafka.Dispose();
    }
}
