using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Rewrites a collection for a shard with another secret, or with another origin of time.</summary>
/// <param name="Type">The collection's type.</param>
/// <param name="Secret">The secret of the target shard.</param>
/// <param name="Shift">The milliseconds to add to each time.</param>
internal sealed record RowTranslation(KeyType Type, UInt128 Secret, long Shift)
{
    /// <summary>True if a row holds data, and is not the shard's note about the collection.</summary>
    public static bool IsData(ReadOnlySpan<byte> row) =>
        StoreRows.KindIn(row) is not (MemoryLimit.SizeKind or StagedRows.LeaseKind);

    /// <summary>Returns a row's key in the target collection.</summary>
    public ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> row, ulong target)
    {
        (var key, byte kind) = (new ByteWriter(row.Length), StoreRows.KindIn(row));
        if (kind == FieldMap.Kind && Type is KeyType.Hash or KeyType.Set or KeyType.SortedSet)
        {
            StoreRows.HashedElementIn(row, out ReadOnlySpan<byte> field);
            StoreRows.Element(key, target, kind, StoreRows.HashOf(field, Secret), field);
            return key.Written;
        }

        StoreRows.Elements(key, target, kind);
        key.Raw(StoreRows.ElementIn(row));
        if (kind == HashFields.EndKind && Type == KeyType.Hash)
        {
            Span<byte> time = key.Patch(StoreRows.ElementPrefixBytes, sizeof(long));
            BinaryPrimitives.WriteInt64BigEndian(time, Deadline(BinaryPrimitives.ReadInt64BigEndian(time)));
        }

        return key.Written;
    }

    /// <summary>Returns a row's value in the target collection.</summary>
    public ReadOnlySpan<byte> ValueOf(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        if (Shift == 0) { return value; }
        var reader = new ByteReader(value);
        var to = new ByteWriter(32);
        switch (Type, StoreRows.KindIn(row))
        {
            case (KeyType.Hash, FieldMap.Kind):
                to.VarUInt((ulong)Deadline((long)reader.VarUInt()));
                break;
            case (KeyType.Stream, StreamGroup.PendingKind):
                to.VarInt(reader.VarInt() + Shift);
                break;
            case (KeyType.Stream, StreamGroup.ConsumerKind):
                to.VarInt(reader.VarInt() + Shift);
                to.VarUInt(reader.VarUInt());
                if (reader.AtEnd) { break; }
                long active = reader.VarInt();
                to.VarInt(active == StreamConsumer.Never ? active : active + Shift);
                break;
            default:
                return value;
        }

        to.Raw(value[reader.Offset..]);
        return to.Written;
    }

    /// <summary>Returns the head of the target's record.</summary>
    public KeyHead HeadOf(in KeyHead head, ulong target) =>
        head with { Rows = target, Deadline = Deadline(head.Deadline), FieldDeadline = Deadline(head.FieldDeadline) };

    /// <summary>Returns the body of the target's record.</summary>
    public ReadOnlySpan<byte> BodyOf(Entry source)
    {
        if (Type == KeyType.SortedSet) { return ScoreGroups.WithSecret(source.Body, source.Shard.Secret); }
        if (Type != KeyType.Hash) { return source.Body; }
        var expiry = FieldExpiry.Of(source);
        return new FieldExpiry(Deadline(expiry.Time), expiry.Hidden, Floor: null).Encode();
    }

    private long Deadline(long time) => time == 0 ? 0 : (long)Int128.Clamp((Int128)time + Shift, 1, long.MaxValue);
}
