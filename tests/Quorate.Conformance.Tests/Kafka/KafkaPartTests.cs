using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Transactions;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Transactions across keyspaces beside librdkafka, on members that each lack some partitions.</summary>
public sealed class KafkaPartTests(KafkaPartTests.Servers servers) : IClassFixture<KafkaPartTests.Servers>
{
    private static readonly string[] Keys = [.. Enumerable.Range(1, 20).Select(static i => $"order-{i}")];
    private static readonly string Lines = string.Concat(Keys.Select(static key => $"{key}:created\n"));

    private KafkaCluster Kafka => servers.Kafka;

    [Fact]
    public async Task A_key_has_one_partition_with_kcat_a_transaction_and_the_command_line()
    {
        Stream("create orders --partitions 6");
        Kafka.Kcat(Lines, "-P", "-t", "orders", "-K:", "-z", "zstd");
        Assert.Equal(200, (await ProduceAsync("orders")).Status);
        Stream("produce orders --key-separator :", Lines);
        string[] records = Consume("orders", "%k %p");
        Assert.Equal((60, 20), (records.Length, records.Distinct().Count()));
    }

    [Fact]
    public async Task A_second_hash_is_refused_until_the_topic_names_one()
    {
        Stream("create mixed --partitions 6");
        Assert.Equal(200, (await ProduceAsync("mixed")).Status);
        Kafka.Kcat(Lines, "-P", "-t", "mixed", "-K:");

        // The transaction's member may learn of the second hash a moment after the producer's.
        await Eventually.HoldsAsync(async () => Assert.Contains(
            "quorate stream update mixed", (await ProduceAsync("mixed")).Text, StringComparison.Ordinal));
        Stream("update mixed --config partitioner=crc32");
        Assert.Equal(200, (await ProduceAsync("mixed")).Status);
    }

    [Fact]
    public async Task Each_member_refuses_an_offset_beyond_the_end()
    {
        Stream("create ends --partitions 4");
        for (int partition = 0; partition < 4; partition++)
        {
            Kafka.Kcat("a\n", "-P", "-t", "ends", "-p", $"{partition}");
            for (int member = 0; member < 2; member++)
            {
                Assert.Equal("[null]", (await RunAsync($"['commit','g','ends',{partition},1]", member)).Summary);
                Assert.Equal("400 invalid", (await RunAsync($"['commit','g','ends',{partition},2]", member)).Summary);
            }
        }
    }

    [Fact]
    public async Task Consumers_cannot_move_the_offset_of_transactions_but_operators_can()
    {
        Stream("create sales");
        Kafka.Kcat("a\nb\nc\n", "-P", "-t", "sales");
        Assert.Equal("[null]", (await RunAsync("['commit','sales','sales',0,1]")).Summary);
        Assert.Equal("b\nPOLICY_VIOLATION\n", Client("subscribe"));
        Assert.Equal("b\nPOLICY_VIOLATION\n", Client("assign"));
        Assert.Equal("b\nPOLICY_VIOLATION\n", Client("assign", KafkaCluster.FindPython())); // It sends no epoch.
        Assert.Equal("[1]", await OffsetAsync());

        Assert.Equal(("None\n", "[2]"), (Client("reset"), await OffsetAsync()));
        Stream("reset-offsets sales --to-earliest --yes");
        Assert.Equal("[0]", await OffsetAsync());

        string Client(string mode, string? python = null) => Tool.Run(
            python ?? KafkaCluster.FindNewerPython(),
            [KafkaCluster.Script("owned_offsets.py"), Kafka.Brokers, "sales", mode]).Succeeded();

        async Task<string> OffsetAsync() => (await RunAsync("['offset','sales','sales',0]")).Summary;
    }

    [Fact]
    public async Task A_record_continues_the_trace_of_the_first_request_with_its_id()
    {
        const string Request = "{'id':'t','parts':[{'keyspace':'kafka','then':[['produce','traced',null,'v']]}]}";
        const string First = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        const string Second = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        Stream("create traced");
        Uri endpoint = Kafka.Cluster.Servers[0].Endpoint;
        await TransactionHttp.PostAsync(endpoint, Request, ("traceparent", First), ("tracestate", "a=1"));
        JsonNode again = (await TransactionHttp.PostAsync(endpoint, Request, ("traceparent", Second))).Json;
        Assert.True((bool?)again["repeated"]);
        Assert.Equal([$"traceparent={First},tracestate=a=1"], Consume("traced", "%h"));
    }

    private void Stream(string line, string? input = null) => Tool.Run(
        ServerProcess.Binary, ["stream", .. line.Split(' '), "-e", Kafka.Brokers, "--timeout", "60"], input)
        .Succeeded();

    private string[] Consume(string topic, string format) =>
        Kafka.Kcat(null, "-C", "-t", topic, "-eq", "-f", $"{format}\n").TrimEnd().Split('\n');

    private Task<Answered> ProduceAsync(string topic) =>
        RunAsync(string.Join(',', Keys.Select(key => $"['produce','{topic}','{key}','paid']")));

    private Task<Answered> RunAsync(string operations, int member = 0) => TransactionHttp.PostAsync(
        Kafka.Cluster.Servers[member].Endpoint, $"{{'parts':[{{'keyspace':'kafka','then':[{operations}]}}]}}");

    /// <summary>Two members, whose shards with partitions have one replica.</summary>
    public sealed class Servers : IAsyncLifetime
    {
        internal KafkaCluster Kafka { get; } = new(2, shards: 3, replicas: 1);

        public async ValueTask InitializeAsync() => await Kafka.Cluster.SettledAsync();

        public ValueTask DisposeAsync()
        {
            Kafka.Dispose();
            return default;
        }
    }
}
