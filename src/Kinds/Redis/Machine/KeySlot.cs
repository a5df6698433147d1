using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Which of the 16,384 slots a key belongs to: what Redis' cluster clients compute too.</summary>
/// <remarks>Redis cluster specification, "Key distribution model": CRC16 (XMODEM) of the key, or of the tag in its first braces.</remarks>
public static class KeySlot
{
    /// <summary>How many there are.</summary>
    public const int Count = SlotRange.Count;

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
        foreach (byte b in bytes) { crc = unchecked((ushort)((crc << 8) ^ Table[(crc >> 8) ^ b])); }
        return crc;
    }

    private static ushort[] MakeTable()
    {
        var table = new ushort[256];
        for (int i = 0; i < table.Length; i++)
        {
            int crc = i << 8;
            for (int bit = 0; bit < 8; bit++) { crc = (crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1; }
            table[i] = unchecked((ushort)crc);
        }

        return table;
    }
}
