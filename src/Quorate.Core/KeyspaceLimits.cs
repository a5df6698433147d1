namespace Quorate.Core;

/// <summary>
/// The resource limits for a keyspace's clients. Each member enforces them independently, for its own connections.
/// </summary>
/// <param name="Connections">The maximum number of open connections; 0 for no limit.</param>
/// <param name="RequestsPerSecond">The maximum rate of requests; 0 for no limit.</param>
/// <param name="BytesPerSecond">The maximum rate of bytes, received and sent together; 0 for no limit.</param>
/// <param name="Weight">The keyspace's share of a busy member, relative to other keyspaces.</param>
public sealed record KeyspaceLimits(int Connections, int RequestsPerSecond, long BytesPerSecond, int Weight)
{
    /// <summary>The weight of a keyspace for which none was set.</summary>
    public const int DefaultWeight = 10;

    /// <summary>The maximum weight. The minimum weight is 1.</summary>
    public const int MaxWeight = 100;

    /// <summary>The maximum value of <see cref="BytesPerSecond"/>: 1 TiB.</summary>
    public const long MaxBytesPerSecond = 1L << 40;

    /// <summary>No limits, and the default weight.</summary>
    public static KeyspaceLimits None { get; } = new(0, 0, 0, DefaultWeight);

    /// <summary>True if every value is in its range.</summary>
    public bool IsValid() => this is
    {
        Connections: >= 0, RequestsPerSecond: >= 0, BytesPerSecond: >= 0 and <= MaxBytesPerSecond,
        Weight: >= 1 and <= MaxWeight,
    };
}
