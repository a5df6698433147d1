using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node.Loop;

/*
 * Schedules background jobs (flushes, compactions and snapshot files) on `threads` + 1 threads. Jobs of the system
 * shards (the cluster's metadata and the keyspace `default`) have priority. The jobs of the other keyspaces are served
 * round-robin, on at most `threads` threads. If `threads` is greater than 1, the compactions of those keyspaces use at
 * most `threads` - 1 threads, which leaves one thread for flushes. Not thread-safe.
 */
internal sealed class JobQueue(int threads)
{
    private readonly Lane _systemJobs = new();
    private readonly Lane _systemCompactions = new();
    private readonly Lane _jobs = new();
    private readonly Lane _compactions = new();

    public int Waiting { get; private set; }

    // Invariant: Running is the sum of Running over all four lanes, and _jobs.Running + _compactions.Running is at most
    // `threads`.
    public int Running { get; private set; }

    public void Add(NodeJob job)
    {
        LaneOf(job).Add(job);
        Waiting++;
    }

    // Returns the next job for an idle thread, or null if no job may start now.
    public NodeJob? Take()
    {
        bool hasRoom = _jobs.Running + _compactions.Running < threads;
        NodeJob? job = _systemJobs.Take()
            ?? (_systemCompactions.Running == 0 ? _systemCompactions.Take() : null)
            ?? (hasRoom ? _jobs.Take() : null)
            ?? (hasRoom && _compactions.Running < Math.Max(1, threads - 1) ? _compactions.Take() : null);
        if (job is not null) { (Waiting, Running) = (Waiting - 1, Running + 1); }
        return job;
    }

    public void Finish(NodeJob job)
    {
        Lane lane = LaneOf(job);
        Invariant.Holds(lane.Running > 0, $"a job of {job.Keyspace} has finished, but its lane runs none");
        lane.Running--;
        Running--;
    }

    private Lane LaneOf(NodeJob job) =>
        job.IsSystem
            ? (job.IsCompaction ? _systemCompactions : _systemJobs)
            : (job.IsCompaction ? _compactions : _jobs);

    // A queue for one class of jobs. It serves keyspaces round-robin, and each keyspace's jobs in FIFO order.
    private sealed class Lane
    {
        private readonly Dictionary<ShardId, Queue<NodeJob>> _byKeyspace = [];
        private readonly Queue<Queue<NodeJob>> _rotation = new();

        public int Running { get; set; }

        public void Add(NodeJob job)
        {
            if (!_byKeyspace.TryGetValue(job.Keyspace, out Queue<NodeJob>? jobs))
            {
                _byKeyspace[job.Keyspace] = jobs = new();
                _rotation.Enqueue(jobs);
            }

            jobs.Enqueue(job);
        }

        public NodeJob? Take()
        {
            if (!_rotation.TryDequeue(out Queue<NodeJob>? jobs)) { return null; }
            NodeJob job = jobs.Dequeue();
            if (jobs.Count > 0) { _rotation.Enqueue(jobs); }
            else { _byKeyspace.Remove(job.Keyspace); }
            Running++;
            return job;
        }
    }
}
