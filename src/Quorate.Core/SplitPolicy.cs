namespace Quorate.Core;

/// <summary>
/// The thresholds at which a sharded keyspace splits a shard automatically. The default value never splits.
/// </summary>
/// <param name="Bytes">The replica size that triggers a split, or 0 to ignore size.</param>
/// <param name="BytesPerSecond">The sustained write rate that triggers a split, or 0 to ignore load.</param>
public readonly record struct SplitPolicy(long Bytes, long BytesPerSecond)
{
    /// <summary>
    /// The minimum size threshold. A split cannot be undone, so the minimum guards against an operator who omits the
    /// unit, such as 2 for 2 GiB.
    /// </summary>
    public const long MinBytes = 1_000_000;

    /// <summary>The minimum rate threshold, for the same reason.</summary>
    public const long MinBytesPerSecond = 10_000;

    /// <summary>The policy of a new sharded keyspace. A shard of that size moves in about a minute.</summary>
    public static SplitPolicy Standard => new(2L << 30, 4L << 20);

    /// <summary>True if any threshold is set.</summary>
    public bool IsEnabled => this != default;
}
