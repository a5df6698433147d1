using System.Collections.Immutable;
using System.Numerics;
using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Drives the splits in the <see cref="ShardMap"/> to completion. The leader of the parent or of the child (the new
/// shard) derives the next step from the map. All choices were fixed when the split began, and a shard applies each
/// step once, so a stale map is harmless. The stages are <see cref="SplitStage.Begun"/>, <see cref="SplitStage.Made"/>
/// (the child has a leader), <see cref="SplitStage.Held"/> (all its voters have the rows) and
/// <see cref="SplitStage.Done"/> (the parent has deleted the rows). A forced recovery from quorum loss declares members
/// lost, and may roll back either the parent or the map.
/// </summary>
internal sealed class SplitReconciler(NodeCore node)
{
    private ShardMap? _lastMap;
    private ImmutableArray<GroupSplit> _splits = []; // The splits in progress, usually none.
    // The number of heartbeat intervals for which a child on this node has had no leader.
    private int _leaderlessIntervals;
    private bool _isReporting;

    /// <summary>Advances the splits once per heartbeat interval.</summary>
    public void Tick()
    {
        if (node.Now % node.Config.Raft.HeartbeatTicks != 0 || node.IsStopping) { return; }
        if (!ReferenceEquals(_lastMap, node.Map))
        {
            _lastMap = node.Map;
            _splits = [.. node.Keyspaces.All.SelectMany(static keyspace => keyspace.Splits).Where(IsUnfinished)];
        }

        if (_splits.IsEmpty) { _leaderlessIntervals = 0; }
        else { node.RunWithLoopsPaused(Advance); }
    }

    // After a takeover by the standby region, the map may show a split as finished that the parent has yet to apply.
    // The map keeps the voters of a finished split only in a cluster with standby members.
    private bool IsUnfinished(GroupSplit split) => split.Stage != SplitStage.Done
        || (!split.Voters.IsEmpty && !node.LostMembers.IsEmpty
            && node.Peek(split.Parent)?.Splits.HasRowsOf(split.Child.Shard) == true);

    // After a forced recovery, the parent repeats lost splits in their original order. It does not delete the moved
    // rows while the child lacks them.
    private bool MayContinue(Replica parent, GroupSplit split) =>
        !_splits.Any(earlier => earlier.Parent == split.Parent && earlier.Child.Shard.Value < split.Child.Shard.Value
            && parent.Splits.HasRowsOf(earlier.Child.Shard))
        && (split.Stage < SplitStage.Held || split.Voters.IsEmpty || node.LostMembers.IsEmpty
            || !parent.Splits.HasSplitOff(split.Child.Shard) || HasData(split.Child.Shard));

    // After a forced recovery, the map may be behind the parent, and then ignores a report of Done. A member sends one
    // report at a time, so repeating the ignored report would starve the child's reports.
    private bool IsAheadOfMap(GroupSplit split, SplitStage reached) =>
        reached == SplitStage.Done && split.Stage < SplitStage.Held && !node.LostMembers.IsEmpty
        && node.Find(split.Child.Shard)?.Role == Role.Leader;

    private bool HasData(ShardId shard) => node.Find(shard) is { } replica
        ? !replica.IsUninitialized
        : !node.Map.ShouldHost(node.Config.Node, shard);

    private void Advance()
    {
        // Clients wait for the new shard, and a campaign fails if the other members have no replica yet. The retries
        // back off exponentially, because the links may be slow.
        bool isCampaignDue = BitOperations.IsPow2(_leaderlessIntervals + 1);
        bool isChildLeaderless = false;
        foreach (GroupSplit split in _splits)
        {
            Replica? parent = node.Find(split.Parent);
            if (parent is not null && MayContinue(parent, split) && parent.Splits.Advance(split) is { } reached
                && split.Stage != SplitStage.Done && !IsAheadOfMap(split, reached))
            {
                ReportStage(split, reached);
            }

            if (node.Find(split.Child.Shard) is not { } child) { continue; }
            if (split.Stage == SplitStage.Begun && child.Role == Role.Leader) { ReportStage(split, SplitStage.Made); }
            if (split.Stage == SplitStage.Made && child.Peers.AllVotersHaveState) { ReportStage(split, SplitStage.Held); }
            if (split.Stage != SplitStage.Begun || parent?.Role != Role.Leader) { continue; }
            if (!child.Peers.HasNoLeader) { continue; }
            isChildLeaderless = true;
            if (isCampaignDue) { child.CampaignSoon(); }
        }

        _leaderlessIntervals = isChildLeaderless ? _leaderlessIntervals + 1 : 0;
    }

    // Reports a stage to the map. The caller repeats the report until the map shows the stage.
    private void ReportStage(GroupSplit split, SplitStage stage)
    {
        if (_isReporting || node.Find(node.Map.MapShard) is not { } mapReplica) { return; }
        _isReporting = true;
        mapReplica.Propose(new HostRequest(_ => _isReporting = false) { Shard = mapReplica.Shard, Command = HostCommand.ReportSplit(new(split.Child.Shard, stage)) });
    }
}
