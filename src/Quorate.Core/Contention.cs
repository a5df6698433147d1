using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A key on which transactions have conflicted with a lock or failed a condition.</summary>
/// <param name="Hash">The hash of the key's full lock name, which identifies the key in the lock table.</param>
/// <param name="Name">The first <see cref="Contention.MaxNameBytes"/> bytes of the lock name.</param>
/// <param name="IsTruncated">True if the name was truncated.</param>
/// <param name="FirstConflictAt">The Unix time of the first conflict, in milliseconds.</param>
public sealed record ContendedKey(UInt128 Hash, ImmutableArray<byte> Name, bool IsTruncated, long FirstConflictAt)
{
    /// <summary>The Unix time of the last conflict, in milliseconds.</summary>
    public long LastConflictAt { get; init; }

    /// <summary>The number of times that a transaction found the key locked.</summary>
    public long LockConflicts { get; init; }

    /// <summary>The number of times that a condition on the key was false.</summary>
    public long FailedConditions { get; init; }
}

/// <summary>
/// The keys of a shard on which transactions conflicted most recently, for display in the web console. Each replica
/// keeps its own list in memory, and the list does not affect replicated state. Immutable and thread-safe.
/// </summary>
public sealed class Contention
{
    /// <summary>The maximum number of keys in the list.</summary>
    public const int MaxKeys = 32;

    /// <summary>The length at which a name is truncated.</summary>
    public const int MaxNameBytes = 512;

    /// <summary>A key is dropped from the list after this many milliseconds without a conflict.</summary>
    public const long RetentionMilliseconds = 60_000;

    private readonly ImmutableArray<ContendedKey> _keys; // Ordered by last conflict, most recent first.

    private Contention(ImmutableArray<ContendedKey> keys) => _keys = keys;

    /// <summary>The empty list.</summary>
    public static Contention None { get; } = new([]);

    /// <summary>
    /// Returns the keys whose last conflict is within <see cref="RetentionMilliseconds"/> of the given Unix time. The
    /// clock can move backward, so a conflict whose timestamp is too far in the future is excluded too.
    /// </summary>
    public IEnumerable<ContendedKey> KeysAt(long now) =>
        _keys.Where(key => Math.Abs(now - key.LastConflictAt) < RetentionMilliseconds);

    /// <summary>Returns a copy of the list that includes a new conflict.</summary>
    /// <param name="name">The name of the key's lock.</param>
    /// <param name="hash">The hash of the name.</param>
    /// <param name="isLocked">True if the key was locked, and false if a condition on it failed.</param>
    /// <param name="now">The Unix time in milliseconds.</param>
    public Contention WithConflict(ReadOnlySpan<byte> name, UInt128 hash, bool isLocked, long now)
    {
        ContendedKey key = KeysAt(now).FirstOrDefault(other => other.Hash == hash)
            ?? new(hash, [.. name[..Math.Min(name.Length, MaxNameBytes)]], name.Length > MaxNameBytes, now);
        key = key with
        {
            LastConflictAt = now,
            LockConflicts = key.LockConflicts + (isLocked ? 1 : 0),
            FailedConditions = key.FailedConditions + (isLocked ? 0 : 1),
        };
        return new([key, .. KeysAt(now).Where(other => other.Hash != hash).Take(MaxKeys - 1)]);
    }
}
