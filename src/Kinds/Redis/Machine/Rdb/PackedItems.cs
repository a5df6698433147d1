using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>How small collections are packed into one string.</summary>
internal enum Packing
{
    /// <summary>Since 7.0: length u32 | items u16 | items, each with its length behind it | FF.</summary>
    Listpack,

    /// <summary>Before it: length u32 | last item u32 | items u16 | items, each with the length of the one before it | FF.</summary>
    Ziplist,

    /// <summary>Before 2.6: fields u8 | length, field, length, unused u8, value, unused bytes | FF.</summary>
    Zipmap,

    /// <summary>Whole numbers: bytes of one u32 | how many u32 | numbers, in order.</summary>
    Intset,
}

/// <summary>Reads the items of a packed collection, one after the other. Content never throws: what makes no sense ends it.</summary>
internal sealed class PackedItems
{
    private const byte End = 0xFF;

    private readonly ReadOnlyMemory<byte> _bytes;
    private readonly Packing _packing;
    private int _at;
    private bool _isValue; // Of a zipmap: the next item.

    /// <param name="bytes">The string. Unchanged meanwhile.</param>
    /// <param name="packing">How it is packed.</param>
    public PackedItems(ReadOnlyMemory<byte> bytes, Packing packing)
    {
        _bytes = bytes;
        _packing = packing;
        var reader = new ByteReader(bytes.Span);
        (_at, ulong told) = packing switch
        {
            Packing.Listpack => (6, reader.U32()),
            Packing.Ziplist => (10, reader.U32()),
            Packing.Zipmap => (1, (ulong)bytes.Length),
            _ => (8, reader.U32() is (2 or 4 or 8) and var size ? 8 + ((ulong)size * reader.U32()) : 0),
        };
        Failed = _at > bytes.Length || told != (ulong)bytes.Length;
    }

    /// <summary>True if the bytes are no such collection.</summary>
    public bool Failed { get; private set; }

    /// <summary>Writes the next item in place of what a buffer holds; numbers as text. False at the end.</summary>
    public bool Next(ByteWriter to)
    {
        to.Clear(maxRetainedBytes: 1024 * 1024);
        if (!Read(out ReadOnlySpan<byte> text, out long? number)) { return false; }
        if (number is { } value) { RdbInput.Write(value, to); }
        else { to.Raw(text); }
        return true;
    }

    /// <summary>The next item, which must be a whole number. False at the end.</summary>
    public bool Next(out long number)
    {
        number = 0;
        if (!Read(out ReadOnlySpan<byte> text, out long? value)) { return false; }
        if (value is { } known) { number = known; }
        else { Failed = !Numbers.TryInteger(text, out number); }
        return !Failed;
    }

    private bool Read(out ReadOnlySpan<byte> text, out long? number)
    {
        text = default;
        number = null;
        if (Failed || (_packing == Packing.Intset && _at == _bytes.Length)) { return false; }
        var reader = new ByteReader(_bytes.Span[_at..]);
        if (_packing == Packing.Intset) { number = Signed(reader.Raw((int)BinaryPrimitives.ReadUInt32LittleEndian(_bytes.Span))); }
        else
        {
            byte first = reader.U8();
            if (first == End)
            {
                Failed = !reader.AtEnd || _isValue;
                return false;
            }

            text = _packing switch
            {
                Packing.Listpack => ListpackItem(ref reader, first, out number),
                Packing.Ziplist => ZiplistItem(ref reader, first, out number),
                _ => ZipmapItem(ref reader, first),
            };
        }

        _at += reader.Offset;
        Failed = reader.Failed;
        return !Failed;
    }

    private static ReadOnlySpan<byte> ListpackItem(scoped ref ByteReader reader, byte first, out long? number)
    {
        number = first switch
        {
            < 0x80 => first,
            >= 0xC0 and < 0xE0 => (((first & 0x1F) << 8 | reader.U8()) ^ 0x1000) - 0x1000, // 13 bits with their sign.
            0xF1 => Signed(reader.Raw(2)),
            0xF2 => Signed(reader.Raw(3)),
            0xF3 => Signed(reader.Raw(4)),
            0xF4 => Signed(reader.Raw(8)),
            _ => null,
        };
        int length = first switch
        {
            _ when number is not null => 0,
            < 0xC0 => first & 0x3F,
            < 0xF0 => ((first & 0x0F) << 8) | reader.U8(),
            0xF0 => Length(reader.U32()),
            _ => -1,
        };
        ReadOnlySpan<byte> text = reader.Raw(length);
        reader.Raw(BytesOfLength(reader.Offset)); // For who reads backwards.
        return text;
    }

    private static ReadOnlySpan<byte> ZiplistItem(scoped ref ByteReader reader, byte first, out long? number)
    {
        if (first == 0xFE) { reader.U32(); } // The length of the item before.
        byte kind = reader.U8();
        number = kind switch
        {
            0xC0 => Signed(reader.Raw(2)),
            0xD0 => Signed(reader.Raw(4)),
            0xE0 => Signed(reader.Raw(8)),
            0xF0 => Signed(reader.Raw(3)),
            0xFE => Signed(reader.Raw(1)),
            > 0xF0 and < 0xFE => kind - 0xF1,
            _ => null,
        };
        return reader.Raw((kind >> 6) switch
        {
            _ when number is not null => 0,
            0 => kind,
            1 => ((kind & 0x3F) << 8) | reader.U8(),
            2 => Length(BinaryPrimitives.ReverseEndianness(reader.U32())),
            _ => -1,
        });
    }

    private ReadOnlySpan<byte> ZipmapItem(scoped ref ByteReader reader, byte first)
    {
        int length = first == 0xFE ? Length(reader.U32()) : first;
        int unused = _isValue ? reader.U8() : 0;
        ReadOnlySpan<byte> text = reader.Raw(length);
        reader.Raw(unused);
        _isValue = !_isValue;
        return text;
    }

    private static int Length(uint length) => (int)Math.Min(length, int.MaxValue);

    /// <summary>Bytes that the length behind an item of a listpack takes.</summary>
    public static int BytesOfLength(int length) => length switch
    {
        < 1 << 7 => 1,
        < 1 << 14 => 2,
        < 1 << 21 => 3,
        < 1 << 28 => 4,
        _ => 5,
    };

    // Little-endian, of up to 8 bytes.
    private static long Signed(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) { return 0; }
        long value = unchecked((sbyte)bytes[^1]);
        for (int i = bytes.Length - 2; i >= 0; i--) { value = (value * 256) + bytes[i]; }
        return value;
    }
}
