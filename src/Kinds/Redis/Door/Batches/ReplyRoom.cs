using System.Numerics;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Takes the memory for replies over a view from the budget, and then allocates it in one piece.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="share">Holds the memory until the replies are sent.</param>
/// <param name="replies">Gets the replies.</param>
internal sealed class ReplyRoom(RedisKeyspace keyspace, MemoryShare share, ByteWriter replies) : IReplyRoom
{
    private LargeCommandLock? _turn;

    /// <summary>True if the last run of a command stopped because another large command had the turn.</summary>
    public bool NeedsTurn { get; private set; }

    /// <inheritdoc/>
    public long Bytes => Math.Max(share.Bytes, share.Client.SmallBytes);

    /// <inheritdoc/>
    public int MaxReplyBytes => share.Client.Memory.MaxReplyBytes;

    /// <inheritdoc/>
    public int MaxMovedBytes => 512 * 1024;

    /// <inheritdoc/>
    public bool TryGrow(long bytes)
    {
        if (!share.TryGrow(SizeFor(bytes))) { return false; }
        Allocate();
        return true;
    }

    /// <summary>Waits for room. The caller has sent all earlier replies, so it holds no memory for replies.</summary>
    public async ValueTask GrowAsync(int bytes, CancellationToken stop)
    {
        if (bytes <= Bytes) { return; }
        await share.GrowAsync(SizeFor(bytes), stop).ConfigureAwait(false);
        Allocate();
    }

    /// <inheritdoc/>
    public bool TryTakeScratch(long bytes) => share.Client.Scratch.TryGrow(bytes);

    /// <summary>Waits for scratch memory, which the next run of the command finds taken.</summary>
    public ValueTask TakeScratchAsync(long bytes, CancellationToken stop) =>
        share.Client.Scratch.GrowAsync(bytes, stop);

    /// <inheritdoc/>
    public bool TryTakeTurn()
    {
        NeedsTurn = !(_turn ??= keyspace.NewLargeTurn()).TryAcquire();
        return !NeedsTurn;
    }

    /// <summary>Waits for the turn. The caller has its view already, because a new view may wait for a write.</summary>
    /// <param name="view">It is given back if the wait is cancelled.</param>
    /// <param name="stop">Cancels the wait.</param>
    public async ValueTask TakeTurnAsync(IReadView view, CancellationToken stop)
    {
        NeedsTurn = false;
        try { await _turn!.AcquireAsync().WaitAsync(stop).ConfigureAwait(false); }
        catch (OperationCanceledException)
        {
            ReturnScratch();
            view.Recycle();
            throw;
        }
    }

    /// <inheritdoc/>
    public void ReturnScratch()
    {
        share.Client.Scratch.Shrink(0);
        _turn?.Release();
    }

    /// <summary>Releases the memory if the replies have turned out to be small.</summary>
    public void Trim()
    {
        if (replies.Length <= share.Client.SmallBytes) { share.Shrink(0); }
    }

    /// <summary>The room to make for replies of a size. A reply may be larger when its command runs again.</summary>
    public static long SizeFor(long bytes) =>
        bytes <= MemoryQueue.OrdinaryBytes ? BitOperations.RoundUpToPowerOf2((uint)bytes) : bytes + (bytes / 64);

    private void Allocate()
    {
        share.Client.Memory.Buffers.Grow(replies, share.Bytes);
        replies.GetMemory((int)share.Bytes - replies.Length);
    }
}
