using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The position that a session has seen in each shard. The session's next read, on any node, sees at least that
/// position. A token is immutable.
/// </summary>
/// <param name="seen">One position for each of at most <see cref="MaxShards"/> shards.</param>
/// <param name="isComplete">False if the session has also seen other shards.</param>
public sealed class SessionToken(ImmutableArray<(ShardId Shard, ulong Position)> seen, bool isComplete)
{
    /// <summary>
    /// The maximum number of shards in a token. Beyond this limit, the shard that was added first is dropped, and the
    /// token becomes incomplete.
    /// </summary>
    public const int MaxShards = 64;

    /// <summary>The token of a session that has seen nothing.</summary>
    public static readonly SessionToken Empty = new([], isComplete: true);

    /// <summary>
    /// The positions: a revision for the shard of an etcd keyspace, and a log index for any other shard.
    /// </summary>
    public ImmutableArray<(ShardId Shard, ulong Position)> Seen { get; } = seen;

    /// <summary>False if the session has seen shards that the token does not name.</summary>
    public bool IsComplete { get; } = isComplete;

    /// <summary>Returns the token after the session has seen a shard at this position.</summary>
    public SessionToken With(ShardId shard, ulong position)
    {
        for (int i = 0; i < Seen.Length; i++)
        {
            if (Seen[i].Shard != shard) { continue; }
            return position <= Seen[i].Position ? this : new(Seen.SetItem(i, (shard, position)), IsComplete);
        }

        return Seen.Length < MaxShards ? new(Seen.Add((shard, position)), IsComplete) : new(Seen.RemoveAt(0).Add((shard, position)), isComplete: false);
    }

    /// <summary>Finds the position that a view of a shard must have reached.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="keyspaces">The keyspaces that this node knows.</param>
    /// <param name="minimum">The minimum position.</param>
    /// <returns>False if no position can prove that a view has everything that the session has seen.</returns>
    internal bool TryGetPosition(ShardId shard, KeyspaceList keyspaces, out ulong minimum)
    {
        minimum = 0;
        if (keyspaces.IsDeleted(shard) || IsAheadOf(keyspaces)) { return false; }
        foreach ((ShardId seenShard, ulong position) in Seen)
        {
            if (seenShard != shard) { continue; }
            minimum = position;
            return true;
        }

        return IsComplete;
    }

    /// <summary>
    /// True if the token names a shard that this node does not know yet. The data may have moved to that shard.
    /// </summary>
    internal bool IsAheadOf(KeyspaceList keyspaces)
    {
        foreach ((ShardId seenShard, _) in Seen)
        {
            if (seenShard != ShardId.Cluster && seenShard.Value >= keyspaces.Next.Value) { return true; }
        }

        return false;
    }
}
