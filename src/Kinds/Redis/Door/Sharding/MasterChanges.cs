using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>
/// Counts how often this member has passed a shard to another master. A cluster client would then miss the shard's keys
/// if it does not know that master, or has already asked it. Thread-safe.
/// </summary>
internal sealed class MasterChanges(RedisKeyspace keyspace)
{
    private const int MaxHosts = 4096;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, KeyListing> _hosts = new(StringComparer.Ordinal);
    private readonly Queue<string> _oldestHosts = new();
    private (SlotRange Slots, NodeId Leader)[] _known = [];
    private volatile bool _hasClients;
    private int _count;

    /// <summary>Returns the state of a new connection from an address of the form HOST:PORT.</summary>
    public KeyListing Connect(string address)
    {
        string name = address[..(address.LastIndexOf(':') + 1)];
        var host = new KeyListing(this, host: null);
        lock (_gate)
        {
            if (_hosts.TryAdd(name, host)) { _oldestHosts.Enqueue(name); }
            if (_hosts.Count > MaxHosts) { _hosts.Remove(_oldestHosts.Dequeue()); }
            return new(this, _hosts[name]);
        }
    }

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

            bool hasChanged = shards.Exists(one => one.Before == self && one.Now != self);
            _known = [.. shards.Select(static one => (one.Slots, one.Now))];
            return hasChanged && sharded is not null ? ++_count : _count;
        }
    }
}
