using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>Reads of a view. What they return is copied out of it, and good after the view is disposed.</summary>
/// <remarks>Any thread, each view on one. As linearizable as the view is: it is taken as the state of now.</remarks>
public static class KvQueries
{
    /// <summary>The newest revision: 1 on a new store, then higher with each write that changed something.</summary>
    public static long CurrentRevision(IStoreReader view) => KvMeta.Read(view).Current;

    /// <summary>The oldest revision that can be read; -1 as long as nothing was compacted.</summary>
    public static long CompactedRevision(IStoreReader view) => KvMeta.Read(view).Compacted;

    /// <summary>
    /// No change of this revision or a later one is missing in a view, and every state since it can be read: it is at most
    /// <see cref="CompactedRevision"/>, and less as long as files only know of an earlier compaction.
    /// </summary>
    public static long DroppedBelow(IReadView view)
    {
        ArgumentNullException.ThrowIfNull(view);
        return CompactedRevision(view.Flushed);
    }

    /// <summary>The newest change that is known: its revision, and its place among the changes of that one. Null if there is none.</summary>
    public static (long Revision, uint Number)? LastChange(IStoreReader view)
    {
        Span<byte> upper = stackalloc byte[ChangeKeys.Length];
        ChangeKeys.Write(CurrentRevision(view) + 1, sub: 0, upper);
        using ICursor changes = view.OpenCursor([ChangeKeys.Kind], upper);
        return changes.SeekLast() ? (ChangeKeys.Revision(changes.Key), ChangeKeys.Sub(changes.Key)) : null;
    }

    /// <summary>True if a read asks for keys of a store that a restore is filling, and would find none.</summary>
    public static bool AwaitsRestore(IStoreReader view, in KvNeeds read) =>
        read.What is KvNeeds.Kind.Range or KvNeeds.Kind.Txn && CurrentRevision(view) == 1 && KvRestore.IsRunning(view);

    /// <summary>The alarms that are raised, by type and then by member.</summary>
    public static ImmutableArray<KvAlarm> Alarms(IStoreReader view) => AlarmStore.ReadAll(view);

    /// <summary>Reads one key or a range of keys, as of a revision.</summary>
    /// <param name="view">The state.</param>
    /// <param name="query">The record of a single key refers to the memory of <see cref="RangeQuery.Key"/>.</param>
    /// <returns>With a refusal if <see cref="RequestChecks"/> refuses or the revision cannot be read.</returns>
    public static RangeResult Range(IStoreReader view, in RangeQuery query)
    {
        KvMeta meta = KvMeta.Read(view);
        KvRefusal refusal = RequestChecks.Check(query);
        return refusal == KvRefusal.None
            ? RangeReader.Read(view, query, meta.Current, meta.Compacted)
            : new RangeResult([], More: false, Count: 0, meta.Current, refusal);
    }

    /// <summary>Reads one key as of now, where it lies: the hot path of a door.</summary>
    /// <param name="view">The state. The result refers to its memory, and to the key's.</param>
    /// <param name="key">The key, at least 1 byte.</param>
    /// <param name="place">Gets the key's place in the store appended.</param>
    /// <returns>As a reply to a range over the key.</returns>
    public static KvShortReply Get(IStoreReader view, ReadOnlySpan<byte> key, ByteWriter place)
    {
        KvMeta meta = KvMeta.Read(view);
        bool isLocked = meta.HasLocks && KvLocks.Blocks(view, key, end: default, isWrite: false);
        Span<byte> prefix = place.Reserve(VersionKeys.MaxLength(key.Length));
        prefix = prefix[..(VersionKeys.WritePrefix(key, prefix) + VersionKeys.SuffixBytes)];
        if (!RangeReader.TryFind(view, prefix, meta.Current, out long modRevision, out VersionValue version))
        {
            return new KvShortReply { IsRange = true, Revision = meta.Current, IsLocked = isLocked };
        }

        return new KvShortReply
        {
            IsRange = true,
            Revision = meta.Current,
            IsLocked = isLocked,
            Count = 1,
            HasRecord = true,
            Record = new KvRecordFields
            {
                Key = key,
                Value = version.Value,
                CreateRevision = version.CreateRevision,
                ModRevision = modRevision,
                Version = version.Version,
                Lease = version.Lease,
            },
        };
    }

    /// <summary>Tells a view what <see cref="Get"/> will look up in it or in a later one.</summary>
    /// <param name="view">The view.</param>
    /// <param name="key">As there.</param>
    /// <param name="place">As there.</param>
    public static void ForeseeGet(IStoreReader view, ReadOnlySpan<byte> key, ByteWriter place)
    {
        Span<byte> first = place.Reserve(VersionKeys.MaxLength(key.Length));
        first = first[..(VersionKeys.WritePrefix(key, first) + VersionKeys.SuffixBytes)];
        VersionKeys.WriteSuffix(long.MaxValue, VersionKeys.LastSub, first[^VersionKeys.SuffixBytes..]);
        view.PrefetchFor(VersionKeys.Prefix(first), first);
    }

    /// <summary>Reads the first part of a range, in order of key, and does not look at the rest.</summary>
    /// <param name="view">The state.</param>
    /// <param name="query">Not sorted.</param>
    /// <param name="maxBytes">Most bytes of keys and values; a first record that is larger comes alone.</param>
    /// <returns>
    /// <see cref="RangeResult.Count"/> is of what was read, <see cref="RangeResult.More"/> tells of the rest, and
    /// <see cref="RangeResult.Revision"/> is the one read at. With a refusal as <see cref="Range"/>.
    /// </returns>
    public static RangeResult Page(IStoreReader view, in RangeQuery query, long maxBytes)
    {
        KvMeta meta = KvMeta.Read(view);
        KvRefusal refusal = RequestChecks.Check(query);
        return refusal != KvRefusal.None ? RangeReader.Refused(meta.Current, refusal)
            : query.RangeEnd.IsEmpty
                ? RangeReader.Read(view, query, meta.Current, meta.Compacted) with { Revision = query.Revision <= 0 ? meta.Current : query.Revision }
            : RangeReader.ReadAll(view, new RangeWalk(view, query, memory: null, maxBytes, beyond: null) { IsPage = true });
    }
}
