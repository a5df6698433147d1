using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// Counts the changes after which a cluster client would list wrong keys if it asked its old masters: this member has
/// passed a shard to a new master, or is no master any more. Thread-safe.
/// </summary>
internal sealed class MasterChanges(RedisKeyspace keyspace)
{
    private readonly Lock _gate = new();
    private (SlotRange Slots, NodeId Leader)[] _known = [];
    private volatile bool _hasClients;
    private int _count;

    /// <summary>Follows the leaders between requests, because a master may leave and return.</summary>
    public void Tick()
    {
        if (_hasClients) { Count(); }
    }

    /// <summary>Looks at the leaders, and returns the number of changes so far.</summary>
    public int Count()
    {
        _hasClients = true;
        bool exists = keyspace.TryFind(out ShardId first, out _);
        lock (_gate)
        {
            if (!exists) { return _count; }
            (NodeId self, Keyspace? sharded) = (keyspace.Node.Node, keyspace.Sharded);
            List<(SlotRange Slots, NodeId Before, NodeId Now)> shards = [];
            int index = 0;
            foreach (KeyspaceGroup group in sharded?.Groups ?? [new(first, SlotRange.Part(0, 1))])
            {
                while (index < _known.Length && !_known[index].Slots.Contains(group.Slots.First)) { index++; }
                NodeId before = index < _known.Length ? _known[index].Leader : NodeId.None;

                // The leader is unknown for a shard on other members, and unchanged during an election.
                NodeId? leader = keyspace.Node.StatusOf(group.Shard)?.LeaderNode;
                shards.Add((group.Slots, before, leader == NodeId.None ? before : leader ?? NodeId.None));
            }

            HashSet<NodeId> masters = [.. _known.Select(static one => one.Leader).Except([NodeId.None])];
            bool isMaster = shards.Exists(one => one.Now == self);
            bool hasChanged = shards.Exists(one => one.Before == self && !(isMaster && masters.Contains(one.Now)));
            _known = [.. shards.Select(static one => (one.Slots, one.Now))];
            return hasChanged && sharded is not null ? ++_count : _count;
        }
    }
}
