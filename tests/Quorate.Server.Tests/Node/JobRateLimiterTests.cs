using Quorate.Node.Loop;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Node;

public sealed class JobRateLimiterTests
{
    private static readonly TimeSpan Target = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    // Goal: merges give way while requests find the disk slow, and take more again when it is quick.
    [Fact]
    public void The_pace_follows_the_latency_of_requests()
    {
        var tuner = new RateTuner(Target);
        long first = tuner.Next(new(Pressure: 0, Syncs: 10, MeanSync: Target * 2, Bytes: 0, Period));
        long slower = tuner.Next(new(0, 10, Target * 2, 0, Period));
        Assert.True(slower < first, $"{first}, then {slower}");
        for (int i = 0; i < 100; i++) { slower = tuner.Next(new(0, 10, Target * 2, 0, Period)); }
        Assert.Equal(RateTuner.MinRate, slower);
        Assert.True(tuner.Next(new(0, 10, Target / 2, 0, Period)) > slower);
        long fastest = 0;
        for (int i = 0; i < 1000; i++) { fastest = tuner.Next(new(0, 10, Target / 2, fastest / 5, Period * 2)); }
        Assert.Equal(RateTuner.MaxRate, fastest);
    }

    // Every five seconds, a full level 0 gives the merges new work. The disk is fast, so fsyncs never slow them.
    [Theory]
    [InlineData(60)]
    [InlineData(130)]
    [InlineData(400)]
    public void Merges_spread_their_work_and_keep_up(int mebibytesPerSecond)
    {
        var tuner = new RateTuner(Target);
        long demand = (long)mebibytesPerSecond << 20;
        (long backlog, long written, long fastest, int worst) = (0, 0, 0, 0);
        for (int period = 0; period < 6000; period++)
        {
            if (period % 50 == 0) { backlog += 5 * demand; }
            int pressure = (int)(250 * backlog / (5 * demand));
            long rate = tuner.Next(new(pressure, 10, Target / 10, written, Period));
            written = Math.Min(backlog, Math.Min(rate, RateTuner.MaxRate) / 10);
            backlog -= written;
            if (period >= 3000) { (fastest, worst) = (Math.Max(fastest, rate), Math.Max(worst, pressure)); }
        }

        Assert.InRange(fastest, demand, demand * 3 / 2);
        Assert.Equal(250, worst);
    }

    [Fact]
    public void Merges_that_fall_behind_exceed_their_average_at_once()
    {
        var tuner = new RateTuner(Target);
        long usual = 0;
        for (int i = 0; i < 1000; i++) { usual = tuner.Next(new(250, 10, Target / 10, Bytes: 0, Period)); }
        Assert.Equal(64L << 20, usual);
        Assert.Equal(3 * usual, tuner.Next(new(400, 10, Target / 10, Bytes: 0, Period)));
    }

    // Goal: the further merges are behind, the more they get whatever the latency; and all before writers are slowed.
    [Fact]
    public void Merges_that_are_behind_get_more_whatever_the_latency()
    {
        var tuner = new RateTuner(Target);
        long before = 0;
        foreach (int pressure in new[] { 0, 100, 300, 499 })
        {
            long rate = 0;
            for (int i = 0; i < 100; i++) { rate = tuner.Next(new(pressure, 10, Target * 5, 0, Period)); }
            Assert.True(rate > before, $"{rate} at pressure {pressure}, {before} at less");
            before = rate;
        }

        Assert.Equal(RateTuner.Unlimited, tuner.Next(new(500, 10, Target * 5, 0, Period)));
        Assert.Equal(RateTuner.Unlimited, tuner.Next(new(0, Syncs: 0, TimeSpan.Zero, 0, Period)));
    }

    // Goal: a flush does not wait behind merges, however many there are: one thread is always left for it.
    [Fact]
    public void Merges_leave_a_thread_for_other_jobs()
    {
        using var pace = new JobRateLimiter(TimeSpan.Zero, new LatencyCounter(), static () => 0);
        using var release = new ManualResetEventSlim();
        using var flushed = new ManualResetEventSlim();
        using var merged = new CountdownEvent(3);
        var jobs = new JobThreads(
            2,
            (job, failure) =>
            {
                if (failure is null && job.IsCompaction) { merged.Signal(); }
            },
            pace);
        jobs.Start();
        for (int i = 0; i < 3; i++) { jobs.Post(new Job(true, release.Wait)); }
        jobs.Post(new Job(false, flushed.Set));
        Assert.True(flushed.Wait(TimeSpan.FromSeconds(60)), "the flush waits for the merges");
        Assert.Equal(3, merged.CurrentCount);
        release.Set();
        Assert.True(merged.Wait(TimeSpan.FromSeconds(60)), "merges were left over");
        Assert.True(jobs.Stop(TimeSpan.FromSeconds(60)));
    }

    // The rate is at most 48 MiB a second while every period has a slow fsync.
    [Fact]
    public void Parallel_compactions_share_one_rate()
    {
        int waits = 0;
        var syncs = new LatencyCounter();
        syncs.Add(Target * 2, 4096);
        FakeTime time = RunningClock();
        using var pace = new JobRateLimiter(Target, syncs, Pressure) { Clock = time, Wait = Wait };
        TimeSpan begun = time.Now;
        Thread[] merges = [.. Enumerable.Range(0, 7).Select(_ => new Thread(() => pace.Acquire(1024 * 1024)))];
        Array.ForEach(merges, static merge => merge.Start());
        Assert.All(merges, static merge => Assert.True(merge.Join(Eventually.Deadline)));
        Assert.True(time.Now - begun >= TimeSpan.FromSeconds(6.0 / 49));

        int Pressure()
        {
            syncs.Add(Target * 2, 4096);
            return 0;
        }

        // The clock stands still until all compactions but the first wait at the same time.
        bool Wait(object gate, int milliseconds)
        {
            if (++waits < 6) { return Monitor.Wait(gate); }
            Monitor.PulseAll(gate);
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            return false;
        }
    }

    // Merges have no limit until a request waits for an fsync.
    [Fact]
    public void The_ceiling_follows_the_bytes_that_merges_have_written()
    {
        var syncs = new LatencyCounter();
        FakeTime time = RunningClock();
        using var pace = new JobRateLimiter(Target, syncs, static () => 0) { Clock = time };
        for (int i = 0; i < 1000; i++) { pace.Acquire(int.MaxValue); }
        time.Advance(Period);
        syncs.Add(Target / 10, 4096);
        pace.Acquire(1);
        Assert.InRange(pace.Rate, (64L << 20) + 1, RateTuner.Unlimited - 1);
    }

    // Goal: the last merge of a node that stops is not held up.
    [Fact]
    public void Nobody_waits_for_a_pace_that_has_ended()
    {
        var pace = new JobRateLimiter(Target, new LatencyCounter(), static () => 0);
        pace.Dispose();
        pace.Run(() =>
        {
            Assert.Same(pace, JobRateLimiter.Current);
            for (int i = 0; i < 1000; i++) { JobRateLimiter.Current!.Acquire(int.MaxValue); }
        });
        Assert.Null(JobRateLimiter.Current);
    }

    [Fact]
    public void No_limit_is_reported_while_no_compaction_writes()
    {
        var syncs = new LatencyCounter();
        using var pace = new JobRateLimiter(Target, syncs, static () => 0);
        syncs.Add(Target * 2, 4096);
        Assert.Equal(RateTuner.Unlimited, pace.Rate);
    }

    private static FakeTime RunningClock()
    {
        var time = new FakeTime();
        time.Advance(TimeSpan.FromHours(1));
        return time;
    }

    private sealed class Job(bool isMerge, Action run) : NodeJob
    {
        public override string Name => "test";

        public override bool IsCompaction => isMerge;

        public override void Run() => run();
    }
}
