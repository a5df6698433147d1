using System.Collections.Immutable;
using Quorate.Core;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Machine.Volumes;

/// <summary>Reads one value. A failure shows in the reader.</summary>
public delegate T ValueDecoder<out T>(ref ByteReader reader);

/// <summary>Encodes a list as a count and its items. An item takes at least one byte.</summary>
public static class ListCodec
{
    /// <summary>Reads a list of limited length. A failure shows in the reader.</summary>
    public static ImmutableArray<T> Read<T>(ref ByteReader reader, int max, ValueDecoder<T> read)
    {
        ImmutableArray<T>.Builder items =
            ImmutableArray.CreateBuilder<T>(reader.ReadCount(Math.Min(max, reader.Remaining)));
        while (items.Count < items.Capacity) { items.Add(read(ref reader)); }
        return items.MoveToImmutable();
    }

    /// <summary>Writes a list.</summary>
    public static void Write<T>(ByteWriter writer, IReadOnlyCollection<T> items, Action<T, ByteWriter> write)
    {
        writer.VarUInt((ulong)items.Count);
        foreach (T item in items) { write(item, writer); }
    }

    /// <summary>Reads at most <see cref="LedgerCommands.MaxBatch"/> chunk ids.</summary>
    public static ImmutableArray<ChunkId> ReadIds(ref ByteReader reader) =>
        Read(ref reader, LedgerCommands.MaxBatch, ChunkId.Read);

    /// <summary>Writes chunk ids.</summary>
    public static void WriteIds(ByteWriter writer, IReadOnlyCollection<ChunkId> ids) =>
        Write(writer, ids, static (id, to) => id.Write(to));
}
