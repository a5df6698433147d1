namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// The state of an etcd key from one revision on, as the checker reconstructs it from a history: either a version of
/// the key, or its absence. Some fields may be unknown until a response reveals them.
/// </summary>
internal sealed class KeyVersion
{
    /// <summary>The revision at which this state began.</summary>
    public required long Since { get; init; }

    /// <summary>False if the key does not exist.</summary>
    public required bool IsPresent { get; init; }

    /// <summary>The operation that produced this state. Null for the initial state, or if it is unknown.</summary>
    public EtcdOperation? By { get; init; }

    /// <summary>The value, or null if unknown.</summary>
    public string? Value { get; private set; }

    /// <summary>
    /// The create revision, or 0 if unknown because a write of unknown outcome may have come earlier.
    /// </summary>
    public long Create { get; private set; }

    /// <summary>The number of puts since the key was created, or 0 if unknown.</summary>
    public long Version { get; private set; }

    /// <summary>The lease, or -1 if unknown.</summary>
    public long Lease { get; private set; }

    /// <summary>Creates the state of an absent key.</summary>
    public static KeyVersion Absent(long since, EtcdOperation? by) => new() { Since = since, IsPresent = false, By = by };

    /// <summary>Creates the state after a put.</summary>
    /// <param name="since">The revision.</param>
    /// <param name="value">The value, if it is known.</param>
    /// <param name="lease">The lease, or -1.</param>
    /// <param name="before">The key's previous state, or null if unknown.</param>
    /// <param name="by">The operation, if it is known.</param>
    public static KeyVersion Put(long since, string? value, long lease, KeyVersion? before, EtcdOperation? by) => new()
    {
        Since = since,
        IsPresent = true,
        By = by,
        Value = value,
        Lease = lease,
        Create = before is null ? 0 : before.IsPresent ? before.Create : since,
        Version = before is null ? 0 : !before.IsPresent ? 1 : before.Version == 0 ? 0 : before.Version + 1,
    };

    /// <summary>
    /// Compares an observed version with this one. If they agree, it fills in the unknown fields from the observation.
    /// </summary>
    /// <returns>A description of the difference, or null if there is none.</returns>
    public string? Differs(EtcdKv seen)
    {
        if (seen.Value is not null && Value is not null && seen.Value != Value) { return $"the value {seen.Value} instead of {Value}"; }
        if (Create != 0 && seen.Create != Create) { return $"create revision {seen.Create} instead of {Create}"; }
        if (Version != 0 && seen.Version != Version) { return $"version {seen.Version} instead of {Version}"; }
        if (Lease >= 0 && seen.Lease >= 0 && seen.Lease != Lease) { return $"lease {seen.Lease} instead of {Lease}"; }
        if ((seen.Version == 1) != (seen.Create == seen.Mod) || seen.Create > seen.Mod || seen.Version < 1)
        {
            return $"version {seen.Version} with create revision {seen.Create}, which do not fit together";
        }

        Value ??= seen.Value;
        Create = seen.Create;
        Version = seen.Version;
        if (Lease < 0) { Lease = seen.Lease; }
        return null;
    }
}
