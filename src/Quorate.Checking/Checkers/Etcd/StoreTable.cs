namespace Quorate.Checking.Checkers.Etcd;

/// <summary>A change of one key, which a watch must deliver.</summary>
/// <param name="Revision">The revision of the change.</param>
/// <param name="Key">The key.</param>
/// <param name="IsPut">True for a put, false for a deletion.</param>
/// <param name="IsCertain">True if the change certainly happened, false if it only may have happened.</param>
/// <param name="After">The key's state after the change.</param>
/// <param name="Before">The key's state at the previous revision, or null if unknown.</param>
internal sealed record Change(long Revision, string Key, bool IsPut, bool IsCertain, KeyVersion After, KeyVersion? Before);

/// <summary>
/// The etcd store's state during a replay. Keys are identified by their index in <see cref="Keys"/>. A key's state is
/// uncertain if it may have changed at a missing revision (a gap), which is a revision that no acknowledged write
/// created.
/// </summary>
internal sealed class StoreTable
{
    private readonly KeyVersion[] _versions;

    // For each key: the last revision that may have set or deleted the key without any client observing the change.
    private readonly long[] _lastPossiblePutRevision;
    private readonly long[] _lastPossibleDeleteRevision;

    // For each key: the first gap at which the key may have been set or deleted by a write of unknown outcome that has
    // no assigned revision.
    private readonly long[] _firstPossiblePutGap;
    private readonly long[] _firstPossibleDeleteGap;

    // All changes so far, including uncertain ones.
    private readonly List<Change> _changes = [];
    private long _lastUnassignedGap; // The last replayed gap that is not assigned to any write.

    /// <param name="keys">All keys of the history, sorted by UTF-16 code unit.</param>
    public StoreTable(string[] keys)
    {
        Keys = keys;
        _versions = [.. keys.Select(_ => KeyVersion.Absent(RevisionOrder.InitialRevision, writer: null))];
        _lastPossiblePutRevision = new long[keys.Length];
        _lastPossibleDeleteRevision = new long[keys.Length];
        _firstPossiblePutGap = [.. keys.Select(_ => long.MaxValue)];
        _firstPossibleDeleteGap = [.. keys.Select(_ => long.MaxValue)];
    }

    /// <summary>All keys of the history, sorted.</summary>
    public string[] Keys { get; }

    /// <summary>All changes so far, in order of revision.</summary>
    public IReadOnlyList<Change> Changes => _changes;

    /// <summary>
    /// Records that a write of unknown outcome may have set or deleted the keys, at any missing revision from
    /// <paramref name="fromGap"/> on.
    /// </summary>
    public void MarkPossibleWrite(KeySpan span, long fromGap, bool isPut)
    {
        long[] from = isPut ? _firstPossiblePutGap : _firstPossibleDeleteGap;
        (int first, int end) = span.IndexRangeIn(Keys);
        for (int key = first; key < end; key++) { from[key] = Math.Min(from[key], fromGap); }
    }

    /// <summary>The key's newest certain version.</summary>
    public KeyVersion this[int key] => _versions[key];

    /// <summary>True if the key may have been set since its newest certain version.</summary>
    public bool MayBePut(
        int key) => MayHaveChangedInGap(key, _firstPossiblePutGap)
            || _lastPossiblePutRevision[key] > _versions[key].ModRevision;

    /// <summary>True if the key may have been deleted since its newest certain version.</summary>
    public bool MayBeDeleted(int key) =>
        MayHaveChangedInGap(key, _firstPossibleDeleteGap)
            || _lastPossibleDeleteRevision[key] > _versions[key].ModRevision;

    /// <summary>True if an unobserved put may have set the key at the given revision or at a later revision.</summary>
    public bool MayBePutSince(int key, long revision) => _lastPossiblePutRevision[key] >= revision;

    /// <summary>Returns the key's state, or null if it is uncertain.</summary>
    public KeyVersion? VersionIfCertain(int key) => MayBePut(key) || MayBeDeleted(key) ? null : _versions[key];

    /// <summary>True if the key certainly exists.</summary>
    public bool IsCertainlyPresent(int key) => _versions[key].IsPresent && !MayBeDeleted(key);

    /// <summary>True if the key may exist.</summary>
    public bool MayBePresent(int key) => _versions[key].IsPresent || MayBePut(key);

    /// <summary>Sets a key.</summary>
    public void Put(int key, long revision, string? value, long lease, EtcdOperation? writer)
    {
        KeyVersion? before = VersionIfCertain(key);
        var after = KeyVersion.Put(revision, value, lease, before, writer);
        Record(new Change(revision, Keys[key], IsPut: true, IsCertain: true, after, StateBeforeRevision(key, revision, before)));
        _versions[key] = after;
    }

    /// <summary>Deletes a key if it may exist.</summary>
    public void Delete(int key, long revision, EtcdOperation? writer)
    {
        if (!MayBePresent(key)) { return; }
        KeyVersion? before = VersionIfCertain(key);
        var after = KeyVersion.Absent(revision, writer);
        Record(new Change(revision, Keys[key], IsPut: false, IsCertain: IsCertainlyPresent(key), after, StateBeforeRevision(key, revision, before)));
        _versions[key] = after;
    }

    /// <summary>Records that a revision may have changed a key.</summary>
    public void MarkUncertain(int key, long revision, bool mayBePut, bool mayBeDeleted)
    {
        if (mayBePut)
        {
            _lastPossiblePutRevision[key] = revision;
            Record(new Change(revision, Keys[key], IsPut: true, IsCertain: false, KeyVersion.Put(revision, null, lease: -1, null, null), null));
        }

        if (mayBeDeleted)
        {
            _lastPossibleDeleteRevision[key] = revision;
            Record(new Change(revision, Keys[key], IsPut: false, IsCertain: false, KeyVersion.Absent(revision, null), null));
        }
    }

    /// <summary>Advances past a missing revision that is not assigned to any write.</summary>
    public void AdvancePastUnassignedGap(long revision) => _lastUnassignedGap = revision;

    private bool MayHaveChangedInGap(int key, long[] gapsFrom) => _lastUnassignedGap > _versions[key].ModRevision && _lastUnassignedGap >= gapsFrom[key];

    // If a transaction changes a key twice, a watch still reports the state before the transaction as the previous
    // version.
    private KeyVersion? StateBeforeRevision(int key, long revision, KeyVersion? before) =>
        _versions[key].ModRevision == revision ? _changes.FindLast(c => c.Revision == revision && c.Key == Keys[key])?.Before : before;

    private void Record(Change change) => _changes.Add(change);
}
