using Quorate.Core;

namespace Quorate.Kafka.Machine.Shards;

/// <summary>Drops the entries of the <see cref="TopicLog"/> that all shards have. sequence. Reply: error u16.</summary>
public static class ConfirmTopics
{
    /// <summary>First byte of the command.</summary>
    internal const byte Number = 0x51;

    /// <summary>Writes the command.</summary>
    public static void Write(ByteWriter to, ulong sequence)
    {
        to.U8(Number);
        to.VarUInt(sequence);
    }

    internal static void Apply(ref ByteReader command, StreamState state, ByteWriter reply)
    {
        ulong sequence = command.VarUInt();
        bool isValid = state.IsFirstOfSeveral && command.AtEnd && sequence <= state.Sync.Sequence;
        if (isValid) { state.Store.DeleteRange(StreamRows.TopicChange(0), StreamRows.TopicChange(sequence + 1)); }
        reply.U16((ushort)(isValid ? StreamError.None : StreamError.UnsupportedVersion));
    }
}
