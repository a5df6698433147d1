namespace Quorate.Redis.Door;

/// <summary>How a batch of a sharded keyspace runs. <see cref="BatchRouter.Choose"/> decides.</summary>
internal enum Route : byte
{
    /// <summary>One shard runs the whole batch, as in a keyspace without shards. Example: <c>GET a</c>.</summary>
    OneShard,

    /// <summary><see cref="DraftRoute"/> runs one command or transaction. Example: <c>MGET a b</c>.</summary>
    CrossSlot,

    /// <summary>The same for a command about every shard, such as <c>DBSIZE</c>. At a limit, it is scattered.</summary>
    AllShards,

    /// <summary>The steps of a <see cref="PipelinePlan"/> run one after the other. Example: a pipeline.</summary>
    InOrder,

    /// <summary>
    /// Each shard runs its part, and <see cref="ScatteredBatch"/> merges the replies. This is not atomic. Examples:
    /// <c>SCAN</c>, and a cluster client's pipeline.
    /// </summary>
    Scatter,

    /// <summary>Like <see cref="Scatter"/>, but a command gets MOVED if another member is its master.</summary>
    Redirect,

    /// <summary>During an upgrade, <see cref="EarlierCrossSlotRunner"/> runs one command atomically.</summary>
    EarlierCrossSlot,
}
