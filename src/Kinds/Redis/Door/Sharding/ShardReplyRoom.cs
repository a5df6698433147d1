using System.Diagnostics.CodeAnalysis;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Takes the memory for one shard's part of a batch. The parts hold their replies until all are done, so they would
/// wait for each other if they queued for memory. They overdraw instead.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="share">Holds the memory of all parts.</param>
/// <param name="replies">Gets the replies of this part.</param>
[SuppressMessage("Design", "CA1001", Justification = "The reader returns the scratch memory after each command.")]
internal sealed class ShardReplyRoom(RedisKeyspace keyspace, MemoryShare share, ByteWriter replies) : IReplyRoom
{
    /// <summary>The reply to commands that get no room.</summary>
    public const string Refusal = "TRYAGAIN other replies have used up the memory (--request-memory-bytes)";

    private MemoryShare? _scratch;
    private LargeCommandLock? _turn;

    /// <inheritdoc cref="ReplyRoom.NeedsTurn"/>
    public bool NeedsTurn { get; private set; }

    /// <inheritdoc/>
    public long Bytes { get; private set; } = Math.Max(replies.Capacity, RequestMemory.SmallBytes);

    /// <inheritdoc/>
    public int MaxReplyBytes => share.Client.Memory.MaxReplyBytes;

    /// <inheritdoc/>
    public bool TryGrow(long bytes)
    {
        long size = ReplyRoom.SizeFor(bytes);
        lock (share) // The parts run in parallel, and each adds to the size that it has read.
        {
            if (!share.TryOverdraw(share.Bytes + size - Bytes)) { return false; }
        }

        Bytes = size;
        replies.GetMemory((int)size - replies.Length);
        return true;
    }

    /// <inheritdoc/>
    public bool TryTakeScratch(long bytes) =>
        (_scratch ??= new MemoryShare(share.Client.Memory.Scratch, share.Client)).TryOverdraw(bytes);

    /// <inheritdoc/>
    public bool TryTakeTurn()
    {
        NeedsTurn = !(_turn ??= keyspace.NewLargeTurn()).TryAcquire();
        return !NeedsTurn;
    }

    /// <summary>Waits for the turn. The caller has its view already, and calls <see cref="ReturnScratch"/>.</summary>
    public Task TakeTurnAsync()
    {
        NeedsTurn = false;
        return _turn!.AcquireAsync();
    }

    /// <inheritdoc/>
    public void ReturnScratch()
    {
        _scratch?.Shrink(0);
        _turn?.Release();
    }
}
