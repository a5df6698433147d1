using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Computes from a full dump and its increments what <see cref="KvHistoryHash"/> computes from the store they were
/// taken of, at the revision of the last one. It keeps no keys or values, only hashes of each key and change.
/// </summary>
/// <param name="compacted">The store's compacted revision now: at least that of the dumps, at most their last.</param>
public sealed class DumpedHistoryHash(long compacted)
{
    private readonly ChangeHasher _hasher = new();
    private readonly List<HashedChange> _changes = [];
    private readonly Dictionary<UInt128, KeyHistory> _keys = [];

    /// <summary>Reads a dump to its end. The full dump comes first, then the increments in order.</summary>
    public void Add(DumpReader dump)
    {
        while (dump.MoveNext())
        {
            if (!VersionKeys.IsVersion(dump.Key)) { continue; }
            UInt128 id = SipHash.Compute(VersionKeys.Prefix(dump.Key), key: 0);
            var version = new Version(_hasher.Hash(dump.Key, dump.Value), !VersionValue.IsTombstoneValue(dump.Value));
            KeyHistory key = _keys.GetValueOrDefault(id);
            if (version.Change.Revision > compacted)
            {
                _changes.Add(version.Change);
                _keys[id] = key with { Newest = Later(key.Newest, version) };
            }
            else if (dump.Header.IsIncrement && !version.IsPut)
            {
                _keys.Remove(id); // Increments are in order of revision, so no older version follows.
            }
            else
            {
                _keys[id] = new(Later(key.Newest, version), Later(key.Base, version));
            }
        }
    }

    /// <summary>The hash. Call it once, after the last dump.</summary>
    public uint Take()
    {
        // With no key left at the revision, etcd takes the state at the compacted revision as it was.
        bool keepsReplaced = !_keys.Values.Any(static key => key.Newest.IsPut);
        _changes.AddRange(_keys.Values.Where(key => key.Base.IsPut && (keepsReplaced || key.Base == key.Newest))
            .Select(static key => key.Base.Change));
        return ChangeHasher.Combine(_changes);
    }

    private static Version Later(Version a, Version b) => HashedChange.Compare(a.Change, b.Change) > 0 ? a : b;

    private readonly record struct Version(HashedChange Change, bool IsPut);

    // Base is the newest version at or below the compacted revision.
    private readonly record struct KeyHistory(Version Newest, Version Base);
}
