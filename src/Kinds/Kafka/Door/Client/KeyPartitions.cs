using System.Buffers.Binary;

namespace Quorate.Kafka.Door.Client;

/// <summary>Chooses the partition of a key as the default partitioner of the Java client does.</summary>
internal static class KeyPartitions
{
    /// <summary>The partition of a key.</summary>
    public static int Of(ReadOnlySpan<byte> key, int partitions) => (Hash(key) & int.MaxValue) % partitions;

    /// <summary>MurmurHash2 with Kafka's seed: src: org.apache.kafka.common.utils.Utils.murmur2.</summary>
    internal static int Hash(ReadOnlySpan<byte> key)
    {
        const uint Factor = 0x5bd1e995;
        unchecked
        {
            uint hash = 0x9747b28c ^ (uint)key.Length;
            for (; key.Length >= 4; key = key[4..])
            {
                uint word = BinaryPrimitives.ReadUInt32LittleEndian(key) * Factor;
                hash = (hash * Factor) ^ ((word ^ (word >> 24)) * Factor);
            }

            if (key.Length > 0)
            {
                for (int i = 0; i < key.Length; i++) { hash ^= (uint)key[i] << (8 * i); }
                hash *= Factor;
            }

            hash = (hash ^ (hash >> 13)) * Factor;
            return (int)(hash ^ (hash >> 15));
        }
    }
}
