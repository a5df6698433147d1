using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>Idempotent producers that each write ascending numbers to one partition until they are stopped.</summary>
internal sealed class NumberProducers(string brokers, RunningTool script) : IDisposable
{
    public const string Topic = "numbers";

    /// <summary>Starts producers of librdkafka.</summary>
    public NumberProducers(string brokers, int count, int pauseMilliseconds = 0)
        : this(brokers, new RunningTool(
            KafkaCluster.FindPython(),
            [KafkaCluster.Script("numbers.py"), brokers, Topic, $"{count}", $"{pauseMilliseconds}"]))
    {
    }

    /// <summary>The records that were acknowledged so far, each as "producer number".</summary>
    public string[] Acknowledged
    {
        get
        {
            string all = script.Output;
            return all[..(all.LastIndexOf('\n') + 1)].Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }
    }

    /// <summary>Waits until that many records were acknowledged in total.</summary>
    public Task WaitForAsync(int target) => Eventually.TrueAsync(
        () => Acknowledged.Length >= target,
        detail: () => $"stuck at {Acknowledged.Length} of {target}: {script.Error}");

    /// <summary>Stops the producers, and demands every acknowledged record once and in its producer's order.</summary>
    public void StopAndDemandRecords()
    {
        script.Signal("INT"); // The script waits for the records that are under way.
        Assert.True(script.WaitForExit() == 0, script.Error);
        string[] read = Tool.Run(Tool.Find("kcat"), ["-b", brokers, "-C", "-t", Topic, "-o", "beginning", "-e", "-q"])
            .Succeeded().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Empty(Acknowledged.Except(read));
        Assert.Equal(read.Length, read.Distinct().Count());
        IEnumerable<IGrouping<string, int>> producers = read.Select(static line => line.Split(' '))
            .GroupBy(static words => words[0], static words => int.Parse(words[1], CultureInfo.InvariantCulture));
        foreach (IGrouping<string, int> numbers in producers) { Assert.Equal(numbers.Order(), numbers); }
    }

    public void Dispose() => script.Dispose();
}
