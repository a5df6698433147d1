using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Redis.Door;

/// <summary>A member that has a port for cluster clients.</summary>
/// <param name="Node">The member.</param>
/// <param name="IsUp">False if it is unreachable.</param>
/// <param name="Mode">Its mode. A standby member counts as leaving.</param>
/// <param name="Successor">The member that has taken its slots, if it is a former master.</param>
internal readonly record struct SlotMember(NodeId Node, bool IsUp, MemberMode Mode, NodeId Successor = default)
{
    /// <summary>True if it may be a master.</summary>
    public bool IsReady => IsUp && Mode == MemberMode.Full;
}

/// <summary>
/// The stored slot map, and the rules by which it changes. A client lists keys by asking the masters that it knows, so
/// only <see cref="Divide"/> takes slots from a member that remains a master.
/// </summary>
/// <remarks>
/// <code>
/// map     division varuint | ranges varuint | ranges | to the end: member
/// range   last slot varuint | master u64
/// member  node u64 | up u8 | mode u8 | successor u64
/// </code>
/// </remarks>
/// <param name="Division">How often the slots were divided again.</param>
/// <param name="Ranges">The shards at the last division, with their masters. Later splits do not show.</param>
/// <param name="Members">The members, in the order of their ids.</param>
internal sealed record SlotAssignment(
    ulong Division, ImmutableArray<(SlotRange Slots, NodeId Master)> Ranges, ImmutableArray<SlotMember> Members)
{
    /// <summary>The state before the first division.</summary>
    public static readonly SlotAssignment Empty = new(0, [], []);

    /// <summary>The number of members that have slots.</summary>
    public int Masters => Ranges.DistinctBy(static range => range.Master).Count();

    /// <summary>Reads what <see cref="Encode"/> has written.</summary>
    public static SlotAssignment Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        ulong division = reader.VarUInt();
        var ranges = ImmutableArray.CreateBuilder<(SlotRange, NodeId)>();
        for (int left = reader.ReadCount(SlotRange.Count), first = 0; left > 0; left--)
        {
            int last = reader.ReadCount(SlotRange.Count);
            ranges.Add((new(first, last), new(reader.U64())));
            first = last + 1;
        }

        var members = ImmutableArray.CreateBuilder<SlotMember>();
        while (reader.Remaining > 0 && !reader.Failed)
        {
            members.Add(new(new(reader.U64()), reader.Bool(), (MemberMode)reader.U8(), new(reader.U64())));
        }

        return new(division, ranges.ToImmutable(), members.ToImmutable());
    }

    /// <summary>Returns the stored form.</summary>
    public byte[] Encode()
    {
        var bytes = new ByteWriter();
        bytes.VarUInt(Division);
        bytes.VarUInt((ulong)Ranges.Length);
        foreach ((SlotRange slots, NodeId master) in Ranges)
        {
            bytes.VarUInt((ulong)slots.Last);
            bytes.U64(master.Value);
        }

        foreach (SlotMember member in Members)
        {
            bytes.U64(member.Node.Value);
            bytes.Bool(member.IsUp);
            bytes.U8((byte)member.Mode);
            bytes.U64(member.Successor.Value);
        }

        return bytes.ToArray();
    }

    /// <summary>Returns the master of a slot.</summary>
    public NodeId MasterOf(int slot)
    {
        foreach ((SlotRange slots, NodeId master) in Ranges)
        {
            if (slots.Contains(slot)) { return master; }
        }

        return NodeId.None;
    }

    /// <summary>Returns what is stored of a member, or the default.</summary>
    public SlotMember Find(NodeId node) => Members.FirstOrDefault(member => member.Node == node);

    /// <summary>Divides the shards evenly. Where that permits, a shard's leader becomes its master.</summary>
    public SlotAssignment Divide(SlotMember[] members, (SlotRange Slots, NodeId Leader)[] shards)
    {
        Dictionary<NodeId, int> counts = Candidates(members).ToDictionary(static node => node, static _ => 0);
        if (counts.Count == 0) { return this; }
        int share = Math.Max(1, shards.Length / counts.Count);
        var ranges = new (SlotRange Slots, NodeId Master)[shards.Length];
        foreach ((int i, (SlotRange slots, NodeId leader)) in shards.Index())
        {
            ranges[i] = (slots, counts.GetValueOrDefault(leader, share) < share ? Take(leader) : NodeId.None);
        }

        foreach ((int i, (_, NodeId leader)) in shards.Index().Where(one => ranges[one.Index].Master == NodeId.None))
        {
            ranges[i].Master = Take(counts.Keys.MinBy(node => (counts[node], node != leader, node.Value)));
        }

        bool isSame = Ranges.IsEmpty || ranges.All(range => range.Master == MasterOf(range.Slots.First)
            && range.Master == MasterOf(range.Slots.Last));
        return With(members, ranges) with { Division = isSame ? Division : Division + 1 };

        NodeId Take(NodeId node)
        {
            counts[node]++;
            return node;
        }
    }

    /// <summary>
    /// Replaces the masters that are not ready. A replica takes all slots of one, or else the other masters share them.
    /// A member whose maintenance has ended takes all slots of its successor, which becomes a replica.
    /// </summary>
    public SlotAssignment FailOver(SlotMember[] members)
    {
        NodeId[] ready = Candidates(members);
        if (ready.Length == 0) { return this; }
        (SlotRange Slots, NodeId Master)[] ranges = [.. Ranges];
        foreach (NodeId failed in Ranges.Select(static range => range.Master).Except(ready))
        {
            NodeId replica = ready.Where(node => SlotsOf(node) == 0)
                .OrderBy(node => Find(node).Successor != failed).FirstOrDefault();
            Replace(failed, () => replica != NodeId.None ? replica : ready.MinBy(SlotsOf));
        }

        foreach (SlotMember member in members.Where(static member => member.IsReady))
        {
            SlotMember before = Find(member.Node);
            bool wasLeftOut = before.Successor != NodeId.None || Masters < Ranges.Length;
            if (before.Mode != MemberMode.Maintenance || !wasLeftOut || SlotsOf(member.Node) > 0) { continue; }
            Replace(SlotsOf(before.Successor) > 0 ? before.Successor : ranges[^1].Master, () => member.Node);
        }

        return With(members, ranges);

        int SlotsOf(NodeId node) =>
            ranges.Where(range => range.Master == node).Sum(static range => range.Slots.Last - range.Slots.First + 1);

        void Replace(NodeId master, Func<NodeId> successor)
        {
            for (int i = 0; i < ranges.Length; i++)
            {
                if (ranges[i].Master == master) { ranges[i].Master = successor(); }
            }
        }
    }

    // If no member is ready, any that is up serves better than none.
    private static NodeId[] Candidates(SlotMember[] members)
    {
        bool hasReady = Array.Exists(members, static member => member.IsReady);
        return [.. members.Where(one => hasReady ? one.IsReady : one.IsUp).Select(static one => one.Node)];
    }

    private SlotAssignment With(SlotMember[] members, (SlotRange Slots, NodeId Master)[] ranges)
    {
        var next = new SlotAssignment(Division, [.. ranges], []);
        return next with { Members = [.. members.Select(one => one with { Successor = SuccessorOf(one.Node) })] };

        NodeId SuccessorOf(NodeId node) => Array.Exists(ranges, range => range.Master == node) ? NodeId.None
            : Ranges.FirstOrDefault(range => range.Master == node) is var lost && lost.Master == node
                ? next.MasterOf(lost.Slots.First)
                : Find(node).Successor;
    }
}
