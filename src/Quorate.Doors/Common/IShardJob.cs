using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Doors.Common;

/// <summary>Background work of a shard's leader. An instance serves one shard, one run at a time.</summary>
internal interface IShardJob
{
    /// <summary>False if the shard's status shows that a run would find nothing to do.</summary>
    bool IsDue(ShardStatus status) => true;

    /// <summary>Does the work that is due. It must be safe even if another member has become the leader.</summary>
    /// <returns>
    /// True if there is nothing to do until the shard, the first shard or the cluster's map changes. False to run again
    /// in the next pass of <see cref="LeaderJobs"/>.
    /// </returns>
    Task<bool> RunAsync(Keyspace map, ShardId shard, CancellationToken stop);
}
