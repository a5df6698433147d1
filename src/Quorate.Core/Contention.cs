using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A key on which transactions have conflicted with a lock or failed a condition.</summary>
/// <param name="Hash">The hash of the untruncated name by which the lock table identifies the key.</param>
/// <param name="Name">The first <see cref="Contention.MaxNameBytes"/> bytes of that name.</param>
/// <param name="IsTruncated">True if the name was truncated.</param>
/// <param name="FirstConflictAt">The Unix time of the first conflict, in milliseconds.</param>
public sealed record ContendedKey(UInt128 Hash, ImmutableArray<byte> Name, bool IsTruncated, long FirstConflictAt)
{
    /// <summary>The Unix time of the last conflict, in milliseconds.</summary>
    public long LastConflictAt { get; init; }

    /// <summary>How often a transaction found the key locked.</summary>
    public long LockConflicts { get; init; }

    /// <summary>How often a condition on the key was false.</summary>
    public long FailedConditions { get; init; }
}

/// <summary>
/// The keys of a shard on which transactions conflicted most recently, for display in the web console. Each replica
/// keeps its own record in memory, and it does not affect replicated state. It is immutable, so any thread may read it.
/// </summary>
public sealed class Contention
{
    /// <summary>The maximum number of keys in the record.</summary>
    public const int MaxKeys = 32;

    /// <summary>The length at which a name is truncated.</summary>
    public const int MaxNameBytes = 512;

    /// <summary>A key expires after this time without a conflict.</summary>
    public const long RetentionMilliseconds = 60_000;

    private readonly ImmutableArray<ContendedKey> _keys; // The latest first.

    private Contention(ImmutableArray<ContendedKey> keys) => _keys = keys;

    /// <summary>The empty record.</summary>
    public static Contention None { get; } = new([]);

    /// <summary>
    /// Returns the keys that have not expired at a Unix time. Timestamps can move backward, so keys that are too far in
    /// the future expire too.
    /// </summary>
    public IEnumerable<ContendedKey> KeysAt(
        long now) => _keys.Where(key => Math.Abs(now - key.LastConflictAt) < RetentionMilliseconds);

    /// <summary>Returns the record with one more conflict.</summary>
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
