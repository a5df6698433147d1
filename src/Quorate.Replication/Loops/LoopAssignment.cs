using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Decides which event loop serves a shard. The assignment lasts until the shard is deleted or the node stops, even if
/// the replica is removed from this node and added again. A shard's requests and log records therefore never pass
/// through two different loops.
/// </summary>
internal sealed class LoopAssignment(ImmutableArray<ShardLoop> loops)
{
    private ImmutableSortedDictionary<ShardId, ShardLoop> _loops = ImmutableSortedDictionary<ShardId, ShardLoop>.Empty;

    /// <summary>Returns the shard's loop; null if no loop has been assigned yet. Thread-safe.</summary>
    public ShardLoop? Of(ShardId shard) =>
        loops.Length == 1 || ShardLoop.IsSystemShard(shard) ? loops[0] : _loops.GetValueOrDefault(shard);

    /// <summary>
    /// Returns the shard's loop, and assigns a loop if necessary. A new shard is assigned to the data loop (any loop
    /// except loop 0) that has the fewest shards of the same keyspace. Ties go to the loop with the fewest shards in
    /// total.
    /// </summary>
    public ShardLoop Assign(ShardId shard, KeyspaceList keyspaces)
    {
        if (Of(shard) is { } assigned) { return assigned; }
        int[] siblings = new int[loops.Length];
        foreach (ShardId sibling in keyspaces.Find(shard)?.AllShards ?? [])
        {
            if (Of(sibling) is { } siblingLoop) { siblings[siblingLoop.Index]++; }
        }

        ShardLoop loop = loops.Skip(1).MinBy(candidate => (siblings[candidate.Index], candidate.AssignedShards))!;
        loop.AssignedShards++;
        _loops = _loops.Add(shard, loop);
        return loop;
    }

    /// <summary>Removes the assignment of a deleted shard, once the WAL has dropped its records.</summary>
    public void Unassign(ShardId shard)
    {
        if (!_loops.TryGetValue(shard, out ShardLoop? loop)) { return; }
        Invariant.Holds(loop.AssignedShards > 0, $"loop {loop.Index} has {shard}, but counts no shard");
        loop.AssignedShards--;
        _loops = _loops.Remove(shard);
    }
}
