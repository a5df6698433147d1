using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>What a command is answered that waits for a key.</summary>
internal static class BlockedReply
{
    /// <summary>What happens to a key while somebody waits for it is not his mistake: what he is told in place of a reply that he would only get for that. Null: the reply is right.</summary>
    /// <param name="reply">To the command, which was sent before.</param>
    /// <param name="spec">The command's line in the table.</param>
    /// <param name="protocol">2 or 3.</param>
    public static byte[]? InPlaceOf(ReadOnlySpan<byte> reply, CommandSpec spec, int protocol)
    {
        // A consumer must learn that its stream is gone, and the type of a destination is the client's own mistake.
        if (spec.Name is "xreadgroup" or "blmove" or "brpoplpush" || !reply.StartsWith("-WRONGTYPE"u8)) { return null; }
        var bytes = new ByteWriter(16);
        new ReplyWriter(bytes) { Protocol = protocol }.NullArray();
        return bytes.ToArray();
    }
}
