using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Common;

/// <summary>Wakes requests that wait for a change in the applied state of this member. Thread-safe.</summary>
/// <typeparam name="TKey">Names what a request waits for, such as a partition.</typeparam>
/// <typeparam name="TMark">Describes the state of a key, such as the end offset of a partition.</typeparam>
/// <param name="node">The node.</param>
/// <param name="scheduler">Runs the checks and the requests that they wake.</param>
/// <param name="markOf">Reads the current mark of a key.</param>
/// <param name="isNews">Returns true if the current mark (first) ends a wait that began at a mark (second).</param>
internal class Waiters<TKey, TMark>(
    INodeClient node, DoorScheduler scheduler, Func<IReadView, TKey, TMark> markOf, Func<TMark, TMark, bool> isNews)
    : ShardObserver(node, scheduler)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, List<(Waiter Waiter, TMark Known)>> _waiters = [];
    private readonly DoorScheduler _scheduler = scheduler;

    /// <summary>
    /// Begins to wait for news of any of the keys. A change between the caller's read and this call may go unnoticed,
    /// so the caller then reads again or calls <see cref="Check"/>. The caller disposes of the result.
    /// </summary>
    public Waiter Wait(ShardId shard, IReadOnlyList<(TKey Key, TMark Known)> places)
    {
        var waiter = new Waiter(this, places);
        Watch(shard);
        lock (_gate)
        {
            foreach ((TKey key, TMark known) in places)
            {
                if (!_waiters.TryGetValue(key, out List<(Waiter, TMark)>? all)) { _waiters[key] = all = []; }
                all.Add((waiter, known));
            }
        }

        return waiter;
    }

    /// <summary>Reads the marks of these keys now, and wakes the requests for which they are news.</summary>
    public void Check(TKey[] keys)
    {
        if (keys.Length == 0) { return; }
        Look(view =>
        {
            foreach (TKey key in keys)
            {
                TMark mark = markOf(view, key);
                lock (_gate)
                {
                    if (!_waiters.TryGetValue(key, out List<(Waiter, TMark)>? all)) { continue; }
                    foreach ((Waiter waiter, TMark known) in all)
                    {
                        if (isNews(mark, known)) { waiter.Wake(); }
                    }
                }
            }
        });
    }

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        TKey[] keys;
        lock (_gate) { keys = [.. _waiters.Keys]; }
        Check(keys);
    }

    private void End(Waiter waiter, IReadOnlyList<(TKey Key, TMark Known)> places)
    {
        lock (_gate)
        {
            foreach ((TKey key, TMark known) in places)
            {
                if (!_waiters.TryGetValue(key, out List<(Waiter, TMark)>? all)) { continue; }
                if (all.Remove((waiter, known)) && all.Count == 0) { _waiters.Remove(key); }
            }
        }
    }

    /// <summary>The wait of one request.</summary>
    internal sealed class Waiter(Waiters<TKey, TMark> owner, IReadOnlyList<(TKey Key, TMark Known)> places)
        : IDisposable
    {
        private readonly Signal _arrived = new(owner._scheduler);

        /// <summary>Completes when there is news.</summary>
        public Task Arrived => _arrived.Task;

        /// <summary>Completes <see cref="Arrived"/>.</summary>
        public void Wake() => _arrived.Tell();

        /// <inheritdoc/>
        public void Dispose() => owner.End(this, places);
    }
}
