namespace Quorate.Redis.Door;

/// <summary>How a batch of a sharded keyspace runs. <see cref="BatchRouter.Choose"/> decides.</summary>
internal enum Route : byte
{
    /// <summary>One shard runs the whole batch, as in a keyspace without shards. Example: <c>GET a</c>.</summary>
    OneShard,

    /// <summary>
    /// <see cref="CrossSlotRunner"/> runs the batch atomically. Example: an ordinary client's <c>MGET a b</c>.
    /// </summary>
    CrossSlot,

    /// <summary>
    /// Each shard runs its part, and <see cref="ScatteredBatch"/> merges the replies. This is not atomic. Examples:
    /// <c>DBSIZE</c>, a pipeline for several shards, and a cluster client's <c>MGET a b</c>.
    /// </summary>
    Scatter,

    /// <summary>Like <see cref="Scatter"/>, but a command gets MOVED if another member leads its slot.</summary>
    Redirect,

    /// <summary>During an upgrade, <see cref="EarlierCrossSlotRunner"/> runs one command atomically.</summary>
    EarlierCrossSlot,
}
