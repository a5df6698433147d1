using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>Answers ranges from the versions in a store.</summary>
internal static class RangeReader
{
    /// <summary>User keys up to here are looked up without an allocation; larger ones take an array.</summary>
    public const int StackKeyBytes = 256;

    /// <param name="store">The versions.</param>
    /// <param name="query">Checked by <see cref="RequestChecks"/>.</param>
    /// <param name="current">The newest revision to be seen.</param>
    /// <param name="compacted">The oldest revision to be seen.</param>
    public static RangeResult Read(IStoreReader store, in RangeQuery query, long current, long compacted)
    {
        if (RevisionGaps.IsLost(store, query.Revision, current)) { return Refused(current, KvRefusal.Compacted); }
        if (!query.RangeEnd.IsEmpty) { return ReadAll(store, new RangeWalk(query, current, compacted)); }
        long revision = query.Revision <= 0 ? current : query.Revision;
        return revision > current ? Refused(current, KvRefusal.FutureRevision)
            : revision < compacted ? Refused(current, KvRefusal.Compacted)
            : ReadOne(store, query, revision, current);
    }

    /// <summary>Walks to the end at once.</summary>
    public static RangeResult ReadAll(IStoreReader store, RangeWalk walk)
    {
        bool isDone = walk.Step(store, long.MaxValue);
        Invariant.Holds(isDone, $"a step without an end has ended");
        return walk.Take();
    }

    /// <summary>Finds a key's newest version at or below a revision. False also if that is a tombstone.</summary>
    /// <param name="store">The versions.</param>
    /// <param name="prefix">The key's prefix, and room for the suffix, which is written here. What is found may refer to it.</param>
    /// <param name="revision">The revision.</param>
    /// <param name="modRevision">The version's revision.</param>
    /// <param name="version">Valid as long as the store's answers.</param>
    /// <param name="withValue">False leaves the version's value empty, and reads no value file.</param>
    public static bool TryFind(
        IStoreReader store, Span<byte> prefix, long revision, out long modRevision, out VersionValue version,
        bool withValue = true)
    {
        VersionKeys.WriteSuffix(revision, VersionKeys.LastSub, prefix[^VersionKeys.SuffixBytes..]);
        bool found;
        ReadOnlySpan<byte> key;
        if (withValue)
        {
            found = store.TryGetFirst(VersionKeys.Prefix(prefix), prefix, out key, out ReadOnlySpan<byte> value);
            version = found ? VersionValue.Read(value) : default;
        }
        else
        {
            found = store.TryGetFirstHead(VersionKeys.Prefix(prefix), prefix, out key, out ValueHead head);
            version = found ? VersionValue.Read(head) : default;
        }

        modRevision = found ? VersionKeys.Revision(key) : 0;
        return found && !version.IsTombstone;
    }

    /// <summary>True if a key exists at a revision.</summary>
    public static bool Exists(IStoreReader store, ReadOnlySpan<byte> userKey, long revision) =>
        TryFind(store, VersionKeys.PrefixOf(userKey, VersionKeys.SuffixBytes), revision, out _, out _, false);

    /// <summary>No answer.</summary>
    public static RangeResult Refused(long current, KvRefusal refusal) => new([], More: false, Count: 0, current, refusal);

    private static RangeResult ReadOne(IStoreReader store, in RangeQuery query, long revision, long current)
    {
        int most = VersionKeys.MaxLength(query.Key.Length);
        Span<byte> buffer = query.Key.Length <= StackKeyBytes ? stackalloc byte[most] : new byte[most];
        buffer = buffer[..(VersionKeys.WritePrefix(query.Key.Span, buffer) + VersionKeys.SuffixBytes)];
        bool withValue = !query.CountOnly && !query.KeysOnly;
        if (!TryFind(store, buffer, revision, out long modRevision, out VersionValue version, withValue))
        {
            return new RangeResult([], More: false, Count: 0, current, KvRefusal.None);
        }

        if (query.CountOnly || !query.PassesFilters(version.CreateRevision, modRevision))
        {
            return new RangeResult([], More: false, Count: 1, current, KvRefusal.None);
        }

        KeyValueRecord[] records =
        [
            new(
                query.Key,
                query.KeysOnly ? default : version.Value.ToArray(),
                version.CreateRevision,
                modRevision,
                version.Version,
                version.Lease),
        ];
        return new RangeResult(
            ImmutableCollectionsMarshal.AsImmutableArray(records), More: false, Count: 1, current, KvRefusal.None);
    }
}
