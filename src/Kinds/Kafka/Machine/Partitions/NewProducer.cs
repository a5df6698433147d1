using Quorate.Core;

namespace Quorate.Kafka.Machine.Partitions;

/// <summary>Gives a producer an id, so that its batches can be numbered. Reply: id varuint.</summary>
public static class NewProducer
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x11;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to) => to.U8(Number);

    /// <summary>Reads the reply.</summary>
    public static long ReadReply(ReadOnlySpan<byte> reply) => (long)new ByteReader(reply).VarUInt();

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        state.IsHeadChanged = true;
        reply.VarUInt((ulong)++state.Head.LastProducer);
    }
}
