using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Takes the memory for one shard's part of a batch. The parts hold their replies until all are done, so they would
/// wait for each other if they queued for memory. They overdraw instead.
/// </summary>
/// <param name="share">Holds the memory of all parts.</param>
/// <param name="replies">Gets the replies of this part.</param>
internal sealed class GroupReplyRoom(MemoryShare share, ByteWriter replies) : IReplyRoom
{
    /// <summary>The reply to commands that get no room.</summary>
    public const string Refusal = "TRYAGAIN other replies have used up the memory (--request-memory-bytes)";

    /// <inheritdoc/>
    public long Bytes { get; private set; } = Math.Max(replies.Capacity, RequestMemory.SmallBytes);

    /// <inheritdoc/>
    public int MaxReplyBytes => share.Client.Memory.MaxReplyBytes;

    /// <inheritdoc/>
    public bool TryGrow(long bytes)
    {
        long size = ReplyRoom.SizeFor(bytes);
        if (!share.TryOverdraw(share.Bytes + size - Bytes)) { return false; }
        Bytes = size;
        replies.GetMemory((int)size - replies.Length);
        return true;
    }
}
