using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Common;

/// <summary>
/// Too many passwords wait, so this one was not checked. A door that has no error for this closes the connection, as
/// after any cancellation. It must not report a wrong password, because clients do not retry that.
/// </summary>
internal sealed class PasswordsBusyException() : OperationCanceledException("too many password checks are waiting");

/// <summary>
/// Shares the processors among slow password hashes. Thread-safe. Turns rotate on four levels: among root, the default
/// keyspace and the other keyspaces together; then among keyspaces, among names, and among passwords.
/// </summary>
/// <remarks>The order depends only on what clients have sent, so it does not reveal which users exist.</remarks>
/// <param name="processors">The number of hashes that run at once.</param>
/// <param name="maxWaiting">The number of hashes that may wait.</param>
internal sealed class PasswordQueue(int processors, int maxWaiting)
{
    private const int LevelsToName = 3;

    private readonly Lock _gate = new();
    private readonly Lane _all = new();
    private int _running;

    /// <summary>Waits for the login's turn, and runs the work on a thread of its own.</summary>
    /// <exception cref="PasswordsBusyException">The queue was full, and this login had the largest share.</exception>
    public async Task<T> RunAsync<T>(LoginAttempt login, Func<T> work, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        var waiter = new Waiter(login);
        lock (_gate)
        {
            _all.Add(waiter, level: 0);
            Dispatch();
            if (_all.Waiters.Count > maxWaiting) { Take(NewestOfLargestShare()).SetResult(false); }
        }

        using (stop.Register(() => Cancel(waiter, stop)))
        {
            if (!await waiter.Task.ConfigureAwait(false)) { throw new PasswordsBusyException(); }
        }

        try
        {
            // The thread pool starts with one thread per processor, and all other requests need those.
            return await Task.Factory.StartNew(work, stop, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (TaskSchedulerException)
        {
            return await Task.Run(work, stop).ConfigureAwait(false); // The system allows no more threads.
        }
        finally
        {
            lock (_gate)
            {
                _running--;
                Dispatch();
            }
        }
    }

    private void Cancel(Waiter waiter, CancellationToken stop)
    {
        lock (_gate)
        {
            if (!waiter.Task.IsCompleted) { Take(waiter).SetCanceled(stop); }
        }
    }

    // The caller holds the lock, here and below.
    private void Dispatch()
    {
        if (_running == processors || _all.Waiters.Count == 0) { return; }
        Lane lane = _all;
        while (lane.Lanes.Count > 0)
        {
            (string key, Lane first) = lane.Lanes.GetAt(0);
            lane.Lanes.RemoveAt(0);
            lane.Lanes.Add(key, first);
            lane = first;
        }

        _running++;
        Take(lane.Waiters[0]).SetResult(true);
    }

    // A refusal costs no hash. If it depended on the password, it would be a cheap test for that of a waiting login.
    private Waiter NewestOfLargestShare()
    {
        Lane lane = _all;
        for (int level = 0; level < LevelsToName; level++)
        {
            lane = lane.Lanes.Values.Reverse().MaxBy(static one => one.Waiters.Count)!;
        }

        return lane.Waiters[^1];
    }

    private Waiter Take(Waiter waiter)
    {
        _all.Remove(waiter, level: 0);
        return waiter;
    }

    // Its result is false if it is refused.
    private sealed class Waiter(LoginAttempt login)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public string[] Path { get; } =
        [
            login.Name == KvUser.Root ? "operator" : login.Keyspace == KeyspaceRules.DefaultName ? "default" : "others",
            login.Keyspace, login.Name, login.Password,
        ];
    }

    // The waiters whose paths start alike, in order of arrival, and the lanes of the next level, in order of turns.
    private sealed class Lane
    {
        public List<Waiter> Waiters { get; } = [];

        public OrderedDictionary<string, Lane> Lanes { get; } = [];

        public void Add(Waiter waiter, int level)
        {
            Waiters.Add(waiter);
            if (level == waiter.Path.Length) { return; }
            if (!Lanes.TryGetValue(waiter.Path[level], out Lane? next)) { Lanes[waiter.Path[level]] = next = new(); }
            next.Add(waiter, level + 1);
        }

        public void Remove(Waiter waiter, int level)
        {
            Waiters.Remove(waiter);
            if (level == waiter.Path.Length) { return; }
            Lane next = Lanes[waiter.Path[level]];
            next.Remove(waiter, level + 1);
            if (next.Waiters.Count == 0) { Lanes.Remove(waiter.Path[level]); }
        }
    }
}
