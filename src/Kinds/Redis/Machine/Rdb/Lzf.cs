using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Reads LZF, by which Redis shortens strings in RDB: 000nnnnn n + 1 bytes follow as they are | nnnddddd dddddddd n + 2 bytes, the same as those d + 1 back | 111ddddd nnnnnnnn dddddddd
/// n + 9 of them.
/// </summary>
internal static class Lzf
{
    private const int LongRun = 7;

    /// <summary>Adds what was shortened to a buffer.</summary>
    /// <param name="packed">The bytes.</param>
    /// <param name="length">How many they are said to stand for.</param>
    /// <param name="to">Gets them.</param>
    /// <returns>False if they are malformed; then nothing is added.</returns>
    public static bool TryExpand(ReadOnlySpan<byte> packed, ulong length, ByteWriter to)
    {
        if (LengthOf(packed) is not { } real || (ulong)real != length || real > int.MaxValue) { return false; } // Room is made for what is there, not for what is said.
        Span<byte> expanded = to.Reserve((int)real);
        int at = 0;
        for (int i = 0; i < packed.Length;)
        {
            int run = packed[i] >> 5;
            if (run == 0)
            {
                ReadOnlySpan<byte> plain = packed.Slice(i + 1, packed[i] + 1);
                plain.CopyTo(expanded[at..]);
                at += plain.Length;
                i += plain.Length + 1;
                continue;
            }

            int distance = (packed[i++] & 0x1F) << 8;
            if (run == LongRun) { run += packed[i++]; }
            distance += packed[i++] + 1;
            int end = at + run + 2;
            if (distance >= run + 2) { expanded.Slice(at - distance, run + 2).CopyTo(expanded[at..]); }
            else
            {
                for (int j = at; j < end; j++) { expanded[j] = expanded[j - distance]; } // They repeat themselves.
            }

            at = end;
        }

        return true;
    }

    // Null: a run is cut short, or begins before the first byte.
    private static long? LengthOf(ReadOnlySpan<byte> packed)
    {
        long length = 0;
        for (int i = 0; i < packed.Length;)
        {
            int run = packed[i] >> 5;
            int size = run == 0 ? packed[i] + 2 : run == LongRun ? 3 : 2;
            if (size > packed.Length - i) { return null; }
            if (run > 0 && ((packed[i] & 0x1F) << 8) + packed[i + size - 1] >= length) { return null; }
            length += run == 0 ? size - 1 : run == LongRun ? run + packed[i + 1] + 2 : run + 2;
            i += size;
        }

        return length;
    }
}
