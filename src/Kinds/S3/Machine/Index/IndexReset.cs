using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Machine.Index;

/// <summary>Resets the index. Without a savepoint, all buckets are deleted. Object locks prevent nothing.</summary>
internal static class IndexReset
{
    public static void Apply(IndexState state, LogIndex entry, ByteWriter fences)
    {
        IStoreWriter store = state.Store;
        ulong last = (ulong)state.Head.Sequence;
        foreach (Outbox outbox in Outbox.All(store))
        {
            new RelayCursor(outbox.Key.ToBytes(), last, last).Write(fences);
        }

        if (Baseline.Restore(store, IndexRows.AccessKey("")))
        {
            int keys = AccessKeyQueries.All(store).Count;
            state.Head = state.Head with { Keys = keys, KeyRevision = state.Head.KeyRevision + 1 };
        }

        state.Finish(store);
        Clear(store, RowKind.Event, RowKind.Outbox);
        if (!TryRollBack(state, entry)) { Empty(state); }
    }

    private static void Empty(IndexState state)
    {
        IStoreWriter store = state.Store;
        state.Savepoint.Release(store);
        List<StoredBody> bodies = BodyQueries.Bodies(store, max: int.MaxValue);
        Baseline.Clear(store, [IndexRows.OfSlot]);
        Clear(store, RowKind.Bucket, RowKind.Due, RowKind.Grace);
        Reopen(state, buckets: 0);

        // The bodies stay listed until the reaper takes them, because it respects the holds of backups.
        foreach (StoredBody body in bodies)
        {
            state.Put(IndexRows.Body(body.Id), body.Chunks, static (chunks, to) => to.Chunks(chunks));
            state.Reaper.RemoveAfterGrace(new(ContentKind.Chunks, body.Id));
        }
    }

    private static bool TryRollBack(IndexState state, LogIndex entry)
    {
        IStoreWriter store = state.Store;
        if (Savepoint.MarkOf(store) == default || Savepoint.Changes(store) is not { } changes) { return false; }
        HashSet<ContentRef> returning =
        [
            .. changes.Where(static one =>
                    one.Old is not null && IndexRows.KindOf(one.Key) is RowKind.Current or RowKind.Version)
                .Select(static one => ObjectVersion.Read(IndexRows.KeyIn(one.Key), one.Old).Content)
                .Where(static content => content.Kind is ContentKind.Chunks or ContentKind.Parts),
        ];

        // After its grace period, the chunks of a deleted object may be gone.
        if (returning.Any(one => one.Kind == ContentKind.Parts || BodyQueries.Find(store, one.Id) is null))
        {
            return false;
        }

        state.Reaper.Cancel(returning);
        long buckets = state.Head.Buckets;
        foreach ((byte[] key, byte[]? old) in changes)
        {
            RowKind kind = IndexRows.KindOf(key);
            if (kind == RowKind.Bucket) { buckets += (old is null ? 0 : 1) - (store.TryGet(key, out _) ? 1 : 0); }
            if (kind == RowKind.Bucket && old is not null)
            {
                // Doors cache documents by revision, and no entry raises that by more than one.
                var bucket = Bucket.Read(IndexRows.NameIn(key), old);
                bucket = bucket with { Revision = bucket.Revision + (long)entry.Value };
                state.Put(key, bucket, static (value, to) => value.Write(to));
            }
            else if (kind != RowKind.Body) { Savepoint.Undo(store, key, old); }
            else if (old is null) { state.Reaper.RemoveAfterGrace(new(ContentKind.Chunks, IndexRows.BodyIn(key))); }
        }

        Savepoint.ForgetChanges(store);
        Reopen(state, buckets);
        return true;
    }

    private static void Reopen(IndexState state, long buckets)
    {
        state.Head = state.Head with { Buckets = buckets };
        state.Finish(state.Store);
        state.Open(state.Store);
    }

    private static void Clear(IStoreWriter store, params RowKind[] kinds)
    {
        foreach (RowKind kind in kinds) { Baseline.Clear(store, [IndexRows.OfIndex, (byte)kind]); }
    }
}
