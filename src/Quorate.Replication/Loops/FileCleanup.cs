using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Deletes unused files in background jobs. Windows refuses to delete a file while a read view or another program has
/// the file open, so a job that fails for that reason is retried with exponential backoff. After any other failure, the
/// remaining files are deleted when the node restarts.
/// </summary>
internal sealed class FileCleanup(ShardLoop loop)
{
    private const int MaxBackoffElectionTimeouts = 64;

    private readonly PriorityQueue<Action, long> _retries = new();

    /// <summary>Starts a deletion, which must be idempotent.</summary>
    public void Run(string name, Action delete) => Run(name, delete, electionTimeouts: 1);

    /// <summary>Retries the deletions that are due.</summary>
    public void Tick()
    {
        while (_retries.TryPeek(out _, out long due) && due <= loop.Now) { _retries.Dequeue()(); }
    }

    private void Run(string name, Action delete, int electionTimeouts) => loop.Run(new FileJob(name, delete, failure =>
    {
        if (failure is not DiskException { Fault: DiskFault.InUse }) { return; }
        _retries.Enqueue(
            () => Run(name, delete, Math.Min(2 * electionTimeouts, MaxBackoffElectionTimeouts)),
            loop.Now + ((long)electionTimeouts * loop.Config.Raft.ElectionTicks));
    }));
}
