using System.Diagnostics;
using Quorate.Node;
using Xunit;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>What all members of a cluster use together. The heap and the handles are those of the process.</summary>
internal sealed record Footprint(int Replicas, long HeapBytes, int Timers, int Handles, int Files, long DiskBytes)
{
    private const int MiB = 1024 * 1024;

    public static Footprint Of(ShapeCluster cluster, SkippingClock clock)
    {
        long heap = GC.GetTotalMemory(forceFullCollection: true);
        using Process process = Process.GetCurrentProcess();
        long[] files =
        [
            .. cluster.Members
                .SelectMany(one => new DirectoryInfo(cluster.PathOf(one)).GetFiles("*", SearchOption.AllDirectories))
                .Where(static file => file.Exists).Select(static file => file.Length),
        ];
        int replicas = cluster.Members.Sum(one => cluster.NodeOf(one).Statuses.Count);
        return new(replicas, heap, clock.WaitingTimers, process.HandleCount, files.Length, files.Sum());
    }

    /// <summary>Fails if it has grown by more than an idle cluster fluctuates. Each replica may flush once.</summary>
    public void AssertWithin(Footprint before) => Assert.True(
        HeapBytes <= before.HeapBytes + (12 * MiB) && Timers <= before.Timers + 20
        && Handles <= before.Handles + Replicas && Files <= before.Files + Replicas
        && DiskBytes <= before.DiskBytes + (8 * MiB),
        $"The idle cluster has grown from {before} to {this}.");
}
