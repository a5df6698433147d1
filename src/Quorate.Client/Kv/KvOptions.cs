namespace Quorate.Client;

/// <summary>The field by which a range is sorted.</summary>
public enum SortBy
{
    /// <summary>The key.</summary>
    Key = 0,

    /// <summary>The version: the number of changes since creation.</summary>
    Version = 1,

    /// <summary>The revision at which the key was created.</summary>
    CreateRevision = 2,

    /// <summary>The revision at which the key was last modified.</summary>
    ModRevision = 3,

    /// <summary>The value.</summary>
    Value = 4,
}

/// <summary>
/// Options for reading a range. By default, a read is linearizable and returns all keys at the current revision, sorted
/// by key.
/// </summary>
public sealed record RangeOptions
{
    /// <summary>The maximum number of keys to return, or 0 for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>
    /// The revision to read at, or 0 for the current one. A compacted revision fails with
    /// <see cref="CompactedException"/>.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>The field to sort by.</summary>
    public SortBy SortBy { get; init; }

    /// <summary>Sorts in descending order.</summary>
    public bool Descending { get; init; }

    /// <summary>Lets one member serve the read locally. This is faster, but the result may be stale.</summary>
    public bool Serializable { get; init; }

    /// <summary>
    /// The consistency level. If null (the default), the read is linearizable unless <see cref="Serializable"/> is set.
    /// It has no effect within a transaction.
    /// </summary>
    public ReadLevel? Level { get; init; }

    /// <summary>Returns the keys without their values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Returns only the number of keys.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Returns only keys last modified at or after this revision. 0 disables the filter.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Returns only keys last modified at or before this revision. 0 disables the filter.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Returns only keys created at or after this revision. 0 disables the filter.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Returns only keys created at or before this revision. 0 disables the filter.</summary>
    public long MaxCreateRevision { get; init; }
}

/// <summary>Options for writing a key.</summary>
public sealed record PutOptions
{
    /// <summary>The lease to attach the key to. With 0, the key is detached from any lease that it had.</summary>
    public long LeaseId { get; init; }

    /// <summary>Returns the previous key and value.</summary>
    public bool Previous { get; init; }

    /// <summary>Keeps the current value and changes only the lease. The key must exist. Pass an empty value.</summary>
    public bool KeepValue { get; init; }

    /// <summary>Keeps the current lease. The key must exist.</summary>
    public bool KeepLease { get; init; }
}
