using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node.Health;
using Quorate.Node.Logging;
using Quorate.Raft;
using Xunit;

namespace Quorate.Server.Tests.Routing;

public sealed class LeaderJobsTests
{
    private static readonly ShardId First = ScriptedNode.First;
    private static readonly ShardId Second = ScriptedNode.Second;

    private readonly FakeTime _time = new();
    private readonly List<ShardId> _runs = [];
    private int _created;

    [Fact]
    public void Only_the_leader_runs_a_job_and_a_slow_shard_delays_no_other()
    {
        var node = new ScriptedNode();
        node.Hold(First, Role.Leader);
        node.Hold(Second);
        LeaderJobs jobs = JobsOf(
            node, static shard => shard == First ? new TaskCompletionSource<bool>().Task : Task.FromResult(false));
        jobs.StartDue(default);
        node.Hold(Second, Role.Leader);
        jobs.StartDue(default);
        jobs.StartDue(default);
        Assert.Equal([First, Second, Second], _runs);
    }

    [Fact]
    public void An_idle_job_rests_until_its_shard_changes_and_its_view_has_caught_up()
    {
        var node = new ScriptedNode();
        node.Hold(First, Role.Leader);
        LeaderJobs jobs = JobsOf(node, static _ => Task.FromResult(true));
        jobs.StartDue(default);
        jobs.StartDue(default);
        Assert.Single(_runs);

        node.Hold(First, Role.Leader, applied: 1); // The views stay at 0.
        jobs.StartDue(default);
        jobs.StartDue(default);
        Assert.Equal(3, _runs.Count);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void A_new_term_gets_new_jobs_only_on_request(bool isPerTerm, int created)
    {
        var node = new ScriptedNode();
        LeaderJobs jobs = JobsOf(node, static _ => Task.FromResult(false), isPerTerm);
        foreach (ulong term in new ulong[] { 1, 1, 2 })
        {
            node.Hold(First, Role.Leader, term);
            jobs.StartDue(default);
        }

        Assert.Equal(created, _created);
    }

    [Fact]
    public void Damage_is_reported_to_the_node_and_a_failed_job_pauses()
    {
        using var supervisor = new Supervisor(NoLog.Instance, _time);
        var node = new ScriptedNode { Supervisor = supervisor };
        node.Hold(First, Role.Leader);
        Queue<Exception> failures = new([new CorruptFileException("file", 0, "test"), new InvalidOperationException()]);
        LeaderJobs jobs = JobsOf(node, _ => throw failures.Dequeue());
        jobs.StartDue(default);
        Assert.Equal([ShardId.First, First, Second], node.Damages);
        Assert.Empty(supervisor.Failures);

        jobs.StartDue(default);
        jobs.StartDue(default);
        Assert.Equal(("test", 2, 1), (Assert.Single(supervisor.Failures).Name, _runs.Count, _time.Timers));
    }

    [Fact]
    public void Serial_jobs_take_turns()
    {
        var node = new ScriptedNode();
        node.Hold(First, Role.Leader);
        node.Hold(Second, Role.Leader);
        var first = new TaskCompletionSource<bool>();
        LeaderJobs jobs = JobsOf(node, shard => shard == First ? first.Task : Task.FromResult(true), isSerial: true);
        jobs.StartDue(default);
        jobs.StartDue(default);
        Assert.Equal([First], _runs);

        first.SetResult(true);
        Eventually.True(() =>
        {
            jobs.StartDue(default);
            return _runs.Count > 1;
        });
        Assert.Equal([First, Second], _runs);
    }

    [Fact]
    public void A_serial_job_that_is_always_due_starves_no_other()
    {
        var node = new ScriptedNode();
        node.Hold(First, Role.Leader);
        node.Hold(Second, Role.Leader);
        var run = new TaskCompletionSource<bool>();
        LeaderJobs jobs = JobsOf(node, _ => (run = new()).Task, isSerial: true);
        Eventually.True(() =>
        {
            run.TrySetResult(false);
            jobs.StartDue(default);
            return _runs.Count == 4;
        });
        Assert.Equal([First, Second, First, Second], _runs);
    }

    [Fact]
    public void The_jobs_of_a_shard_are_kept_until_it_is_deleted()
    {
        var node = new ScriptedNode();
        KeyspaceList all = node.Keyspaces;
        LeaderJobs jobs = JobsOf(node, static _ => Task.FromResult(false));
        foreach (Role role in (Role[])[Role.Leader, Role.Follower, Role.Leader])
        {
            node.Hold(First, role);
            jobs.StartDue(default);
        }

        Assert.Equal((1, 2), (_created, _runs.Count));
        node.Keyspaces = all.Without(all.Find(First)!);
        jobs.StartDue(default);
        node.Keyspaces = all;
        jobs.StartDue(default);
        Assert.Equal((2, 3), (_created, _runs.Count));
    }

    private LeaderJobs JobsOf(
        ScriptedNode node, Func<ShardId, Task<bool>> run, bool isPerTerm = false, bool isSerial = false) => new(
        node, new Scheduler(_time), "test", static list => list.Shards,
        _ =>
        {
            _created++;
            return [new Job(_runs, run)];
        },
        isPerTerm, isSerial);

    private sealed class Job(List<ShardId> runs, Func<ShardId, Task<bool>> run) : IShardJob
    {
        public Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop)
        {
            runs.Add(shard);
            return run(shard);
        }
    }

    private sealed class Scheduler(FakeTime time) : DoorScheduler
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime, period);
    }
}
