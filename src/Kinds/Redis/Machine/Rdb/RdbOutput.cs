using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Writes the encodings that RDB is made of, as short as Redis has them, but never compressed: it need not be, and others read it faster.</summary>
internal static class RdbOutput
{
    private const int LongestNumber = 11; // Digits and sign of a string that may be stored as 32 bits.

    /// <summary>A length or a number.</summary>
    public static void Length(ByteWriter to, ulong length)
    {
        if (length < 1 << 6) { to.U8((byte)length); }
        else if (length < 1 << 14) { BinaryPrimitives.WriteUInt16BigEndian(to.Reserve(2), (ushort)(0x4000 | length)); }
        else if (length <= uint.MaxValue)
        {
            to.U8(0x80);
            BinaryPrimitives.WriteUInt32BigEndian(to.Reserve(4), (uint)length);
        }
        else
        {
            to.U8(0x81);
            BinaryPrimitives.WriteUInt64BigEndian(to.Reserve(8), length);
        }
    }

    /// <summary>A string; one that is a whole number in its usual form takes fewer bytes.</summary>
    public static void String(ByteWriter to, ReadOnlySpan<byte> value)
    {
        if (value.Length <= LongestNumber && Numbers.TryInteger(value, out long number) && number is >= int.MinValue and <= int.MaxValue)
        {
            int bytes = number is >= sbyte.MinValue and <= sbyte.MaxValue ? 1 : number is >= short.MinValue and <= short.MaxValue ? 2 : 4;
            to.U8((byte)(0xC0 + (bytes / 2)));
            Signed(to, number, bytes);
            return;
        }

        Length(to, (ulong)value.Length);
        to.Raw(value);
    }

    /// <summary>A signed number of some bytes, little-endian.</summary>
    public static void Signed(ByteWriter to, long number, int bytes)
    {
        Span<byte> all = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(all, number);
        to.Raw(all[..bytes]);
    }

    /// <summary>Puts a length before what was written since.</summary>
    public static void InsertLength(ByteWriter to, int begin, ulong length)
    {
        int end = to.Length;
        Length(to, length);
        Span<byte> all = to.Patch(begin, to.Length - begin);
        Span<byte> head = stackalloc byte[9];
        int size = to.Length - end;
        all[^size..].CopyTo(head);
        all[..^size].CopyTo(all[size..]);
        head[..size].CopyTo(all);
    }

    /// <summary>Ends what DUMP gives: the version, and the checksum of all.</summary>
    /// <param name="to">Has the value, with its type.</param>
    /// <param name="begin">Where it begins.</param>
    /// <param name="version">The least that has the type.</param>
    public static void Seal(ByteWriter to, int begin, int version)
    {
        to.U16((ushort)version);
        to.U64(Crc64.Add(0, to.Written[begin..]));
    }
}
