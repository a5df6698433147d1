using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

public sealed class LogQueueTests
{
    private static readonly int BatchBytes = Batch(loop: 0).Records.Bytes;

    [Fact]
    public void An_fsync_takes_all_system_batches_first_and_a_limited_amount_of_the_others()
    {
        LogQueue queue = QueueOf(syncBytes: 2 * BatchBytes);
        LogBatch[] data = [Batch(1), Batch(1), Batch(1)];
        LogBatch[] system = [Batch(0, isSystem: true), Batch(0, isSystem: true), Batch(0, isSystem: true)];
        foreach (LogBatch batch in data.Concat(system)) { queue.Add(batch); }
        Assert.Equal((6, 6L * BatchBytes), (queue.Count, queue.Bytes));
        Assert.Equal([.. system, data[0], data[1]], Take(queue));
        Assert.Equal([data[2]], Take(queue));
        Assert.Equal((0, 0L), (queue.Count, queue.Bytes));
        Assert.Empty(Take(queue));
    }

    [Fact]
    public void Loops_take_turns_across_fsyncs_and_each_keeps_its_order()
    {
        LogQueue queue = QueueOf(syncBytes: 1); // Every batch exceeds it, and is taken alone.
        LogBatch[] batches = [Batch(1), Batch(1), Batch(1), Batch(2), Batch(2)];
        foreach (LogBatch batch in batches) { queue.Add(batch); }
        foreach (int next in (int[])[0, 3, 1, 4, 2]) { Assert.Same(batches[next], Assert.Single(Take(queue))); }
    }

    private static LogQueue QueueOf(long syncBytes) => new(new NodeConfig
    {
        Cluster = new(1),
        Node = new(1),
        Bootstrap = [],
        Machines = static (_, _) => null,
        Loops = 3,
        SyncBytes = syncBytes,
    });

    private static LogBatch Batch(int loop, bool isSystem = false)
    {
        LogBatch batch = new LogLane(host: null!, loop, isSystem).OpenBatch; // The lane submits nothing.
        batch.Records.AddForget(ShardId.First);
        return batch;
    }

    private static List<LogBatch> Take(LogQueue queue)
    {
        var taken = new List<LogBatch>();
        queue.DequeueForSync(taken);
        return taken;
    }
}
