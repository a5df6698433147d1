using System.Collections.Immutable;
using System.Numerics;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Brings splits to their end that the <see cref="ShardMap"/> speaks of: whoever leads the group that is to be split, or the new one, compares and does what is next. All that could be chosen
/// was fixed when the split began, and a group does each step once; so an old map does no harm.
/// </summary>
internal sealed class SplitReconciler(NodeCore node)
{
    private ShardMap? _seen;
    private ImmutableArray<GroupSplit> _splits = []; // Those under way: mostly none.
    private int _waited; // Heartbeats in which a new group was here without a leader.
    private bool _isTelling;

    /// <summary>A tick has passed.</summary>
    public void Tick()
    {
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0 || node.IsStopping) { return; }
        if (!ReferenceEquals(_seen, node.Map))
        {
            _seen = node.Map;
            _splits = [.. node.Keyspaces.All.Select(static keyspace => keyspace.Splitting).OfType<GroupSplit>()];
        }

        if (_splits.IsEmpty) { _waited = 0; }
        else { node.Control(Advance); }
    }

    private void Advance()
    {
        // Clients wait for the new group, and its other members may have had no replica yet when one campaigned. Ever more time between two attempts: links may be slow.
        bool isDue = BitOperations.IsPow2(_waited + 1);
        bool isWaiting = false;
        foreach (GroupSplit split in _splits)
        {
            Replica? parent = node.Find(split.Parent);
            if (parent?.GoOnWith(split) is { } told) { Tell(split, told); }
            if (node.Find(split.Child.Shard) is not { } child) { continue; }
            if (split.Stage == SplitStage.Begun && child.Role == Role.Leader) { Tell(split, SplitStage.Made); }
            if (split.Stage == SplitStage.Made && child.IsHeldByAll) { Tell(split, SplitStage.Held); }
            if (split.Stage != SplitStage.Begun || parent?.Role != Role.Leader || !child.HasNoLeader) { continue; }
            isWaiting = true;
            if (isDue) { child.GoFirst(); }
        }

        _waited = isWaiting ? _waited + 1 : 0;
    }

    // Until the map says so.
    private void Tell(GroupSplit split, SplitStage stage)
    {
        if (_isTelling || node.Find(node.Map.Keeper) is not { } keeper) { return; }
        _isTelling = true;
        keeper.Propose(new HostRequest(_ => _isTelling = false) { Shard = keeper.Shard, Command = HostCommand.TellSplit(new(split.Child.Shard, stage)) });
    }
}
