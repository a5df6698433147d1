namespace Quorate.Redis.Door;

/// <summary>How far the state machine got with a batch.</summary>
/// <param name="Stop">Why it stopped before the end.</param>
/// <param name="Count">The number of commands that ran before it stopped; 0 if it did not stop.</param>
internal readonly record struct LogReply(LogStop Stop, int Count);

/// <summary>Why the state machine did not answer all commands of a batch.</summary>
internal enum LogStop : byte
{
    /// <summary>It answered all of them.</summary>
    None,

    /// <summary>The batch has used up its budget. The remaining commands need another log entry.</summary>
    Budget,

    /// <summary>The next command, or the transaction, has met a lock or lacks memory for its reply.</summary>
    Locked,

    /// <summary>The next command, or the transaction, has a script that needs another slot.</summary>
    CrossesSlots,

    /// <summary>The next command is a large read, or a blocking pop that has found nothing.</summary>
    Declined,

    /// <summary>The shard has other slots than expected, and has run nothing.</summary>
    WrongShard,

    /// <summary>The commands ran, but their reply is too large for the log. The connection ends.</summary>
    ReplyLost,
}
