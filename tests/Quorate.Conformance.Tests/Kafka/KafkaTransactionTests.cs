using System.Globalization;
using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Transactions of the clients that people have, while leaders die.</summary>
[Trait("Category", "Long")]
public sealed class KafkaTransactionTests(ITestOutputHelper output)
{
    // Goal: a transaction over three partitions and a group's offset is there as a whole or not at all, and once, whatever its producer was told. Method: each counts, and learns from the
    // group where to go on when something went wrong; so all partitions have the same numbers without a gap, as many as the group says, if nothing was torn, lost or done twice.
    [Fact]
    public async Task Transactions_are_whole_and_happen_once_while_leaders_are_killed()
    {
        const int Kills = 6;
        string python = KafkaCluster.FindPython();
        string packages = KafkaCluster.FindNodePackages();
        using var kafka = new KafkaCluster(3);
        string[] topics = ["librdkafka", "kafkajs"];
        foreach (string topic in topics) { Tool.Run(python, [KafkaCluster.Script("groups.py"), "create", kafka.Brokers, topic, "3"]).Succeeded(); }
        using var librdkafka = new RunningTool(python, KafkaCluster.Script("counter.py"), kafka.Brokers, topics[0]);
        using var kafkajs = new RunningTool("/usr/bin/env", $"NODE_PATH={packages}", Tool.Find("node"), KafkaCluster.Script("counter.cjs"), kafka.Brokers, topics[1]);
        RunningTool[] counters = [librdkafka, kafkajs];
        for (int round = 1; round <= Kills; round++)
        {
            await WaitForCommitsAsync(counters, round);
            (await kafka.FindLeaderAsync()).Kill();
            if (round == Kills) { foreach (ServerProcess server in kafka.Cluster.Servers) { server.Kill(); } }
            kafka.Cluster.StartAll();
        }

        StopAndDemandNumbers(kafka, counters, topics);
    }

    // The same for transactions over several shards, with their outcomes in yet another. This is a part of the soak.
    [Fact]
    public async Task Sharded_transactions_are_whole_while_leaders_are_killed_and_a_member_is_drained()
    {
        (string python, string newerPython) = (KafkaCluster.FindPython(), KafkaCluster.FindNewerPython());
        using var kafka = new KafkaCluster(5, shards: 8, replicas: 3, "--loops=3");
        string[] topics = ["librdkafka", "kafka-python"];
        foreach (string topic in topics)
        {
            Tool.Run(python, [KafkaCluster.Script("groups.py"), "create", kafka.Brokers, topic, "3"]).Succeeded();
        }

        using var librdkafka = new RunningTool(python, KafkaCluster.Script("counter.py"), kafka.Brokers, topics[0]);
        using var kafkaPython =
            new RunningTool(newerPython, KafkaCluster.Script("counter_kafka_python.py"), kafka.Brokers, topics[1]);
        RunningTool[] counters = [librdkafka, kafkaPython];
        for (int round = 0; round < 6; round++)
        {
            await WaitForCommitsAsync(counters, round);
            int leader = -1;
            Eventually.True(() => (leader = kafka.LeadersOf(topics[round / 2 % 2])[round % 3]) >= 0);
            ServerProcess killed = round % 2 == 0 ? await kafka.FindLeaderAsync() : kafka.Cluster.Servers[leader];
            killed.Kill();
            await WaitForCommitsAsync(counters, round);
            kafka.Cluster.StartAll();
            if (round != 3) { continue; }
            string drained = kafka.Administer($"member drain {killed.Name} --timeout 100");
            Assert.Contains("the member is empty", drained, StringComparison.Ordinal);
            Eventually.True(() => topics.All(topic => !kafka.LeadersOf(topic).Contains(leader)));
        }

        await WaitForCommitsAsync(counters, round: 6);
        StopAndDemandNumbers(kafka, counters, topics);
        string script = KafkaCluster.Script("transactions_librdkafka.py");
        Assert.Equal("ok\n", Tool.Run(python, [script, kafka.Brokers]).Succeeded());
    }

    // This is a part of the soak.
    [Fact]
    public async Task Sharded_transactions_are_whole_while_their_keyspace_is_converted()
    {
        (string python, string newerPython) = (KafkaCluster.FindPython(), KafkaCluster.FindNewerPython());
        using var kafka = new KafkaCluster(3);
        string[] topics = ["librdkafka", "kafka-python"];
        foreach (string topic in topics)
        {
            Tool.Run(python, [KafkaCluster.Script("groups.py"), "create", kafka.Brokers, topic, "3"]).Succeeded();
        }

        using var librdkafka = new RunningTool(python, KafkaCluster.Script("counter.py"), kafka.Brokers, topics[0]);
        using var kafkaPython =
            new RunningTool(newerPython, KafkaCluster.Script("counter_kafka_python.py"), kafka.Brokers, topics[1]);
        RunningTool[] counters = [librdkafka, kafkaPython];
        await WaitForCommitsAsync(counters, round: 0);
        kafka.Administer("keyspace update kafka --shards 4 --timeout 100");
        await WaitForCommitsAsync(counters, round: 1);
        StopAndDemandNumbers(kafka, counters, topics);
    }

    private static async Task WaitForCommitsAsync(RunningTool[] counters, int round)
    {
        const int Each = 20; // Transactions between two faults.
        int[] goals = [.. counters.Select(static counter => Committed(counter).Length + Each)];
        await Eventually.TrueAsync(
            () => counters.Zip(goals).All(static one => Committed(one.First).Length >= one.Second),
            $"the commits of round {round}",
            () => string.Join('\n', counters.Select(static one => $"{Committed(one).Length} done\n{one.Error}")));
    }

    private void StopAndDemandNumbers(KafkaCluster kafka, RunningTool[] counters, string[] topics)
    {
        foreach ((RunningTool counter, string topic) in counters.Zip(topics))
        {
            counter.Signal("INT"); // It ends what it is about.
            Assert.Equal(0, counter.WaitForExit());
            int count = CommittedBy(kafka, topic);
            output.WriteLine($"{topic}: {count} transactions, of which {Committed(counter).Length} were acknowledged at once; told meanwhile:\n{counter.Error}");
            Assert.InRange(count, Committed(counter).Max() + 1, int.MaxValue);
            for (int partition = 0; partition < 3; partition++)
            {
                string read = kafka.Kcat(null, "-C", "-t", topic, "-p", partition.ToString(CultureInfo.InvariantCulture), "-o", "beginning", "-e", "-q", "-X", "isolation.level=read_committed");
                Assert.Equal(Enumerable.Range(0, count), Numbers(read));
            }
        }
    }

    private static int CommittedBy(KafkaCluster kafka, string group) =>
        (int)JsonNode.Parse(Tool.Quorate("stream", "lag", group, "--endpoints", kafka.Brokers, "--format", "json").Succeeded())!["partitions"]![0]!["committed"]!;

    private static int[] Committed(RunningTool counter) => Numbers(counter.Output);

    private static int[] Numbers(string lines) =>
        [.. lines[..(lines.LastIndexOf('\n') + 1)].Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => int.Parse(line, CultureInfo.InvariantCulture))];
}
