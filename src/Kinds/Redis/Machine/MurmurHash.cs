using System.Buffers.Binary;

namespace Quorate.Redis.Machine;

/// <summary>MurmurHash64A by Austin Appleby (public domain).</summary>
public static class MurmurHash
{
    /// <summary>Hashes bytes. A client can choose two with the same hash.</summary>
    public static ulong Compute(ReadOnlySpan<byte> bytes, ulong seed = 0)
    {
        unchecked
        {
            const ulong Factor = 0xC6A4A7935BD1E995;
            ulong hash = seed ^ ((ulong)bytes.Length * Factor);
            for (; bytes.Length >= 8; bytes = bytes[8..])
            {
                ulong word = BinaryPrimitives.ReadUInt64LittleEndian(bytes) * Factor;
                hash = (hash ^ ((word ^ (word >> 47)) * Factor)) * Factor;
            }

            if (!bytes.IsEmpty)
            {
                for (int i = 0; i < bytes.Length; i++) { hash ^= (ulong)bytes[i] << (8 * i); }
                hash *= Factor;
            }

            hash = (hash ^ (hash >> 47)) * Factor;
            return hash ^ (hash >> 47);
        }
    }
}
