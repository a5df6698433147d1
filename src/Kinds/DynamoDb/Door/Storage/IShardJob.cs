using Quorate.Core;

namespace Quorate.DynamoDb.Door.Storage;

/// <summary>Background work of a shard's leader. An instance serves one shard in one term, one run at a time.</summary>
internal interface IShardJob
{
    /// <summary>Does the work that is due. It must be safe even if another member has become the leader.</summary>
    /// <returns>
    /// True if there is nothing to do until the shard, the first shard or the cluster's map changes. False to run again
    /// after <see cref="ShardUpkeep.Interval"/>.
    /// </returns>
    Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop);
}
