namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// The state of an etcd key from one revision on, as the checker reconstructs it from a history: either a version of
/// the key, or its absence. Some fields may be unknown until a response reveals them.
/// </summary>
internal sealed class KeyVersion
{
    /// <summary>The revision at which this state began.</summary>
    public required long ModRevision { get; init; }

    /// <summary>False if the key does not exist.</summary>
    public required bool IsPresent { get; init; }

    /// <summary>
    /// The operation that produced this state. Null for the initial state, or if the operation is unknown.
    /// </summary>
    public EtcdOperation? Writer { get; init; }

    /// <summary>The value, or null if unknown.</summary>
    public string? Value { get; private set; }

    /// <summary>
    /// The create revision, or 0 if it is unknown because an earlier write of unknown outcome may have created or
    /// deleted the key.
    /// </summary>
    public long CreateRevision { get; private set; }

    /// <summary>The number of puts since the key was created, or 0 if unknown.</summary>
    public long Version { get; private set; }

    /// <summary>The lease, or -1 if unknown.</summary>
    public long Lease { get; private set; }

    /// <summary>Creates the state of an absent key.</summary>
    public static KeyVersion Absent(long revision, EtcdOperation? writer) => new() { ModRevision = revision, IsPresent = false, Writer = writer };

    /// <summary>Creates the state after a put.</summary>
    /// <param name="revision">The revision.</param>
    /// <param name="value">The value, if it is known.</param>
    /// <param name="lease">The lease, or -1 if it is unknown.</param>
    /// <param name="before">The key's previous state, or null if unknown.</param>
    /// <param name="writer">The operation, if it is known.</param>
    public static KeyVersion Put(long revision, string? value, long lease, KeyVersion? before, EtcdOperation? writer) =>
        new()
        {
            ModRevision = revision,
            IsPresent = true,
            Writer = writer,
            Value = value,
            Lease = lease,
            CreateRevision = before is null ? 0 : before.IsPresent ? before.CreateRevision : revision,
            Version = before is null ? 0 : !before.IsPresent ? 1 : before.Version == 0 ? 0 : before.Version + 1,
        };

    /// <summary>
    /// Compares an observed version with this version. If the two agree, fills in this version's unknown fields from
    /// the observed version.
    /// </summary>
    /// <returns>A description of the difference, or null if there is none.</returns>
    public string? MergeObservation(EtcdKv observed)
    {
        if (observed.Value is not null && Value is not null && observed.Value != Value) { return $"the value {observed.Value} instead of {Value}"; }
        if (CreateRevision != 0 && observed.Create != CreateRevision)
        {
            return $"create revision {observed.Create} instead of {CreateRevision}";
        }

        if (Version != 0 && observed.Version != Version) { return $"version {observed.Version} instead of {Version}"; }
        if (Lease >= 0 && observed.Lease >= 0 && observed.Lease != Lease)
        {
            return $"lease {observed.Lease} instead of {Lease}";
        }

        if ((observed.Version == 1) != (observed.Create == observed.Mod) || observed.Create > observed.Mod
            || observed.Version < 1)
        {
            return $"version {observed.Version} with create revision {observed.Create}, which do not fit together";
        }

        Value ??= observed.Value;
        CreateRevision = observed.Create;
        Version = observed.Version;
        if (Lease < 0) { Lease = observed.Lease; }
        return null;
    }
}
