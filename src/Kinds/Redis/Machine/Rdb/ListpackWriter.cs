using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Packs items into one string as Redis does since 7.0: see <see cref="Packing.Listpack"/>.</summary>
internal sealed class ListpackWriter
{
    private const int HeaderBytes = 6;

    private readonly ByteWriter _bytes = new();
    private int _count;

    public ListpackWriter() => Clear();

    /// <summary>Bytes that it has so far.</summary>
    public int Length => _bytes.Length;

    /// <summary>How many items it has.</summary>
    public int Count => _count;

    /// <summary>Begins anew.</summary>
    public void Clear()
    {
        _bytes.Clear(maxRetainedBytes: 1024 * 1024);
        _bytes.Reserve(HeaderBytes);
        _count = 0;
    }

    /// <summary>Changes the first item, which is a number below 128, to another such.</summary>
    public void SetFirst(byte number) => _bytes.Patch(HeaderBytes, 1)[0] = number;

    /// <summary>Adds a string; one that is a whole number in its usual form is stored as such.</summary>
    public void Add(ReadOnlySpan<byte> item)
    {
        if (Numbers.TryInteger(item, out long number))
        {
            Add(number);
            return;
        }

        int begin = _bytes.Length;
        if (item.Length < 1 << 6) { _bytes.U8((byte)(0x80 | item.Length)); }
        else if (item.Length < 1 << 12) { BinaryPrimitives.WriteUInt16BigEndian(_bytes.Reserve(2), (ushort)(0xE000 | item.Length)); }
        else
        {
            _bytes.U8(0xF0);
            _bytes.U32((uint)item.Length);
        }

        _bytes.Raw(item);
        End(begin);
    }

    /// <summary>Adds a whole number.</summary>
    public void Add(long number)
    {
        int begin = _bytes.Length;
        switch (number)
        {
            case >= 0 and < 1 << 7:
                _bytes.U8((byte)number);
                break;
            case >= -(1 << 12) and < 1 << 12:
                BinaryPrimitives.WriteUInt16BigEndian(_bytes.Reserve(2), (ushort)(0xC000 | (number & 0x1FFF)));
                break;
            default:
                (byte kind, int bytes) = number switch
                {
                    >= short.MinValue and <= short.MaxValue => ((byte)0xF1, 2),
                    >= -(1 << 23) and < 1 << 23 => ((byte)0xF2, 3),
                    >= int.MinValue and <= int.MaxValue => ((byte)0xF3, 4),
                    _ => ((byte)0xF4, 8),
                };
                _bytes.U8(kind);
                RdbOutput.Signed(_bytes, number, bytes);
                break;
        }

        End(begin);
    }

    /// <summary>Ends it, and writes it as a string.</summary>
    public void Write(ByteWriter to)
    {
        _bytes.U8(0xFF);
        Span<byte> header = _bytes.Patch(0, HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)_bytes.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(header[4..], (ushort)Math.Min(_count, ushort.MaxValue)); // The greatest: nobody has counted.
        RdbOutput.Length(to, (ulong)_bytes.Length);
        to.Raw(_bytes.Written);
        Clear();
    }

    // Behind each item stands its length, seven bits a byte, so that it can be read backwards: the last byte is the lowest, and all but the first have their highest bit set.
    private void End(int begin)
    {
        int length = _bytes.Length - begin;
        int size = PackedItems.BytesOfLength(length);
        Span<byte> bytes = _bytes.Reserve(size);
        for (int i = size - 1; i >= 0; i--, length >>= 7) { bytes[i] = (byte)((length & 0x7F) | (i > 0 ? 0x80 : 0)); }
        _count++;
    }
}
