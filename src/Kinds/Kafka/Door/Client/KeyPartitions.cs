using System.Buffers.Binary;
using System.IO.Hashing;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Door.Client;

/// <summary>The hash by which a key chooses its partition.</summary>
internal enum Partitioner
{
    /// <summary>The default of the Java client, kafka-python and KafkaJS.</summary>
    Murmur2,

    /// <summary>The default of librdkafka. It treats an empty key as none.</summary>
    Crc32,
}

/// <summary>Both hashes of a key that is not empty.</summary>
/// <param name="key">The key.</param>
internal readonly struct HashedKey(ReadOnlySpan<byte> key)
{
    private readonly int _murmur2 = KeyPartitions.Hash(key) & int.MaxValue;
    private readonly uint _crc32 = Crc32.HashToUInt32(key);

    /// <summary>Returns the hashes that put the key into this partition, given the number of partitions.</summary>
    public KeyHashes Fits(int partition, int partitions) =>
        (_murmur2 % partitions == partition ? KeyHashes.Murmur2 : KeyHashes.None)
        | (_crc32 % partitions == partition ? KeyHashes.Crc32 : KeyHashes.None);
}

/// <summary>Chooses the partition of a key as Kafka's clients do.</summary>
internal static class KeyPartitions
{
    /// <summary>The names of the partitioners, for an error message.</summary>
    public const string Choices = "murmur2 or crc32";

    /// <summary>Returns the partitioner of a name; null if there is none.</summary>
    public static Partitioner? Named(string? name) => name switch
    {
        "murmur2" => Partitioner.Murmur2,
        "crc32" => Partitioner.Crc32,
        _ => null,
    };

    /// <summary>Returns the partition of a key; null if a client would choose any.</summary>
    public static int? Of(ReadOnlyMemory<byte>? key, int partitions, Partitioner partitioner) =>
        key is not { } bytes ? null
        : partitioner == Partitioner.Murmur2 ? (Hash(bytes.Span) & int.MaxValue) % partitions
        : bytes.IsEmpty ? null
        : (int)(Crc32.HashToUInt32(bytes.Span) % (uint)partitions);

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
