namespace Quorate.Redis.Door;

/// <summary>How far a batch got over one view.</summary>
/// <param name="Stop">Why it stopped before the end.</param>
/// <param name="Asked">The number of commands that the batch had before.</param>
/// <param name="Database">The database that the session had selected before.</param>
internal readonly record struct ViewReply(ViewStop Stop, int Asked, int Database)
{
    /// <summary>The slots that the commands have read.</summary>
    public ulong UsedSlots { get; init; }

    /// <summary>The memory that the next command needs for its reply.</summary>
    public int MissingBytes { get; init; }

    /// <summary>The scratch memory that the next command needs.</summary>
    public long MissingScratch { get; init; }
}

/// <summary>Why a view did not answer all commands of a batch.</summary>
internal enum ViewStop : byte
{
    /// <summary>It answered all of them.</summary>
    None,

    /// <summary>The replies so far must be sent first, or the next command needs memory or its turn.</summary>
    NeedsRoom,

    /// <summary>Only the log can answer the next command, for example because its key seems to have expired.</summary>
    NeedsLog,

    /// <summary>The shard has other slots than expected.</summary>
    WrongShard,

    /// <summary>A file is damaged, and all replies were dropped. The node repairs the replica.</summary>
    Damaged,
}
