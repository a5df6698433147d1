using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Transactions;

/// <summary>Reads and writes the lists and byte strings of transaction commands, replies and rows.</summary>
internal static class TransactionCodec
{
    /// <summary>Reads one item of a list.</summary>
    public delegate T ItemReader<T>(ref ByteReader reader);

    /// <summary>Reads a list. It grows with the items that are really there, whatever its count claims.</summary>
    public static ImmutableArray<T> List<T>(ref ByteReader reader, ItemReader<T> read)
    {
        ImmutableArray<T>.Builder items = ImmutableArray.CreateBuilder<T>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0 && !reader.Failed; left--)
        {
            items.Add(read(ref reader));
        }

        return items.DrainToImmutable();
    }

    public static void List<T>(ByteWriter writer, ImmutableArray<T> items, Action<T, ByteWriter> write)
    {
        writer.VarUInt((ulong)items.Length);
        foreach (T item in items) { write(item, writer); }
    }

    public static byte[] Copy(ref ByteReader reader) => reader.Bytes().ToArray();
}
