using Quorate.Core;

namespace Quorate.Doors.Shards;

/// <summary>Work that a command leaves in its shard, and that must be done before the command is answered.</summary>
internal interface ICommandFollowUp
{
    /// <summary>Does the work that waits. False makes the outcome of the command unknown.</summary>
    ValueTask<bool> TryCompleteAsync(ShardId shard);
}
