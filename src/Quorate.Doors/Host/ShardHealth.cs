using Quorate.Core;
using Quorate.Node;

namespace Quorate.Doors.Host;

/// <summary>Judges the shards of a keyspace that a health check does not read: all but the first.</summary>
internal static class ShardHealth
{
    /// <summary>Why this member cannot serve all of a keyspace's data; null if it can.</summary>
    public static string? Objection(INodeClient node, string name)
    {
        if (node.Keyspaces.Find(name) is not { } keyspace) { return null; }
        if (keyspace.DataRole.IsRedundant)
        {
            int needed = Math.Max(keyspace.Quorums.Write, keyspace.Quorums.Read);
            int serving =
                keyspace.RedundantShards.Count(shard => !keyspace.RoleOf(shard).IsCatchingUp && !IsDown(shard));
            return serving < needed ? $"only {serving} of the {needed} sites that W and R require can serve" : null;
        }

        return keyspace.AllShards.Where(shard => shard != keyspace.Shard && IsDown(shard))
            .Select(static shard => $"shard {shard.Value} has no reachable quorum").FirstOrDefault();

        bool IsDown(ShardId shard) => node.NodesHosting(shard).Count > 0 && !node.ReachesQuorumOf(shard);
    }
}
