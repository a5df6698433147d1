using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>What a command is answered that waits for a key.</summary>
internal static class BlockedReply
{
    /// <summary>True if there was nothing yet.</summary>
    public static bool IsEmpty(ReadOnlySpan<byte> reply) => reply.SequenceEqual("_\r\n"u8) || reply.SequenceEqual("*-1\r\n"u8) || reply.SequenceEqual("$-1\r\n"u8);

    /// <summary>What happens to a key while somebody waits for it is not his mistake: what he is told in place of a reply that he would only get for that. Null: the reply is right.</summary>
    /// <param name="reply">To the command, which was sent before.</param>
    /// <param name="spec">The command's line in the table.</param>
    /// <param name="protocol">2 or 3.</param>
    public static byte[]? InPlaceOf(ReadOnlySpan<byte> reply, CommandSpec spec, int protocol)
    {
        var bytes = new ByteWriter(16);
        var other = new ReplyWriter(bytes) { Protocol = protocol };
        if (spec.Name == "xreadgroup" && reply.StartsWith("-NOGROUP"u8)) { other.Error("NOGROUP the consumer group this client was blocked on no longer exists"); }
        else if (spec.Name == "xreadgroup" && reply.StartsWith("-WRONGTYPE"u8)) { other.Error("UNBLOCKED the stream key no longer exists"); }
        else if (spec.Name is not ("blmove" or "brpoplpush") && reply.StartsWith("-WRONGTYPE"u8)) { other.NullArray(); } // Of a command with a second key, that one's type is the client's fault.
        return bytes.Length > 0 ? bytes.ToArray() : null;
    }
}
