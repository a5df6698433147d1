using System.Buffers.Binary;

namespace Quorate.Redis.Machine;

/// <summary>The checksum of RDB files and of what DUMP gives: CRC-64 by D. Jones, polynomial 0xAD93D23594C935A9, reflected, begun and ended with 0.</summary>
internal static class Crc64
{
    private const ulong Reflected = 0x95AC9329AC4BC9B5;

    private static readonly ulong[][] Tables = MakeTables(); // Eight, so that eight bytes are taken in one step.

    /// <summary>The checksum of what was before and of these bytes behind it.</summary>
    public static ulong Add(ulong checksum, ReadOnlySpan<byte> bytes)
    {
        for (; bytes.Length >= 8; bytes = bytes[8..])
        {
            ulong word = checksum ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            checksum = Tables[7][word & 0xFF] ^ Tables[6][(word >> 8) & 0xFF] ^ Tables[5][(word >> 16) & 0xFF] ^ Tables[4][(word >> 24) & 0xFF] ^
                Tables[3][(word >> 32) & 0xFF] ^ Tables[2][(word >> 40) & 0xFF] ^ Tables[1][(word >> 48) & 0xFF] ^ Tables[0][word >> 56];
        }

        foreach (byte b in bytes) { checksum = Tables[0][(checksum ^ b) & 0xFF] ^ (checksum >> 8); }
        return checksum;
    }

    private static ulong[][] MakeTables()
    {
        var tables = new ulong[8][];
        tables[0] = new ulong[256];
        for (int i = 0; i < 256; i++)
        {
            ulong value = (ulong)i;
            for (int bit = 0; bit < 8; bit++) { value = (value & 1) != 0 ? (value >> 1) ^ Reflected : value >> 1; }
            tables[0][i] = value;
        }

        for (int table = 1; table < 8; table++) { tables[table] = [.. tables[table - 1].Select(value => (value >> 8) ^ tables[0][value & 0xFF])]; }
        return tables;
    }
}
