namespace Quorate.Kafka.Machine.Partitions;

/// <summary>
/// What the door found in the records of a batch. With it, a replica applies the topic's settings to every record
/// without decompressing anything.
/// </summary>
/// <param name="EarliestTime">The smallest timestamp of its records; <see cref="NoTime"/> if none has one.</param>
/// <param name="HasAllKeys">Whether every record has a key.</param>
public readonly record struct BatchSummary(long EarliestTime, bool HasAllKeys)
{
    /// <summary>The timestamp of a record that has none. No limit applies to it.</summary>
    public const long NoTime = -1;
}
