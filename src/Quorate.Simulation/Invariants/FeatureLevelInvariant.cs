using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>
/// From the fifth release on, an entry's feature level is never below that of an earlier entry or of its proposers.
/// </summary>
internal sealed class FeatureLevelInvariant(SimCluster cluster)
{
    // The first entry of each shard's highest level. For the new shard of a split, it is an entry of the parent.
    private readonly Dictionary<ShardId, (ShardId Shard, LogIndex Index, int Level)> _highest = [];

    // The entries below the newest level. Most runs have none.
    private readonly Dictionary<(ShardId, LogIndex), int> _older = [];

    /// <summary>A replica applies a command or a timer.</summary>
    public void Applied(ShardId shard, LogIndex index, int level)
    {
        if (level < FeatureLevel.Newest) { _older[(shard, index)] = level; }
        (ShardId origin, LogIndex first, int highest) = _highest.GetValueOrDefault(shard);
        cluster.Demand(
            index < first || MayFollow(level, highest), SimCheck.Logs,
            $"{shard}: entry {index} has feature level {level}, after level {highest} at entry {first} of {origin}");
        if (level > highest) { _highest[shard] = (shard, index, level); }
    }

    /// <summary>A replica applies a split. The new shard's log continues after that entry.</summary>
    public void Split(ShardId parent, in CommittedCommand command)
    {
        if (HostCommand.ReadSplit(command.Payload) is not { } step) { return; }
        _highest.TryAdd(step.Child, (parent, command.Index, command.Level));
    }

    /// <summary>A request has ended that a door made while its member had this level.</summary>
    public void Completed(SimNode node, ProposeRequest request, int proposerLevel)
    {
        if (node.IsGivenUp || !_older.TryGetValue((request.Shard, request.Entry), out int level)) { return; }
        if (MayFollow(level, proposerLevel)) { return; }
        Fail($"{request.Shard}: entry {request.Entry} has feature level {level}, but its proposer had {proposerLevel}");
    }

    /// <summary>A door has answered a member of this level, and may have proposed a command for it.</summary>
    public void Served(SimNode node, int callerLevel)
    {
        if (MayFollow(node.Level, callerLevel)) { return; }
        Fail($"member {node.Index + 1} has feature level {node.Level}, but has served a caller that had {callerLevel}");
    }

    /// <summary>Forgets the entries that a quorum loss may replace.</summary>
    public void Forget(Func<ShardId, LogIndex, bool> isLost)
    {
        foreach ((ShardId shard, (ShardId origin, LogIndex index, _)) in _highest)
        {
            if (isLost(origin, index)) { _highest.Remove(shard); }
        }

        foreach ((ShardId shard, LogIndex index) in _older.Keys)
        {
            if (isLost(shard, index)) { _older.Remove((shard, index)); }
        }
    }

    // The run fails in an event of its own, because a completion must not throw, and a door's task would hide that.
    private void Fail(string problem) => cluster.After(0, () => cluster.Demand(false, SimCheck.Logs, problem));

    private static bool MayFollow(int level, int earlier) => level >= earlier || earlier < FeatureLevel.OrderedLevels;
}
