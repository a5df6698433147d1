using Quorate.Core;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>An aborted transaction in a partition: readers of what is committed drop its records. Its row has the offset of its marker, and goes when the log before it does.</summary>
/// <param name="Producer">Whose it was.</param>
/// <param name="First">Its first record's offset.</param>
/// <param name="Stable">The partition's last stable offset when it ended: no transaction that ended later has a record before it.</param>
public readonly record struct AbortedTransaction(long Producer, long First, long Stable)
{
    /// <summary>Reads it from its row.</summary>
    public static AbortedTransaction Read(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new(reader.VarInt(), reader.VarInt(), reader.VarInt());
    }

    /// <summary>Writes it as its row.</summary>
    public void Write(ByteWriter to)
    {
        to.VarInt(Producer);
        to.VarInt(First);
        to.VarInt(Stable);
    }
}
