using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Lets the jobs of this member that name the same keys take turns, in the order of their arrival. The jobs that have
/// waited then share one transaction, so a busy key costs one commit for many commands. Thread-safe.
/// </summary>
/// <remarks>
/// A job that uses all shards takes turns with every other. The queue only avoids conflicts: a job that bypasses it is
/// still serializable.
/// </remarks>
/// <param name="keyspace">The keyspace.</param>
internal sealed class CrossSlotQueue(RedisKeyspace keyspace)
{
    private const int MaxKeys = 2000; // A job with more does not queue.
    private const int FullTurn = 64; // So many waiting jobs are worth a commit.
    private const int SkippedLingers = 8;

    private static readonly TimeSpan MaxLinger = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Turn> _taken = [];
    private readonly HashSet<ulong> _wanted = []; // By waiting jobs, which no later job may overtake.
    private List<Waiter> _waiting = [];
    private int _turns;
    private int _turnsForAll; // Those that use all shards.
    private bool _isAllWanted;
    private int _lingersToSkip;

    /// <summary>Runs a job, or the jobs of a <see cref="GuestTurn"/> in one transaction.</summary>
    public Task<CommitResult> RunAsync(params CrossSlotJob[] jobs)
    {
        CrossSlotJob job = jobs[0];
        ulong[] keys = jobs.Length == 1 ? job.Keys : [.. jobs.SelectMany(static one => one.Keys).Distinct()];
        if (keys.Length > MaxKeys || (keys.Length == 0 && !(job.MayWrite && job.UsesAllShards)))
        {
            return new CrossSlotRun(keyspace, jobs).RunAsync();
        }

        var waiter = new Waiter(jobs, keys, NewSource<CommitResult>()) { Since = keyspace.Scheduler.GetTimestamp() };
        var turns = new List<Turn>(1);
        Turn? awaited;
        lock (_gate)
        {
            awaited = NoteArrival(waiter);
            Place(waiter, turns);
        }

        if (awaited is not null) { End(awaited); }
        Start(turns);
        return waiter.Result.Task;
    }

    private TaskCompletionSource<T> NewSource<T>() => new(
        keyspace.Scheduler.HasThreads ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None);

    // Adds a job to the last of the new turns, gives it a turn of its own, or lets it wait. Under the lock.
    private void Place(Waiter waiter, List<Turn> turns)
    {
        int commands = waiter.Jobs.Sum(static job => job.Draft.Commands.Count);
        Turn? turn = turns is [.., { IsShared: true } last] && waiter.Job.MayShare
            && last.Commands + commands <= keyspace.Budgets.SharedCommands ? last : null;
        bool isBlocked = waiter.Job.UsesAllShards
            ? _waiting.Count > 0 || _turns > (turn is null ? 0 : 1)
            : _isAllWanted || _turnsForAll > (turn is { UsesAllShards: true } ? 1 : 0) || Array.Exists(
                waiter.Keys,
                key => _wanted.Contains(key) || (_taken.TryGetValue(key, out Turn? owner) && owner != turn));

        // While a shard is unavailable, each turn takes seconds to fail.
        if (isBlocked && keyspace.Scheduler.GetElapsedTime(waiter.Since) < LockWait.Limit)
        {
            _waiting.Add(waiter);
            _wanted.UnionWith(waiter.Keys);
            _isAllWanted |= waiter.Job.UsesAllShards;
            return;
        }

        // A job that bypasses the queue may wait long for a lock, and must not hold up those with free keys.
        if (turn is null || turn.Bypasses != isBlocked)
        {
            turns.Add(turn = new(waiter.Job.MayShare) { Bypasses = isBlocked });
            _turns++;
        }

        if (waiter.Job.UsesAllShards && !turn.UsesAllShards)
        {
            turn.UsesAllShards = true;
            _turnsForAll++;
        }

        turn.Waiters.Add(waiter);
        turn.Commands += commands;
        foreach (ulong key in waiter.Keys) { _taken.TryAdd(key, turn); }
    }

    private void Start(List<Turn> turns)
    {
        foreach (Turn turn in turns) { _ = RunTurnAsync(turn); }
    }

    private async Task RunTurnAsync(Turn turn)
    {
        long began = keyspace.Scheduler.GetTimestamp();
        try
        {
            // Jobs that reach a limit together run in smaller groups.
            for (int done = 0, count = turn.Waiters.Count; done < turn.Waiters.Count;)
            {
                count = Math.Min(count, turn.Waiters.Count - done);
                if (await TryRunAsync(turn.Waiters.GetRange(done, count), turn).ConfigureAwait(false))
                {
                    done += count++;
                }
                else { count /= 2; }
            }
        }
        catch (Exception failure)
        {
            foreach (Waiter waiter in turn.Waiters) { waiter.Result.TrySetException(failure); }
        }
        finally
        {
            // Not at once: turns that end without a wait would nest without a bound.
            TimeSpan taken = keyspace.Scheduler.GetElapsedTime(began);
            if (!TryLinger(turn, turn.IsForwarded ? taken / 4 : taken)) { keyspace.Scheduler.Begin(() => End(turn)); }
        }
    }

    // Returns false if several jobs have reached a limit together. Nothing has happened then.
    private async Task<bool> TryRunAsync(List<Waiter> waiters, Turn turn)
    {
        CrossSlotJob[] jobs = [.. waiters.SelectMany(static waiter => waiter.Jobs)];
        CommitResult? result = await keyspace.Forwarder.TryRunAsync(jobs).ConfigureAwait(false);
        turn.IsForwarded = result is not null;
        result ??= await keyspace.CommitGroups.RunAsync(jobs).ConfigureAwait(false);
        lock (_gate) { turn.IsAnswered = true; }
        if (result.Status == TransactionStatus.Done || result.IsAtLimit) { NoteProgress(turn); }
        Task settling = jobs[0].Settled;
        bool isFinal = waiters.Count == 1 || !result.IsAtLimit;
        var settled = new List<TaskCompletionSource<bool>>();
        foreach (Waiter waiter in isFinal ? waiters : [])
        {
            settled.Add(NewSource<bool>()); // In the simulator, a task may have only one awaiter.
            waiter.Job.Settled = settled[^1].Task;
            waiter.Result.SetResult(result);
        }

        await settling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (TaskCompletionSource<bool> source in settled) { source.SetResult(true); }
        return isFinal;
    }

    // A job bypasses the queue only if the turn before it is stuck, not if the queue is long.
    private void NoteProgress(Turn turn)
    {
        long now = keyspace.Scheduler.GetTimestamp();
        Predicate<ulong> isOfTurn = key => _taken.GetValueOrDefault(key) == turn;
        lock (_gate)
        {
            foreach (Waiter waiter in _waiting)
            {
                if (Array.Exists(waiter.Keys, isOfTurn)) { waiter.Since = now; }
            }
        }
    }

    // The clients of a busy key send their next commands right after their replies. If the next turn began without
    // them, they would form two groups that alternate, each with its own commit.
    private bool TryLinger(Turn turn, TimeSpan time)
    {
        lock (_gate)
        {
            if (!turn.IsShared || (turn.Waiters.Count == 1 && !turn.HasFollowers) || _waiting.Count >= FullTurn
                || turn.Returned >= turn.Waiters.Count || time == TimeSpan.Zero)
            {
                return false;
            }

            if (_lingersToSkip > 0)
            {
                _lingersToSkip--;
                return false;
            }

            time = new(Math.Clamp(time.Ticks, TimeSpan.TicksPerMillisecond, MaxLinger.Ticks));
            turn.Linger = keyspace.Scheduler.CreateTimer(_ => End(turn), null, time, Timeout.InfiniteTimeSpan);
            return true;
        }
    }

    // Returns the turn that has lingered for this job, if any. Under the lock.
    private Turn? NoteArrival(Waiter waiter)
    {
        foreach (ulong key in waiter.Keys)
        {
            if (!_taken.TryGetValue(key, out Turn? turn)) { continue; }
            turn.HasFollowers = true;
            return turn.IsAnswered && ++turn.Returned == turn.Waiters.Count && turn.Linger is not null ? turn : null;
        }

        return null;
    }

    private void End(Turn turn)
    {
        var turns = new List<Turn>();
        lock (_gate)
        {
            if (turn.HasEnded) { return; }
            turn.HasEnded = true;
            turn.Linger?.Dispose();
            if (turn is { Linger: not null, Returned: 0 }) { _lingersToSkip = SkippedLingers; }
            foreach (ulong key in turn.Waiters.SelectMany(static waiter => waiter.Keys))
            {
                if (_taken.GetValueOrDefault(key) == turn) { _taken.Remove(key); }
            }

            _turns--;
            if (turn.UsesAllShards) { _turnsForAll--; }
            (List<Waiter> waiting, _waiting, _isAllWanted) = (_waiting, [], false);
            _wanted.Clear();
            foreach (Waiter waiter in waiting) { Place(waiter, turns); }
        }

        Start(turns);
    }

    private sealed record Waiter(CrossSlotJob[] Jobs, ulong[] Keys, TaskCompletionSource<CommitResult> Result)
    {
        public CrossSlotJob Job => Jobs[0];

        public long Since { get; set; }
    }

    private sealed class Turn(bool isShared)
    {
        public bool IsShared => isShared;

        public bool Bypasses { get; init; }

        public List<Waiter> Waiters { get; } = [];

        public int Commands { get; set; }

        public bool UsesAllShards { get; set; }

        public bool IsForwarded { get; set; }

        public bool IsAnswered { get; set; }

        public bool HasEnded { get; set; }

        public bool HasFollowers { get; set; }

        // The jobs that have come for its keys since it was answered.
        public int Returned { get; set; }

        public ITimer? Linger { get; set; }
    }
}
