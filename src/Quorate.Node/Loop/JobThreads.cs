using Quorate.Replication;

namespace Quorate.Node.Loop;

// The threads for background jobs: flushes, compactions and snapshot files. NodeCore bounds the number of jobs,
// JobQueue orders the jobs, and JobRateLimiter limits the write rate of compactions. There are `count` threads, plus
// one extra thread, so that a thread is available for the system shards (the cluster's metadata and the keyspace
// `default`).
internal sealed class JobThreads
{
    private readonly object _gate = new();
    private readonly JobQueue _queue;
    private readonly Action<NodeJob, Exception?> _onJobDone;
    private readonly Thread[] _threads;
    private readonly JobRateLimiter? _limiter;
    private bool _isStopping;

    public JobThreads(int count, Action<NodeJob, Exception?> onJobDone, JobRateLimiter? limiter = null)
    {
        _limiter = limiter;
        _onJobDone = onJobDone;
        _queue = new(count);
        _threads = new Thread[count + 1];
        for (int i = 0; i < _threads.Length; i++)
        {
            _threads[i] = new Thread(Run) { IsBackground = true, Name = $"quorate-job-{i}" };
        }
    }

    public JobWatch Watch { get; } = new();

    public (int Waiting, int Running) Counts
    {
        get { lock (_gate) { return (_isStopping ? 0 : _queue.Waiting, _queue.Running); } }
    }

    public void Start() => Array.ForEach(_threads, static thread => thread.Start());

    public void Post(NodeJob job)
    {
        lock (_gate)
        {
            _queue.Add(job);
            Monitor.Pulse(_gate);
        }
    }

    // Drops the queued jobs and waits for the running jobs. Returns false if a job is still running after the timeout.
    public bool Stop(TimeSpan timeout)
    {
        long deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        return Array.TrueForAll(_threads, thread => thread.Join((int)Math.Max(1, deadline - Environment.TickCount64)));
    }

    private void Run()
    {
        while (Take() is { } job)
        {
            Exception? failure = null;
            Watch.Begin(job.Name);
            try
            {
                if (job.IsCompaction && _limiter is not null) { _limiter.Run(job.Run); }
                else { job.Run(); }
            }
            catch (Exception e) { failure = e; } // NodeCore decides how to handle the failure.
            Watch.End();
            lock (_gate)
            {
                _queue.Finish(job);
                if (_queue.Waiting > 0) { Monitor.Pulse(_gate); }
            }

            _onJobDone(job, failure);
        }
    }

    private NodeJob? Take()
    {
        lock (_gate)
        {
            while (!_isStopping)
            {
                if (_queue.Take() is { } job) { return job; }
                Monitor.Wait(_gate);
            }

            return null;
        }
    }
}
