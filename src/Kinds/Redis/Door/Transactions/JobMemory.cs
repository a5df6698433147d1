using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// The memory of one <see cref="CrossSlotJob"/>, from before it queues until its reply is sent. The job waits for it
/// only while it holds no memory, turn or lock. If a draft needs more than is free, it is discarded, and the job waits.
/// </summary>
/// <param name="session">The job's session.</param>
internal sealed class JobMemory(RedisSession session)
{
    private const int Copies = 4; // In the draft, in its parts, in their commands, and in the log.
    private const int FurtherCopies = 6; // Many small commits overlap while the shards decode, store and apply them.
    private const int FirstBytes = 64 * 1024; // For a small draft and the objects of its transaction.
    private const int Growth = 8;
    private const long MinLargestAllowance = 48 * 1024 * 1024; // The largest MSET and the largest MULTI fit.

    private readonly MemoryShare _share = session.Output.Client.Replies;
    private readonly long _earlier = session.Output.Client.Replies.Bytes; // For the batch's earlier replies.
    private long _fetched;
    private long _drafted = FirstBytes;

    /// <summary>True if the last draft was discarded because too little memory was free.</summary>
    public bool IsLacking { get; private set; }

    /// <summary>Returns the allowance for a job that has exceeded one, or null if that was the largest.</summary>
    public static long? AllowanceAfter(long allowance, RedisKeyspace keyspace)
    {
        long largest = Math.Max(MinLargestAllowance, keyspace.Memory.MaxReplyBytes);
        return allowance == largest ? null : Math.Min(largest, allowance * Growth);
    }

    /// <summary>The memory that a draft of this size needs.</summary>
    public static long CostOf(long bytes) =>
        (Copies * bytes) + (FurtherCopies * Math.Min(bytes, CrossSlotJob.FreeBytes));

    /// <summary>Takes the memory for a draft's bytes, beside what a share holds for other purposes.</summary>
    public static bool TryHold(MemoryShare share, long held, long bytes) =>
        CostOf(bytes) <= FirstBytes || share.TryGrowAhead(held + CostOf(bytes));

    /// <summary>Waits for the memory of the next run.</summary>
    public ValueTask TakeAsync(long allowance)
    {
        bool isSmall = allowance <= CrossSlotJob.FreeBytes;
        if (!isSmall) { (_fetched, _drafted) = (0, Math.Max(_drafted, CostOf(allowance))); }
        IsLacking = false;
        if (_drafted == FirstBytes && _share.Client.TryBeginUnreserved()) { return default; }
        _share.Client.EndUnreserved();

        // The rows of other members arrive before a draft can count them.
        RedisKeyspace keyspace = session.Keyspace;
        if (isSmall && keyspace.Sharded?.Shards.Any(keyspace.IsRemote) == true) { _fetched = allowance; }
        long bytes = _earlier + _fetched + _drafted;
        if (_share.TryGrow(bytes)) { return default; }
        _share.Shrink(0);
        return _share.GrowAsync(bytes, session.Stops);
    }

    /// <inheritdoc cref="DraftJob.TryHold"/>
    public bool TryHold(long bytes)
    {
        IsLacking = !TryHold(_share, _earlier + _fetched, bytes);
        if (IsLacking) { _drafted = Math.Max(_drafted, CostOf(bytes) + bytes); } // The values may grow meanwhile.
        return !IsLacking;
    }

    /// <summary>Releases all but the memory of the replies.</summary>
    public void End(ByteWriter replies)
    {
        _share.Client.EndUnreserved();
        _share.Shrink(_earlier + (replies.Length > _share.Client.SmallBytes ? replies.Capacity : 0));
    }
}
