namespace Quorate.Core;

/// <summary>When a sharded keyspace splits a shard by itself. The default value: never.</summary>
/// <param name="Bytes">The size of a replica from which its shard is split; 0: size does not count.</param>
/// <param name="BytesPerSecond">The sustained rate of writes from which it is split; 0: load does not count.</param>
public readonly record struct SplitPolicy(long Bytes, long BytesPerSecond)
{
    /// <summary>The lowest size that can be set. A split cannot be undone, so a missing unit must fail.</summary>
    public const long MinBytes = 1_000_000;

    /// <summary>The same for the rate.</summary>
    public const long MinBytesPerSecond = 10_000;

    /// <summary>The policy of a new sharded keyspace. A shard of that size moves in about a minute.</summary>
    public static SplitPolicy Standard => new(2L << 30, 4L << 20);

    /// <summary>True if any threshold is set.</summary>
    public bool IsOn => this != default;
}
