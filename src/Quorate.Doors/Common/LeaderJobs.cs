using Quorate.Core;
using Quorate.Node;
using Quorate.Raft;
using Quorate.Replication;
using Quorate.StateMachines;

namespace Quorate.Doors.Common;

/// <summary>Runs the background jobs of the shards that this member leads.</summary>
/// <param name="node">This member.</param>
/// <param name="scheduler">The clock.</param>
/// <param name="task">The name under which the node's supervisor reports failures.</param>
/// <param name="select">Selects the shards that have jobs. It is called whenever the keyspaces have changed.</param>
/// <param name="jobsOf">Creates the jobs of a shard of a keyspace, when this member first leads the shard.</param>
/// <param name="isPerTerm">True to create the jobs again in each term.</param>
/// <param name="isSerial">True to run one job at a time, which limits the load of long scans.</param>
internal sealed class LeaderJobs(
    INodeClient node, DoorScheduler scheduler, string task, Func<KeyspaceList, IEnumerable<ShardId>> select,
    Func<Keyspace, IEnumerable<IShardJob>> jobsOf, bool isPerTerm = false, bool isSerial = false)
{
    /// <summary>The time between two passes of <see cref="RunAsync"/>.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ShardId, (Term Term, Worker[] Workers)> _led = [];
    private KeyspaceList? _list;
    private ShardId[] _selected = [];
    private Task _lastRun = Task.CompletedTask;

    /// <summary>Makes passes until it is canceled, with a longer interval while no shard is selected.</summary>
    public async Task RunAsync(TimeSpan unusedInterval, CancellationToken stop)
    {
        while (true)
        {
            TimeSpan period = _selected.Length == 0 ? unusedInterval : Interval;
            await scheduler.NextPassAsync(period, stop).ConfigureAwait(false);
            StartDue(stop);
        }
    }

    /// <summary>Makes one pass. It waits for no job, so that an unavailable shard delays no other.</summary>
    public void StartDue(CancellationToken stop)
    {
        KeyspaceList list = node.Keyspaces;
        if (_list != list)
        {
            (_list, _selected) = (list, [.. select(list)]);
            foreach (ShardId gone in _led.Keys.Except(_selected).ToArray()) { _led.Remove(gone); }
        }

        foreach (ShardId shard in _selected)
        {
            if (node.StatusOf(shard) is not { Role: Role.Leader } status) { continue; }
            Keyspace map = list.Find(shard) ?? Catalog.DefaultKeyspace;
            if (!_led.TryGetValue(shard, out (Term Term, Worker[] Workers) led)
                || (isPerTerm && led.Term != status.Term))
            {
                _led[shard] = led = (status.Term, [.. jobsOf(map).Select(static job => new Worker(job))]);
            }

            var now = new Moment(map, status.Applied, node.StatusOf(map.Shard)?.Applied, node.LostMembers.Count);
            foreach (Worker worker in led.Workers)
            {
                if (isSerial && !_lastRun.IsCompleted) { return; }
                if (!worker.Running.IsCompleted || worker.IdleAt == now || !worker.Job.IsDue(status)) { continue; }
                _lastRun = worker.Running = StartAsync(worker, shard, now, stop);

                // The shard goes last, because one that is due in every pass would otherwise starve the others.
                if (isSerial && !_lastRun.IsCompleted) { _selected = [.. _selected.Except([shard]), shard]; }
            }
        }
    }

    /// <summary>Does work for a shard. It reports damage and failures, and pauses after a failure.</summary>
    public async Task GuardAsync(ShardId shard, Func<Task> work, CancellationToken stop)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (CorruptFileException damage)
        {
            // A job may read any shard. Each checks whether it owns the file.
            foreach (ShardId each in node.Keyspaces.Shards.Prepend(ShardId.First))
            {
                node.ReportCorruption(each, damage);
            }
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            if (stop.IsCancellationRequested) { return; }
            TimeSpan pause = node.Supervisor.Report(task, failure, $"shard {shard}");
            await scheduler.DelayAsync(pause, stop).ConfigureAwait(false);
        }
    }

    private Task StartAsync(Worker worker, ShardId shard, Moment moment, CancellationToken stop)
    {
        return GuardAsync(shard, WorkAsync, stop);

        async Task WorkAsync()
        {
            // A status can be ahead of the views, and a job must not rest on the strength of an older view.
            bool isVisible = IsVisible(shard, moment.Applied) && IsVisible(moment.Map.Shard, moment.FirstApplied);
            bool isIdle = await worker.Job.RunAsync(moment.Map, shard, stop).ConfigureAwait(false);
            worker.IdleAt = isIdle && isVisible ? moment : null;
        }
    }

    private bool IsVisible(ShardId shard, LogIndex? applied)
    {
        ValueTask<ReadResult> read = node.ReadAsync(shard, ReadLevel.Local); // A local read does not wait.
        using IReadView? view = read.IsCompletedSuccessfully ? read.Result.View : null;
        return view?.AppliedIndex >= applied;
    }

    private readonly record struct Moment(Keyspace Map, LogIndex Applied, LogIndex? FirstApplied, int GivenUp);

    private sealed record Worker(IShardJob Job)
    {
        public Task Running { get; set; } = Task.CompletedTask;

        public Moment? IdleAt { get; set; }
    }
}
