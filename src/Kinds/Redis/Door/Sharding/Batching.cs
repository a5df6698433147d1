namespace Quorate.Redis.Door;

/// <summary>Which batches of a sharded keyspace a command may join.</summary>
internal enum Batching : byte
{
    /// <summary>The command runs in its shard, or across slots with the commands before it.</summary>
    Any,

    /// <summary>The command runs in the shards, and joins no batch that runs across slots.</summary>
    InShards,

    /// <summary>The same, but it is a script that may leave its slot, so no other shard may run ahead of it.</summary>
    MayLeaveSlot,

    /// <summary>The command runs across slots.</summary>
    CrossSlot,

    /// <summary>The command is a batch of its own.</summary>
    Alone,
}
