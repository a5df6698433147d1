using Quorate.Core;

namespace Quorate.Replication;

/// <summary>The guarantee of a <see cref="ReadLevel"/>.</summary>
public enum ReadKind : byte
{
    /// <summary>Sees every write that was acknowledged before the read began.</summary>
    Linearizable,

    /// <summary>Sees what this node has applied, however stale that is.</summary>
    Local,

    /// <summary>Sees at least what its session has seen.</summary>
    Session,

    /// <summary>Sees every write that was acknowledged at least a given interval before the view was opened.</summary>
    Bounded,

    /// <summary>Misses at most a given number of entries, plus the writes of the last second.</summary>
    BoundedEntries,
}

/// <summary>
/// The consistency level of a read, linearizable by default. A read may get a stronger level, but never a weaker level.
/// </summary>
public readonly record struct ReadLevel
{
    private ReadLevel(
        ReadKind kind, long maxStaleness = 0, SessionToken? seen = null, Func<IReadView, ulong>? position = null) =>
        (Kind, MaxStaleness, Seen, Position) = (kind, maxStaleness, seen, position);

    /// <summary>Sees every write that was acknowledged before the read began.</summary>
    public static ReadLevel Linearizable => default;

    /// <summary>Sees what this node has applied.</summary>
    public static ReadLevel Local => new(ReadKind.Local);

    /// <summary>The guarantee.</summary>
    public ReadKind Kind { get; }

    /// <summary>For a bounded read: the maximum staleness, in milliseconds or in entries.</summary>
    public long MaxStaleness { get; }

    /// <summary>For a session read: what the session has seen.</summary>
    public SessionToken? Seen { get; }

    /// <summary>
    /// Returns a view's position in the unit of the session token; null if the token counts log entries.
    /// </summary>
    public Func<IReadView, ulong>? Position { get; }

    /// <summary>A read that is stale by at most this time.</summary>
    public static ReadLevel Bounded(TimeSpan age) => new(ReadKind.Bounded, (long)age.TotalMilliseconds);

    /// <summary>A read that is at most this number of entries behind.</summary>
    public static ReadLevel BoundedEntries(long entries) => new(ReadKind.BoundedEntries, entries);

    /// <summary>A read that sees at least what its session has seen.</summary>
    /// <param name="seen">What the session has seen.</param>
    /// <param name="position">
    /// Returns the position of an open view, if the token does not count log entries. The function may be called on any
    /// thread.
    /// </param>
    public static ReadLevel Session(SessionToken seen, Func<IReadView, ulong>? position = null) => new(ReadKind.Session, 0, seen, position);

    /// <summary>True if the view provably has everything that the session has seen of this shard.</summary>
    internal bool IsSatisfiedBy(IReadView view, ShardId shard, KeyspaceList keyspaces) =>
        Seen!.TryGetPosition(shard, keyspaces, out ulong minimum) && (minimum == 0 || (Position?.Invoke(view) ?? view.AppliedIndex.Value) >= minimum);
}

/// <summary>The consistency level at which a read was served: the requested level or a stronger level.</summary>
/// <param name="Kind">The level.</param>
/// <param name="Staleness">
/// For a bounded read: the upper bound on the view's staleness, in milliseconds or in entries.
/// </param>
public readonly record struct ServedLevel(ReadKind Kind, long Staleness);
