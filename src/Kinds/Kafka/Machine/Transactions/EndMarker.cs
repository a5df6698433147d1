using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Machine.Transactions;

/// <summary>The record of a batch that ends a transaction in a partition. Key: version i16, 0 abort or 1 commit i16; value: version i16, epoch of the coordinator i32. Big-endian.</summary>
public static class EndMarker
{
    /// <summary>Makes it.</summary>
    public static StreamRecord Record(bool commits, long time) => new(new byte[] { 0, 0, 0, (byte)(commits ? 1 : 0) }, new byte[6]) { Time = time };

    /// <summary>Whether a marker commits.</summary>
    public static bool Commits(StreamRecord record) => record.Key is { } key && Commits(key.Span);

    /// <summary>The same, by its record's key.</summary>
    public static bool Commits(ReadOnlySpan<byte> key) => key.Length == 4 && key[3] == 1;
}
