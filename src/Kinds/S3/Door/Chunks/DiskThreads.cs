namespace Quorate.S3.Door.Chunks;

/// <summary>Runs blocking jobs on threads that start on demand and end when they are idle. Thread-safe.</summary>
/// <param name="name">The name of the threads.</param>
/// <param name="maxThreads">The maximum number of jobs that run at once.</param>
internal sealed class DiskThreads(string name, int maxThreads)
{
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(20);

    private readonly Queue<Action> _jobs = new();
    private int _threads;
    private int _idle;

    /// <summary>Queues a job, which must not throw.</summary>
    public void Run(Action job)
    {
        lock (_jobs)
        {
            _jobs.Enqueue(job);
            Monitor.Pulse(_jobs);
            if (_jobs.Count <= _idle || _threads == maxThreads) { return; }
            _threads++;
        }

        new Thread(Work) { IsBackground = true, Name = name }.UnsafeStart();
    }

    private void Work()
    {
        while (Take() is { } job) { job(); }
    }

    private Action? Take()
    {
        lock (_jobs)
        {
            _idle++;
            for (bool isWoken = true; isWoken && _jobs.Count == 0;) { isWoken = Monitor.Wait(_jobs, IdleTime); }
            _idle--;
            if (!_jobs.TryDequeue(out Action? job)) { _threads--; }
            return job;
        }
    }
}
