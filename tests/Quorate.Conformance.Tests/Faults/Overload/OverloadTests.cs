using System.Diagnostics;
using Xunit;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Ten times the load that a cluster can serve, from clients that retry. DESIGN.md has the method.</summary>
[Trait("Category", "Long")]
public sealed class OverloadTests(ITestOutputHelper output)
{
    private const int LogBytesPerSecond = 1_000_000;
    private const int MemoryBytes = 512 * 1024 * 1024;
    private const int Applications = 24;
    private const int PeakSeconds = 6;
    private const int OverloadSeconds = 40;
    private const int MaxRecoverySeconds = 30;
    private const double MinShare = 0.7;

    [Theory]
    [InlineData(nameof(ServedProtocol.Etcd))]
    [InlineData(nameof(ServedProtocol.Redis))]
    [InlineData(nameof(ServedProtocol.Kafka))]
    [InlineData(nameof(ServedProtocol.S3))]
    [InlineData(nameof(ServedProtocol.DynamoDb))]
    [InlineData(nameof(ServedProtocol.Amqp))]
    [InlineData(nameof(ServedProtocol.Sqs))]
    [InlineData(nameof(ServedProtocol.Transactions))]
    public async Task A_cluster_keeps_serving_under_ten_times_its_load(string name)
    {
        ServedProtocol protocol = Enum.Parse<ServedProtocol>(name);
        var clock = Stopwatch.StartNew();
        string directory =
            Directory.CreateTempSubdirectory($"{FaultRound.DirectoryPrefix}{Environment.ProcessId}-").FullName;
        using (var cluster = new FaultCluster(
            lab: null, directory, FaultNeeds.Shim | FaultNeeds.Marks, [], new() { HeapBytes = MemoryBytes / 4 * 3 }))
        {
            await cluster.PrepareAsync();
            try
            {
                await DemandAsync(cluster, protocol);
            }
            catch
            {
                FaultRecord.BookFailure("L1", "service", clock.Elapsed);
                throw;
            }
            finally
            {
                cluster.SaveLogs(directory);
            }
        }

        Directory.Delete(directory, recursive: true);
        FaultRecord.Book("L1", "service", clock.Elapsed);
    }

    private async Task DemandAsync(FaultCluster cluster, ServedProtocol protocol)
    {
        for (int member = 0; member < cluster.Shape.Members; member++)
        {
            cluster.ShimOf(member).LimitLog(LogBytesPerSecond);
        }

        double peak;
        using (OverloadRun before = await OverloadRun.ConnectAsync(cluster, protocol, Applications))
        {
            peak = (await before.RunClosedAsync(2 + PeakSeconds))[2..].Average();
        }

        int[] during;
        int begun;
        using (OverloadRun flood = await OverloadRun.ConnectAsync(cluster, protocol, Applications))
        {
            (during, begun) = await flood.RunOpenAsync(OverloadSeconds, 10 * peak);
            output.WriteLine($"Failed attempts: {flood.Failures}; writes began {flood.DelayMilliseconds:F0} ms late");
        }

        if (protocol == ServedProtocol.Amqp)
        {
            // Even after an abort, RabbitMQ.Client keeps sending all that it has buffered.
            using var sockets = new ClientSockets(cluster, Enumerable.Range(0, cluster.Shape.Members));
            sockets.Close();
        }

        // The cluster is normal again from the start of the first window that has nearly the peak rate. The clients
        // do not stop between windows, because the writes that they abandon would take a share of the next one.
        var sinceEnd = Stopwatch.StartNew();
        using OverloadRun usual = await OverloadRun.ConnectAsync(cluster, protocol, Applications);
        double connected = sinceEnd.Elapsed.TotalSeconds;
        int[] after = await usual.RunClosedAsync(MaxRecoverySeconds + PeakSeconds);
        double recovery = connected + Enumerable.Range(0, MaxRecoverySeconds + 1)
            .TakeWhile(second => after[second..(second + PeakSeconds)].Average() < 0.9 * peak).Count();

        long memory = cluster.Servers.Max(static server => server.PeakResidentBytes);
        double kept = during.Average() / peak;
        output.WriteLine($"Measured: {protocol} has a peak of {peak:F0} writes/s, keeps {kept:P0} of it in overload, "
            + $"is normal {recovery:F0} s after it, and takes {memory >> 20} MiB");
        output.WriteLine($"During: {string.Join(' ', during)}");
        output.WriteLine($"After: {string.Join(' ', after)}");

        Assert.Empty(cluster.Complaints);
        Assert.InRange(peak * OverloadClient.ValueBytes, LogBytesPerSecond / 2, LogBytesPerSecond * 1.1);
        Assert.InRange(begun, 9.9 * peak * OverloadSeconds, double.MaxValue);
        Assert.InRange(kept, MinShare, double.MaxValue);
        Assert.InRange(recovery, 0, MaxRecoverySeconds);
        Assert.InRange(memory, 0, MemoryBytes);
    }
}
