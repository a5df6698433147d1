using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class JobQueueTests
{
    [Fact]
    public void System_jobs_go_first_and_keyspaces_take_turns()
    {
        var queue = new JobQueue(threads: 2);
        queue.Add(new Job("merge", keyspace: 2, isMerge: true));
        foreach (string name in new[] { "a1", "a2", "a3" }) { queue.Add(new Job(name, keyspace: 2)); }
        queue.Add(new Job("b1", keyspace: 3));
        queue.Add(new Job("b2", keyspace: 3));
        queue.Add(new Job("system merge", keyspace: 1, isMerge: true));
        queue.Add(new Job("system flush", keyspace: 1));
        var order = new List<string>();
        while (queue.Take() is { } job)
        {
            order.Add(job.Name);
            queue.Finish(job);
        }

        Assert.Equal(["system flush", "system merge", "a1", "b1", "a2", "b2", "a3", "merge"], order);
        Assert.Equal((0, 0), (queue.Waiting, queue.Running));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(8)]
    public void Compactions_run_in_parallel_and_leave_threads_to_default_and_to_flushes(int threads)
    {
        var queue = new JobQueue(threads);
        for (int i = 0; i < 20; i++) { queue.Add(new Job("merge", keyspace: 2, isMerge: true)); }
        Assert.Equal(threads - 1, StartAll(queue));
        for (int i = 0; i < 20; i++) { queue.Add(new Job("flush", keyspace: 2)); }
        Assert.Equal(1, StartAll(queue));
        for (int i = 0; i < 20; i++) { queue.Add(new Job("system merge", keyspace: 1, isMerge: true)); }
        Assert.Equal(1, StartAll(queue));
        Assert.Equal(threads + 1, queue.Running);
    }

    [Fact]
    public void Default_compacts_and_flushes_beside_an_endless_compaction_on_two_processors()
    {
        using var release = new ManualResetEventSlim();
        using var running = new CountdownEvent(3);
        var jobs = new JobThreads(2, static (_, _) => { });
        jobs.Start();
        jobs.Post(new Job("merge", keyspace: 2, isMerge: true, Block));
        jobs.Post(new Job("system merge", keyspace: 1, isMerge: true, Block));
        jobs.Post(new Job("system flush", keyspace: 1, isMerge: false, Block));
        bool ranTogether = running.Wait(Eventually.Deadline);
        release.Set();
        Assert.True(jobs.Stop(Eventually.Deadline));
        Assert.True(ranTogether, "a job waited for a compaction");

        void Block()
        {
            running.Signal();
            release.Wait();
        }
    }

    [Fact]
    public void A_job_is_stalled_only_while_it_makes_no_progress()
    {
        using var done = new ManualResetEventSlim();
        List<string?> found = [];
        JobThreads jobs = null!;
        jobs = new JobThreads(1, (_, _) => done.Set());
        jobs.Start();
        jobs.Post(new Job("flush", keyspace: 2, isMerge: false, () =>
        {
            for (int second = 0; second < JobWatch.StallSeconds; second++) { found.Add(jobs.Watch.Check()); }
            JobWatch.RecordProgress();
            for (int second = 0; second <= JobWatch.StallSeconds; second++) { found.Add(jobs.Watch.Check()); }
        }));
        Assert.True(done.Wait(Eventually.Deadline));
        Assert.True(jobs.Stop(Eventually.Deadline));

        string?[] quiet = new string?[JobWatch.StallSeconds - 1];
        Assert.Equal([.. quiet, "flush", null, .. quiet, "flush"], found);
        Assert.Null(jobs.Watch.Check());
    }

    private static int StartAll(JobQueue queue)
    {
        int count = 0;
        while (queue.Take() is not null) { count++; }
        return count;
    }

    private sealed class Job : NodeJob
    {
        private readonly Action? _run;

        public Job(string name, ulong keyspace, bool isMerge = false, Action? run = null)
        {
            (Name, IsCompaction, _run) = (name, isMerge, run);
            (Keyspace, IsSystem) = (new(keyspace), keyspace == 1);
        }

        public override string Name { get; }

        public override bool IsCompaction { get; }

        public override void Run() => _run?.Invoke();
    }
}
