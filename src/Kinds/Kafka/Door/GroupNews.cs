using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Kafka.Machine.Groups;
using Quorate.Node;

namespace Quorate.Kafka.Door;

/// <summary>Tells those on this node who wait for a group that something has happened there.</summary>
internal sealed class GroupNews(INodeClient node, DoorScheduler scheduler) : ShardObserver(node, scheduler)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<Waiter>> _waiters = new(StringComparer.Ordinal);
    private readonly DoorScheduler _scheduler = scheduler;

    /// <summary>Begins to wait for news of a group. To be disposed of.</summary>
    /// <param name="shard">Where it is.</param>
    /// <param name="group">Its name.</param>
    /// <param name="known">What <see cref="GroupQueries.MarkOf"/> has said: what came between that and this call is not told, so look again after it.</param>
    public Waiter Wait(ShardId shard, string group, (uint Number, ulong Changes) known)
    {
        var waiter = new Waiter(this, group, known);
        Watch(shard);
        lock (_gate)
        {
            if (!_waiters.TryGetValue(group, out List<Waiter>? all)) { _waiters[group] = all = []; }
            all.Add(waiter);
        }

        return waiter;
    }

    /// <inheritdoc/>
    protected override void LookForAll()
    {
        string[] groups;
        lock (_gate) { groups = [.. _waiters.Keys]; }
        if (groups.Length == 0) { return; }
        Look(view =>
        {
            foreach (string group in groups)
            {
                (uint, ulong) mark = GroupQueries.MarkOf(view, group);
                lock (_gate)
                {
                    if (_waiters.TryGetValue(group, out List<Waiter>? all)) { all.ForEach(waiter => waiter.Look(mark)); }
                }
            }
        });
    }

    private void End(Waiter waiter)
    {
        lock (_gate)
        {
            if (_waiters.TryGetValue(waiter.Group, out List<Waiter>? all) && all.Remove(waiter) && all.Count == 0) { _waiters.Remove(waiter.Group); }
        }
    }

    /// <summary>Somebody who waits.</summary>
    internal sealed class Waiter(GroupNews news, string group, (uint Number, ulong Changes) known) : IDisposable
    {
        private readonly Signal _arrived = new(news._scheduler);

        /// <summary>For which group.</summary>
        public string Group { get; } = group;

        /// <summary>Ends when there is news.</summary>
        public Task Arrived => _arrived.Task;

        /// <summary>The group is so far.</summary>
        public void Look((uint Number, ulong Changes) mark)
        {
            if (mark != known) { _arrived.Tell(); }
        }

        /// <inheritdoc/>
        public void Dispose() => news.End(this);
    }
}
