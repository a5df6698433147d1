using Quorate.Simulation;
using Quorate.Storage.Engine;

namespace Quorate.Server.Tests.Costs;

/// <summary>What a simulated cluster has done.</summary>
/// <param name="Rows">The rows that its engines have looked up or stepped over.</param>
/// <param name="Entries">The entries that its replicas have appended.</param>
/// <param name="LogBytes">The bytes that it has written to its logs.</param>
/// <param name="Allocated">The bytes that it has allocated, with those of the simulator and the client.</param>
internal readonly record struct Work(long Rows, long Entries, long LogBytes, long Allocated)
{
    // Smaller counts are rounded up to these, so that a few more rows or bytes make no large ratio.
    private static readonly Work Floor = new(20, 1, 256, 10_000);

    /// <summary>Counts the work of an action. Call it on the simulator's thread.</summary>
    public static async Task<Work> OfAsync(SimCluster cluster, ReadCounter reads, Func<Task> action)
    {
        (long rows, long entries, long logged) = (reads.Rows, EntriesOf(cluster), LoggedBy(cluster));
        long before = GC.GetAllocatedBytesForCurrentThread();
        await action();
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        return new(reads.Rows - rows, EntriesOf(cluster) - entries, LoggedBy(cluster) - logged, allocated);
    }

    public Work Min(Work other) => new(
        Math.Min(Rows, other.Rows), Math.Min(Entries, other.Entries), Math.Min(LogBytes, other.LogBytes),
        Math.Min(Allocated, other.Allocated));

    /// <summary>Returns the largest factor by which one of the counts exceeds that of other work.</summary>
    public double RatioTo(Work other)
    {
        Work self = this;
        return Math.Max(
            Math.Max(Of(static work => work.Rows), Of(static work => work.Entries)),
            Math.Max(Of(static work => work.LogBytes), Of(static work => work.Allocated)));

        double Of(Func<Work, long> count) =>
            (double)Math.Max(count(self), count(Floor)) / Math.Max(count(other), count(Floor));
    }

    private static long EntriesOf(SimCluster cluster) => cluster.Nodes.Sum(static node =>
        node.Core!.Shards.Sum(shard => (long)(node.Core.StatusOf(shard)?.LastIndex.Value ?? 0)));

    private static long LoggedBy(SimCluster cluster) => cluster.Nodes.Sum(static node => node.LoggedBytes);
}
