using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Group commit for pipelines without common keys. Those that arrive while other commits are running wait briefly,
/// and then share one draft and one commit. Thread-safe.
/// </summary>
/// <remarks>
/// No job fails because of a neighbour. A group makes one attempt, and if that has no effect, each job runs by itself.
/// Only the loss of the coordinator leaves an outcome unknown, so that is a shard which every job of the group uses.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class CommitGroups(RedisKeyspace keyspace)
{
    private const int MaxJobBytes = CrossSlotJob.FreeBytes / 2; // A larger job is worth a commit of its own.

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly HashSet<Group> _running = [];
    private readonly List<Waiter> _waiting = [];
    private long _waitingBytes;
    private ITimer? _timer;
    private TimeSpan _pausedUntil = TimeSpan.MinValue;

    private TimeSpan Now => keyspace.Scheduler.GetElapsedTime(startingTimestamp: 0);

    /// <summary>Runs the jobs of a turn of the <see cref="CrossSlotQueue"/> as one transaction.</summary>
    public async Task<CommitResult> RunAsync(CrossSlotJob[] jobs)
    {
        CommitResult? result = jobs is [var job] && WaiterOf(job) is { } waiter
            ? await JoinAsync(waiter).ConfigureAwait(false)
            : null;
        return result ?? await new CrossSlotRun(keyspace, jobs).RunAsync().ConfigureAwait(false);
    }

    // Returns null for a job that would be likely to delay or abort a group.
    private Waiter? WaiterOf(CrossSlotJob job)
    {
        if (job is not { IsSimple: true, MayShare: true, Guest: null, Draft: { Watched: null, Commands.Count: > 1 } }
            || keyspace.Sharded is not { } sharded || Array.Exists(job.Keys, keyspace.BusyKeys.Has))
        {
            return null;
        }

        (long bytes, var shards) = (0, new List<ShardId>());
        foreach (Arguments words in job.Draft.Commands)
        {
            List<(int Place, KeyPlaces Keys)> keys = CommandKeys.Of(CommandTable.Resolve(words)!, words);
            bytes += words.Length + ((long)keys.Count * PipelinePlan.CommandOverhead);
            if (bytes > MaxJobBytes) { return null; }
            foreach ((int place, _) in keys)
            {
                ShardId shard = sharded.ShardOf(KeySlot.Of(words[place]));
                if (!shards.Contains(shard)) { shards.Add(shard); }
            }
        }

        return shards.Count > 0 ? new(job, shards, bytes) : null;
    }

    // Returns null if the job's group has had no effect.
    private Task<CommitResult?> JoinAsync(Waiter waiter)
    {
        List<Group> groups;
        lock (_gate)
        {
            _waiting.Add(waiter);
            _waitingBytes += waiter.Bytes;
            groups = TakeGroups();
            if (groups.Count == 0)
            {
                TimeSpan wait = TimeSpan.FromMilliseconds(keyspace.Budgets.GroupWaitMilliseconds);
                _timer ??= keyspace.Scheduler.CreateTimer(_ => EndWait(), null, wait, Timeout.InfiniteTimeSpan);
            }
        }

        Start(groups);
        return waiter.Result.Task;
    }

    // The commits that are still running may be stuck at a lock, so no later job waits for them either.
    private void EndWait()
    {
        List<Group> groups;
        lock (_gate)
        {
            _running.Clear();
            groups = TakeGroups(isOverdue: true);
        }

        Start(groups);
    }

    // Returns the groups that begin now. Under the lock.
    private List<Group> TakeGroups(bool isOverdue = false)
    {
        bool isPaused = Now < _pausedUntil;
        bool waits = !isOverdue && !isPaused && _waitingBytes < CrossSlotJob.FreeBytes
            && _running.Sum(static group => group.Waiters.Count) >= keyspace.Budgets.UngroupedJobs;
        List<Group> groups = [];
        if (waits) { return groups; }
        while (_waiting is [var first, ..])
        {
            ShardId common = first.Shards.MaxBy(shard => _waiting.Count(waiter => waiter.Shards.Contains(shard)));
            Predicate<Waiter> joins = waiter => isPaused ? waiter == first : waiter.Shards.Contains(common);
            groups.Add(new(_waiting.FindAll(joins), common));
            _waiting.RemoveAll(joins);
        }

        _running.UnionWith(groups);
        _timer?.Dispose();
        (_waitingBytes, _timer) = (0, null);
        return groups;
    }

    private void Start(List<Group> groups)
    {
        foreach (Group group in groups) { _ = RunGroupAsync(group); }
    }

    private async Task RunGroupAsync(Group group)
    {
        try
        {
            TimeSpan began = Now;
            CrossSlotJob[] jobs = [.. group.Waiters.Select(static waiter => waiter.Job)];
            var run = new CrossSlotRun(keyspace, jobs) { GroupCoordinator = jobs is [_] ? null : group.Coordinator };
            CommitResult result = await run.RunAsync().ConfigureAwait(false);
            End(group, wasted: result.Status == TransactionStatus.Done ? null : Now - began);
            await AnswerAsync(group.Waiters, result).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            foreach (Waiter waiter in group.Waiters) { waiter.Result.TrySetException(failure); }
        }
    }

    // After a failure, jobs run alone for a while. That bounds the share of time that conflicts waste, and keeps the
    // jobs of an unavailable shard from delaying others again and again.
    private void End(Group group, TimeSpan? wasted)
    {
        List<Group> groups;
        lock (_gate)
        {
            TimeSpan? pause = wasted * keyspace.Budgets.GroupPauseFactor;
            TimeSpan? until = Now + (pause > MaxPause ? MaxPause : pause);
            if (until > _pausedUntil) { _pausedUntil = until.Value; }
            _running.Remove(group);
            groups = TakeGroups();
        }

        // Not at once: the answers come first, and groups that end without a wait would nest without a bound.
        if (groups.Count > 0) { keyspace.Scheduler.Begin(() => Start(groups)); }
    }

    private static async Task AnswerAsync(List<Waiter> group, CommitResult result)
    {
        if (group is [var only])
        {
            only.Result.SetResult(result);
            return;
        }

        bool isFinal = result.Status is TransactionStatus.Done or TransactionStatus.Unknown;
        Task settling = group[0].Job.Settled;
        var settled = new List<TaskCompletionSource>();
        foreach (Waiter waiter in isFinal ? group : [])
        {
            settled.Add(new()); // In the simulator, a task may have only one awaiter.
            waiter.Job.Settled = settled[^1].Task;
            waiter.Result.SetResult(result);
        }

        // Jobs that run again would otherwise meet the locks of their own group.
        await settling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (TaskCompletionSource source in settled) { source.SetResult(); }
        foreach (Waiter waiter in isFinal ? [] : group) { waiter.Result.SetResult(null); }
    }

    private sealed record Group(List<Waiter> Waiters, ShardId Coordinator);

    private sealed class Waiter(CrossSlotJob job, List<ShardId> shards, long bytes)
    {
        public CrossSlotJob Job => job;

        public List<ShardId> Shards => shards;

        public long Bytes => bytes;

        public TaskCompletionSource<CommitResult?> Result { get; } = new();
    }
}
