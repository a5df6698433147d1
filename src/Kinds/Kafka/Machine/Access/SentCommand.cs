using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>
/// A command with its sender, as it has to be once users are asked for. user | password varint | host | the command. Reply: error u16 | that of the command, if it was done.
/// A command without a sender gets an empty reply then, and nothing is done: its door has not heard of users yet.
/// </summary>
public static class SentCommand
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x40;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, in StreamCaller caller, ReadOnlySpan<byte> command)
    {
        to.U8(Number);
        to.Text(caller.User);
        to.VarInt(caller.Password);
        to.Text(caller.Host);
        to.Raw(command);
    }

    /// <summary>Reads the reply.</summary>
    public static (StreamError Error, ReadOnlyMemory<byte> Reply) ReadReply(ReadOnlyMemory<byte> reply) => ((StreamError)new ByteReader(reply.Span).U16(), reply[2..]);

    /// <summary>Reads the sender; the command follows.</summary>
    internal static StreamCaller ReadCaller(ref ByteReader command) => new(command.Text(), command.VarInt(), command.Text());
}
