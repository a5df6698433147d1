using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Which of the 16,384 slots a key belongs to: what Redis' cluster clients compute too.</summary>
/// <remarks>Redis cluster specification, "Key distribution model": CRC16 (XMODEM) of the key, or of the tag in its first braces.</remarks>
public static class KeySlot
{
    /// <summary>How many there are.</summary>
    public const int Count = SlotRange.Count;

    // Slicing by four: the entry 256 * n + b is the CRC of the byte b followed by n zeros.
    private static readonly ushort[] Table = MakeTable();

    /// <summary>The slot of a key.</summary>
    public static int Of(ReadOnlySpan<byte> key)
    {
        int open = key.IndexOf((byte)'{');
        int length = open < 0 ? -1 : key[(open + 1)..].IndexOf((byte)'}');
        return Crc16(length > 0 ? key.Slice(open + 1, length) : key) % Count;
    }

    private static ushort Crc16(ReadOnlySpan<byte> bytes)
    {
        ushort crc = 0;
        for (; bytes.Length >= 4; bytes = bytes[4..])
        {
            crc = (ushort)(Table[768 + ((crc >> 8) ^ bytes[0])] ^ Table[512 + ((crc & 0xFF) ^ bytes[1])]
                ^ Table[256 + bytes[2]] ^ Table[bytes[3]]);
        }

        foreach (byte b in bytes) { crc = unchecked((ushort)((crc << 8) ^ Table[(crc >> 8) ^ b])); }
        return crc;
    }

    private static ushort[] MakeTable()
    {
        var table = new ushort[4 * 256];
        for (int i = 0; i < table.Length; i++)
        {
            int crc = i < 256 ? i << 8 : table[i - 256];
            for (int bit = 0; bit < 8; bit++) { crc = (crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1; }
            table[i] = unchecked((ushort)crc);
        }

        return table;
    }
}
