using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// What is stored of a key before its content. Byte 0: type in the low four bits, then flags. Then, each only if its flag says so: place of the last
/// change varuint; deadline varuint, told time varint; next field varuint; count varuint; rows varuint.
/// </summary>
/// <remarks>The rest of the record is the <em>body</em>: a string, a small collection, or what a type keeps of one whose elements have rows of their own.</remarks>
internal record struct KeyHead
{
    private const int Expires = 0x10;
    private const int HasFieldDeadline = 0x20;
    private const int HasRows = 0x40;
    private const int Grown = 0x80;

    /// <summary>What it holds.</summary>
    public KeyType Type { get; set; }

    /// <summary>The entry that changed it last: by it WATCH tells whether somebody did.</summary>
    public LogIndex Changed { get; set; }

    /// <summary>When it ends, in milliseconds of <see cref="Dataset.Clock"/>; 0: never.</summary>
    public long Deadline { get; set; }

    /// <summary>The Unix time in milliseconds that was asked for, for who asks again.</summary>
    public long ExpiresAt { get; set; }

    /// <summary>When the first field of a hash ends, by the same clock; 0: none does.</summary>
    public long FieldDeadline { get; set; }

    /// <summary>Elements of a collection, or bytes of a chunked or detached string.</summary>
    public long Count { get; set; }

    /// <summary>Number under which its elements have rows of their own; 0: all is in the body. Never used for another key, nor for this one anew.</summary>
    public ulong Rows { get; set; }

    /// <summary>True once it had too many or too large elements for Redis' compact form: OBJECT ENCODING shows it, and it does not go back.</summary>
    public bool HasGrown { get; set; }

    /// <summary>True if it is one of an element count.</summary>
    public readonly bool IsCollection => Type != KeyType.String;

    /// <summary>True for a <see cref="DetachedValue"/>. Strings have no other use for <see cref="HasGrown"/>.</summary>
    public readonly bool IsDetached => Type == KeyType.String && Rows != 0 && HasGrown;

    /// <summary>True for a string that is stored in chunks.</summary>
    public readonly bool IsChunked => Type == KeyType.String && Rows != 0 && !HasGrown;

    /// <summary>Writes it; the body follows.</summary>
    public readonly void Write(ByteWriter to)
    {
        to.U8((byte)((int)Type | (Deadline != 0 ? Expires : 0) | (FieldDeadline != 0 ? HasFieldDeadline : 0) | (Rows != 0 ? HasRows : 0) | (HasGrown ? Grown : 0)));
        to.VarUInt(Changed.Value);
        if (Deadline != 0)
        {
            to.VarUInt((ulong)Deadline);
            to.VarInt(ExpiresAt);
        }

        if (FieldDeadline != 0) { to.VarUInt((ulong)FieldDeadline); }
        if (IsCollection || Rows != 0) { to.VarUInt((ulong)Count); }
        if (Rows != 0) { to.VarUInt(Rows); }
    }

    /// <summary>Reads it.</summary>
    /// <param name="record">The record's value.</param>
    /// <param name="bodyOffset">Where the body begins.</param>
    public static KeyHead Read(ReadOnlySpan<byte> record, out int bodyOffset)
    {
        bool isWellFormed = TryRead(record, out KeyHead head, out bodyOffset);
        Invariant.Holds(isWellFormed, $"a key's record of {record.Length} bytes has the type {head.Type}");
        return head;
    }

    /// <summary>Reads only the <see cref="Deadline"/> of a record, which is faster if it has none.</summary>
    public static long ReadDeadline(ReadOnlySpan<byte> record) =>
        record is [var first, ..] && (first & Expires) == 0 ? 0 : Read(record, out _).Deadline;

    /// <summary>Reads it, and returns false if it is malformed.</summary>
    public static bool TryRead(ReadOnlySpan<byte> record, out KeyHead head, out int bodyOffset)
    {
        var reader = new ByteReader(record);
        byte first = reader.U8();
        head = new KeyHead
        {
            Type = (KeyType)(first & 0x0F),
            HasGrown = (first & Grown) != 0,
            Changed = new LogIndex(reader.VarUInt()),
        };
        if ((first & Expires) != 0)
        {
            head.Deadline = (long)reader.VarUInt();
            head.ExpiresAt = reader.VarInt();
        }

        if ((first & HasFieldDeadline) != 0) { head.FieldDeadline = (long)reader.VarUInt(); }
        if (head.IsCollection || (first & HasRows) != 0) { head.Count = (long)reader.VarUInt(); }
        if ((first & HasRows) != 0) { head.Rows = reader.VarUInt(); }
        bodyOffset = reader.Offset;
        return !reader.Failed && head.Type is >= KeyType.String and <= KeyType.Bloom;
    }
}
