using System.Collections.Immutable;
using Quorate.Core;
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
/// The slot map as a cluster client sees it: the <see cref="SlotAssignment"/> with the members' addresses. A member
/// without slots is shown as a replica of the first master. Any member can answer any command.
/// </summary>
/// <param name="Nodes">The members that are up and have an address. The masters come first.</param>
/// <param name="Ranges">The master of each range of slots, in their order.</param>
/// <param name="Me">The member that the client has connected to.</param>
/// <param name="Epoch">Grows with each change.</param>
/// <param name="Offset">How much of the log this member has applied.</param>
internal sealed record ClusterMap(ImmutableArray<ClusterNode> Nodes, ImmutableArray<(SlotRange Slots, ClusterNode Master)> Ranges, string Me, ulong Epoch, ulong Offset)
{
    /// <inheritdoc cref="SlotAssignment.Division"/>
    public ulong Division { get; private init; }

    /// <summary>Nodes that have slots.</summary>
    public IEnumerable<ClusterNode> Masters => Nodes.Where(IsMaster);

    /// <summary>Nodes that have none.</summary>
    public IEnumerable<ClusterNode> Replicas => Nodes.Where(node => !IsMaster(node));

    /// <summary>True if this member has lost its slots.</summary>
    public bool IsAtFormerMaster { get; private init; }

    /// <summary>True if this member has some of the slots, but not all.</summary>
    public bool ListsPart => Masters.Any(node => node.Id == Me) && Masters.Any(node => node.Id != Me);

    /// <summary>Reads the map that all members give now. Without a leader, it reads this member's last one.</summary>
    public static async ValueTask<ClusterMap?> ReadCurrentAsync(RedisSession session)
    {
        RedisKeyspace keyspace = session.Keyspace;
        if (keyspace.SlotMap.IsOn) { await keyspace.SlotMap.TryUpdateAsync().ConfigureAwait(false); }
        ClusterMap? map = await ReadAsync(session).ConfigureAwait(false);
        return map is { Nodes.IsEmpty: true } && await keyspace.TryPublishAddressAsync().ConfigureAwait(false)
            ? await ReadAsync(session).ConfigureAwait(false)
            : map;
    }

    /// <summary>Reads the map of this member's replica. Returns null without a replica.</summary>
    public static async ValueTask<ClusterMap?> ReadAsync(RedisSession session)
    {
        RedisKeyspace keyspace = session.Keyspace;
        if (keyspace.Find() is not { } first || keyspace.Node.StatusOf(first) is not { } status) { return null; }
        using IReadView? view = (await keyspace.Node.ReadAsync(first, ReadLevel.Local).ConfigureAwait(false)).View;
        if (view is null) { return null; }
        SlotAssignment? stored = keyspace.SlotMap.Read(first, view);
        var places = new SortedDictionary<NodeId, ClusterNode>();
        foreach (NodeId node in stored?.Members.Where(static one => one.IsUp).Select(static one => one.Node)
            ?? status.Members.Select(static place => place.Node))
        {
            if (ServingNodes.Find(view, node) is not { } place) { continue; }
            places[node] = new(ClusterNode.IdOf(node), place.Host, place.Port);
        }

        if (places.Count == 0) { return new([], [], "", 0, 0); }

        // Until a map is stored, the leaders are the masters, and this member stands in for a missing one.
        ClusterNode any = places.GetValueOrDefault(session.Member) ?? places.Values.First();
        IEnumerable<(SlotRange Slots, NodeId Master)> masters =
            stored is null ? await keyspace.SlotMap.LeadersAsync(first).ConfigureAwait(false) : stored.Ranges;
        ImmutableArray<(SlotRange Slots, ClusterNode Master)> ranges =
            [.. masters.Select(range => (range.Slots, places.GetValueOrDefault(range.Master) ?? any))];
        return new(
            [.. ranges.Select(static range => range.Master).Union(places.Values)], ranges,
            ClusterNode.IdOf(session.Member), stored is null ? status.Term.Value : ServingNodes.FindMap(view, out _),
            status.Applied.Value)
        {
            Division = stored?.Division ?? 0,
            IsAtFormerMaster = stored is not null && stored.Find(session.Member).Successor != NodeId.None,
        };
    }

    /// <summary>The slots of a node.</summary>
    public IEnumerable<SlotRange> SlotsOf(ClusterNode node) => Ranges.Where(range => range.Master == node).Select(static range => range.Slots);

    /// <summary>
    /// Returns the shards whose keys this member lists and counts. Cluster clients ask every master and combine the
    /// replies. A replica lists all shards, because the map shows it beside every master.
    /// </summary>
    public ImmutableArray<KeyspaceGroup> ListedShards(Keyspace keyspace)
    {
        SlotRange[] own = [.. Ranges.Where(range => range.Master.Id == Me).Select(static range => range.Slots)];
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
