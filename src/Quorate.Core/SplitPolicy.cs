namespace Quorate.Core;

/// <summary>
/// The thresholds at which a sharded keyspace splits a shard automatically. The default value disables automatic
/// splits.
/// </summary>
/// <param name="Bytes">The replica size that triggers a split, or 0 to ignore size.</param>
/// <param name="BytesPerSecond">The sustained write rate that triggers a split, or 0 to ignore load.</param>
public readonly record struct SplitPolicy(long Bytes, long BytesPerSecond)
{
    /// <summary>
    /// The minimum size threshold. A split cannot be undone, so the minimum protects against a threshold whose unit was
    /// omitted by mistake, such as 2 instead of 2 GiB.
    /// </summary>
    public const long MinBytes = 1_000_000;

    /// <summary>
    /// The minimum rate threshold, which protects against the same mistake as <see cref="MinBytes"/>.
    /// </summary>
    public const long MinBytesPerSecond = 10_000;

    /// <summary>
    /// The policy of a new sharded keyspace: split at 2 GiB or 4 MiB/s. A replica of 2 GiB can be moved in about a
    /// minute.
    /// </summary>
    public static SplitPolicy Standard => new(2L << 30, 4L << 20);

    /// <summary>True if any threshold is set.</summary>
    public bool IsEnabled => this != default;
}
