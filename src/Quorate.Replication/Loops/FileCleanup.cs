using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Deletes unused files in jobs. Windows refuses that while a view or another program has one of them open, so such a
/// job is repeated at growing intervals. After any other failure, the node's next start deletes what is left.
/// </summary>
internal sealed class FileCleanup(ShardLoop loop)
{
    private const int MaxElectionTimeouts = 64;

    private readonly PriorityQueue<Action, long> _retries = new();

    /// <summary>Starts a deletion, which must be safe to repeat.</summary>
    public void Run(string name, Action delete) => Run(name, delete, electionTimeouts: 1);

    /// <summary>Repeats the deletions that are due.</summary>
    public void Tick()
    {
        while (_retries.TryPeek(out _, out long due) && due <= loop.Now) { _retries.Dequeue()(); }
    }

    private void Run(string name, Action delete, int electionTimeouts) => loop.Run(new FileJob(name, delete, failure =>
    {
        if (failure is not DiskException { Fault: DiskFault.InUse }) { return; }
        _retries.Enqueue(
            () => Run(name, delete, Math.Min(2 * electionTimeouts, MaxElectionTimeouts)),
            loop.Now + ((long)electionTimeouts * loop.Config.Raft.ElectionTicks));
    }));
}
