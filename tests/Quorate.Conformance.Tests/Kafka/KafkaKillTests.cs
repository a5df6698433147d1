using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>"Acknowledged" means on disk at a majority.</summary>
[Trait("Category", "Long")]
public sealed class KafkaKillTests(ITestOutputHelper output)
{
    // Goal: of the records that idempotent producers have seen acknowledged none is lost, none is there twice, and each producer's are in order, while leaders are killed and once all
    // nodes. Method: the producers write numbers, and print those that were acknowledged; then everything is read.
    [Fact]
    public async Task Acknowledged_records_are_there_once_and_in_order()
    {
        const int Kills = 6;
        string python = KafkaCluster.FindPython();
        using var kafka = new KafkaCluster(3);
        using var producer = new RunningTool(python, KafkaCluster.Script("numbers.py"), kafka.Brokers, "numbers", "3");
        for (int round = 1; round <= Kills; round++)
        {
            int target = round * 2000;
            await Eventually.TrueAsync(
                () => Acknowledged(producer).Length >= target,
                detail: () => $"stuck at {Acknowledged(producer).Length} of {target}: {producer.Error}");
            (await kafka.FindLeaderAsync()).Kill();
            if (round == Kills) { foreach (ServerProcess server in kafka.Cluster.Servers) { server.Kill(); } }
            kafka.Cluster.StartAll();
        }

        producer.Signal("INT"); // It waits for what is under way.
        Assert.Equal(0, producer.WaitForExit());
        string[] acknowledged = Acknowledged(producer);
        string[] read = kafka.Kcat(null, "-C", "-t", "numbers", "-o", "beginning", "-e", "-q").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        output.WriteLine($"{acknowledged.Length} acknowledged, {read.Length} read");
        Assert.Empty(acknowledged.Except(read));
        Assert.Equal(read.Length, read.Distinct().Count());
        foreach (IGrouping<string, int> one in read.Select(static line => line.Split(' ')).GroupBy(static words => words[0], static words => int.Parse(words[1], CultureInfo.InvariantCulture)))
        {
            Assert.Equal(one.Order(), one);
        }
    }

    private static string[] Acknowledged(RunningTool producer)
    {
        string all = producer.Output;
        return all[..(all.LastIndexOf('\n') + 1)].Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
