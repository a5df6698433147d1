using Quorate.Core;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Shards;

/// <summary>An entry of an outbox.</summary>
/// <param name="Row">The row of a global index.</param>
/// <param name="Value">Its new value. An empty one deletes the row.</param>
/// <param name="Position">Its position in the outbox.</param>
public sealed record IndexChange(byte[] Row, byte[] Value, long Position)
{
    internal static int SlotIn(ReadOnlySpan<byte> encoded) => TableRows.SlotIn(new ByteReader(encoded).Bytes());

    internal static IndexChange Read(ref ByteReader from)
    {
        var change = new IndexChange(from.Bytes().ToArray(), from.Bytes().ToArray(), from.Natural());
        from.Require(change.Row is [TableRows.OfSlot, _, _, (byte)RowKind.Index, ..]
            && change.Row.Length is > TableRows.HashedPrefixBytes and <= TableRows.MaxBytes
            && (change.Value.Length == 0 || Item.Decode(change.Value) is not null));
        return change;
    }

    internal static void Write(ByteWriter to, ReadOnlySpan<byte> row, ReadOnlySpan<byte> value, long position)
    {
        to.Bytes(row);
        to.Bytes(value);
        to.Natural(position);
    }
}
