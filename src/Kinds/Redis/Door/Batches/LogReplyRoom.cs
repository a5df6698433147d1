using System.Numerics;
using Quorate.Doors.Common;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Takes the memory for the replies of a session's log commands before they have any effect. Unless only a few such
/// commands run, each carries a <see cref="ReplyLimit"/>, and waits here if the machine finds that too low.
/// </summary>
/// <param name="session">The session.</param>
internal sealed class LogReplyRoom(RedisSession session)
{
    private readonly MemoryClient _client = session.Output.Client;
    private long _needed;
    private int _lastBytes;

    /// <summary>True if the last command has stopped at its limit.</summary>
    public bool IsLacking => _needed > 0;

    /// <summary>The bytes of replies for which the session has memory now.</summary>
    public long Bytes => Math.Max(_client.SmallBytes, _client.Replies.Bytes);

    /// <summary>True if the next command needs a limit. Otherwise it is one of the few that run without.</summary>
    public bool NeedsLimit() => session.Keyspace.LimitsReplies
        && (_client.Memory.Replies.Overdrawn > 0 || !_client.TryBeginUnreserved());

    /// <summary>
    /// Returns the limit for a command whose reply may have any size, or null. The session has sent its large replies.
    /// </summary>
    public long? Begin()
    {
        if (!NeedsLimit()) { return null; }

        // A client's replies tend to be alike, and a right guess saves a second run.
        if (_lastBytes > Bytes) { _client.Replies.TryGrow(BitOperations.RoundUpToPowerOf2((uint)_lastBytes)); }
        return Bytes;
    }

    /// <summary>Takes note of the machine's reply, and releases the memory if that is small.</summary>
    public void End(ReadOnlySpan<byte> reply)
    {
        EndUnreserved(reply.Length);
        (_needed, _lastBytes) = (ReplyLimit.NeededIn(reply), reply.Length);
        if (reply.Length <= _client.SmallBytes) { _client.Replies.Shrink(0); }
    }

    /// <summary>Takes the room that was promised for the replies of a command without a limit.</summary>
    public void EndUnreserved(int bytes)
    {
        if (bytes > _client.SmallBytes && _client.IsPromised(bytes)) { _client.Replies.Overdraw(bytes); }
        _client.EndUnreserved();
    }

    /// <summary>Waits for the memory that the last command has lacked. The session holds none for replies.</summary>
    public ValueTask WaitAsync()
    {
        (long needed, _needed) = (_needed, 0);
        return _client.Replies.GrowAsync(needed, session.Stops);
    }
}
