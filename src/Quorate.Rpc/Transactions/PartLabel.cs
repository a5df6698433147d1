using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Rpc.Transactions;

/// <summary>
/// Says where the results of one shard belong in a request. Coordinators store it with a client's id.
/// </summary>
/// <param name="Part">The position in "parts".</param>
/// <param name="Machine">The kind of keyspace that wrote the results.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Conditions">The positions of the shard's conditions in "if".</param>
/// <param name="Operations">The positions of its operations in "then".</param>
internal sealed record PartLabel(
    int Part, int Machine, ShardId Shard, ImmutableArray<int> Conditions, ImmutableArray<int> Operations)
{
    private const byte Format = 1;

    /// <summary>Reads a label; null if the bytes are none.</summary>
    public static PartLabel? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.U8() != Format) { return null; }
        var label = new PartLabel(
            reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue), new(reader.VarUInt()),
            ReadPositions(ref reader),
            ReadPositions(ref reader));
        return reader.AtEnd ? label : null;
    }

    /// <summary>Finds in the request what a shard has reported as a false condition.</summary>
    public (int Part, bool IsOperation, int Position) Locate(int failed) => failed < Conditions.Length
        ? (Part, false, Conditions[failed])
        : (Part, true, Operations[failed - Conditions.Length]);

    /// <summary>Writes the label.</summary>
    public byte[] Encode()
    {
        var writer = new ByteWriter(16 + Conditions.Length + Operations.Length);
        writer.U8(Format);
        writer.VarUInt((ulong)Part);
        writer.VarUInt((ulong)Machine);
        writer.VarUInt(Shard.Value);
        foreach (ImmutableArray<int> positions in new[] { Conditions, Operations })
        {
            writer.VarUInt((ulong)positions.Length);
            foreach (int position in positions) { writer.VarUInt((ulong)position); }
        }

        return writer.ToArray();
    }

    private static ImmutableArray<int> ReadPositions(ref ByteReader reader)
    {
        int[] positions = new int[reader.ReadCount(reader.Remaining)];
        for (int i = 0; i < positions.Length; i++) { positions[i] = reader.ReadCount(int.MaxValue); }
        return [.. positions];
    }
}
