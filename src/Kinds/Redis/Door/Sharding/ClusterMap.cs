using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>A node as cluster clients see it.</summary>
/// <param name="Id">40 digits, as Redis' nodes have: 16 of them are the member's id.</param>
/// <param name="Host">Where it serves the keyspace.</param>
/// <param name="Port">As above.</param>
internal sealed record ClusterNode(string Id, string Host, int Port)
{
    /// <summary>The id of a member.</summary>
    public static string IdOf(NodeId node) => node.Value.ToString("x16", System.Globalization.CultureInfo.InvariantCulture).PadRight(40, '0');
}

/// <summary>
/// Who serves a keyspace to cluster clients: the leader of a group is the master of its slots. Who leads none is shown as a replica of the first master; but any node answers any
/// command.
/// </summary>
/// <param name="Nodes">Those that have told where they serve, masters first.</param>
/// <param name="Ranges">Who has which slots, in their order.</param>
/// <param name="Me">The node that was asked.</param>
/// <param name="Epoch">Grows with each leader.</param>
/// <param name="Offset">How much of the log this node has applied.</param>
internal sealed record ClusterMap(ImmutableArray<ClusterNode> Nodes, ImmutableArray<(SlotRange Slots, ClusterNode Master)> Ranges, string Me, ulong Epoch, ulong Offset)
{
    /// <summary>Nodes that have slots.</summary>
    public IEnumerable<ClusterNode> Masters => Nodes.Where(IsMaster);

    /// <summary>Nodes that have none.</summary>
    public IEnumerable<ClusterNode> Replicas => Nodes.Where(node => !IsMaster(node));

    /// <summary>Reads it from what this node knows; null: it has no replica yet.</summary>
    public static async ValueTask<ClusterMap?> ReadAsync(RedisKeyspace keyspace)
    {
        ClusterMap? map = await ReadPublishedAsync(keyspace).ConfigureAwait(false);
        return map is { Nodes.IsEmpty: true } && await keyspace.TryPublishAddressAsync().ConfigureAwait(false)
            ? await ReadPublishedAsync(keyspace).ConfigureAwait(false)
            : map;
    }

    private static async ValueTask<ClusterMap?> ReadPublishedAsync(RedisKeyspace keyspace)
    {
        if (!keyspace.TryFind(out ShardId shard, out _) || keyspace.Node.StatusOf(shard) is not { } status) { return null; }
        ReadResult read = await keyspace.Node.ReadAsync(shard, ReadLevel.Local).ConfigureAwait(false);
        if (read.View is not { } view) { return null; }
        using (view)
        {
            ImmutableArray<KeyspaceGroup> groups = keyspace.Sharded?.Groups ?? [new(shard, SlotRange.Part(0, 1))];
            ShardStatus?[] statuses = [.. groups.Select(group => keyspace.Node.StatusOf(group.Shard))];
            var places = new SortedDictionary<NodeId, ClusterNode>();
            foreach (NodeId node in statuses.OfType<ShardStatus>().SelectMany(static group => group.Members).Select(static place => place.Node).Distinct())
            {
                if (ServingNodes.Find(view, node) is { } place) { places[node] = new(ClusterNode.IdOf(node), place.Host, place.Port); }
            }

            if (places.Count == 0) { return new([], [], "", 0, 0); }
            ClusterNode any = places.GetValueOrDefault(keyspace.Node.Node) ?? places.Values.First(); // Who answers for a group without a leader.
            PlacementReport? report = statuses.Contains(null) ? await keyspace.PlacementsAsync().ConfigureAwait(false) : null; // Who leads a group that is not here is told by the members.
            Dictionary<ShardId, (NodeId Leader, long Bytes)> held = report?.Held() ?? [];
            ImmutableArray<(SlotRange Slots, ClusterNode Master)> ranges =
                [.. groups.Zip(statuses, (group, known) => (group.Slots, places.GetValueOrDefault(known?.LeaderNode ?? held.GetValueOrDefault(group.Shard).Leader) ?? any))];
            return new(
                [.. places.Values.OrderBy(node => ranges.Any(range => range.Master == node) ? 0 : 1)], ranges, ClusterNode.IdOf(keyspace.Node.Node),
                statuses.Max(static group => group?.Term.Value ?? 0), status.Applied.Value);
        }
    }

    /// <summary>The slots of a node.</summary>
    public IEnumerable<SlotRange> SlotsOf(ClusterNode node) => Ranges.Where(range => range.Master == node).Select(static range => range.Slots);

    /// <summary>
    /// Returns the shards whose keys this node lists and counts: its own, or its master's if it is shown as a replica.
    /// Cluster clients ask every master and combine the replies.
    /// </summary>
    public ImmutableArray<KeyspaceGroup> ListedShards(Keyspace keyspace)
    {
        ClusterNode? master = Masters.FirstOrDefault(node => node.Id == Me) ?? Masters.FirstOrDefault();
        SlotRange[] own = master is null ? [] : [.. SlotsOf(master)];
        ImmutableArray<KeyspaceGroup> listed =
            keyspace.Groups.RemoveAll(group => !Array.Exists(own, slots => slots.Contains(group.Slots.First)));
        return listed.IsEmpty ? keyspace.Groups : listed;
    }

    /// <summary>What a client is told who should ask another node for a slot; null if this one is right.</summary>
    public string? Redirect(int slot)
    {
        ClusterNode? master = Ranges.FirstOrDefault(range => range.Slots.Contains(slot)).Master;
        return master is null || master.Id == Me ? null : string.Create(System.Globalization.CultureInfo.InvariantCulture, $"MOVED {slot} {master.Host}:{master.Port}");
    }

    /// <summary>True if a node has slots.</summary>
    public bool IsMaster(ClusterNode node) => Ranges.Any(range => range.Master == node);
}
