using System.Collections.Concurrent;
using Quorate.Node.Logging;
using Quorate.Node.Loop;
using Quorate.Replication;

namespace Quorate.Node.Health;

/// <summary>
/// Collects the health problems of a node. It reads only in-memory state, so it responds even while the disk is
/// unresponsive.
/// </summary>
internal sealed class NodeHealth(
    NodeCore core, NodeLoops loops, JobWatch jobs, SpaceMonitor space, Supervisor tasks, INodeLog log)
{
    // For each event loop: its iteration (turn) count at the last check, and the seconds since that count changed.
    private readonly (long Turns, int Seconds)[] _progress = new (long, int)[loops.All.Length];
    // The longest time, in seconds, for which any event loop has currently made no progress. The time is measured by
    // counting checks instead of reading a clock, so a suspended process does not look stalled.
    private volatile int _secondsWithoutProgress;
    private volatile string? _stalledJob;

    /// <summary>The health checks that the protocol servers (doors) have added.</summary>
    public ConcurrentQueue<Func<IEnumerable<HealthProblem>>> DoorChecks { get; } = new();

    /// <summary>Returns the current problems. Thread-safe.</summary>
    public List<HealthProblem> Problems()
    {
        var problems = new List<HealthProblem>();
        if (space.IsNearlyFull)
        {
            string shortage = space.LacksInodes ? "has nearly no free inodes" : "is nearly full";
            string exemption = space.HasSpaceForDefault ? ", except in the keyspace default" : "";
            problems.Add(new(HealthProblem.DiskSpace, $"the disk {shortage}, so writes are refused{exemption}")
            {
                IsLatent = !core.HasRefusedForSpace,
            });
        }

        if (core.DiskStalled)
        {
            problems.Add(new(HealthProblem.DiskSync, "the disk is stalled: an fsync of the log has not returned"));
        }

        if (_secondsWithoutProgress >= NodeLoop.StallSeconds)
        {
            problems.Add(new(HealthProblem.BackgroundTasks, "a loop is stalled"));
        }

        if (_stalledJob is { } job)
        {
            problems.Add(new(HealthProblem.BackgroundTasks, $"the background job {job} is stalled"));
        }

        problems.AddRange(tasks.Failures.Where(static task => task.IsFailing).Select(static task => new HealthProblem(
            HealthProblem.BackgroundTasks, $"the background task {task.Name} has failed with {task.LastError}")));
        problems.AddRange(core.OverQuota.Select(static name => new HealthProblem(
            HealthProblem.Quota, $"the keyspace {name} has reached its --quota-bytes, so writes are refused", name)));
        problems.AddRange(DoorChecks.SelectMany(static check => check()));
        return problems;
    }

    /// <summary>
    /// Checks that each event loop and each background job makes progress. An unresponsive disk can block them. Called
    /// once a second.
    /// </summary>
    public void CheckProgress()
    {
        CheckLoops();
        string? job = jobs.Check();
        if (job == _stalledJob) { return; }
        _stalledJob = job;
        loops.System.Post(() => core.HasStalledJob = job is not null);
        if (job is null) { return; }
        log.Write(
            LogSeverity.Error, "job-stalled", new("job", job), new("seconds", JobWatch.StallSeconds),
            new("effect", "other members take over leadership; restart this member if the job does not continue"));
    }

    private void CheckLoops()
    {
        foreach (NodeLoop loop in loops.All)
        {
            (long previousTurns, int seconds) = _progress[loop.Index];
            long turns = loop.Turns;
            _progress[loop.Index] = (turns, seconds = turns == previousTurns ? seconds + 1 : 0);
            if (seconds != NodeLoop.StallSeconds) { continue; }
            log.Write(
                LogSeverity.Error, "loop-stalled", new LogField("seconds", seconds), new LogField("loop", loop.Index));
        }

        _secondsWithoutProgress = _progress.Max(static loop => loop.Seconds);
    }
}
