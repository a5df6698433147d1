using Quorate.Core;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Events;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.S3.Machine.Index;

/// <summary>Resets the index. No client holds on to a bucket, so all are deleted, whatever their locks.</summary>
internal static class IndexReset
{
    public static void Apply(IndexState state, ByteWriter fences)
    {
        IStoreWriter store = state.Store;
        ulong last = (ulong)state.Head.Sequence;
        foreach (Outbox outbox in Outbox.All(store))
        {
            new RelayCursor(outbox.Key.ToBytes(), last, last).Write(fences);
        }

        state.Head = state.Head with { Buckets = 0 };
        if (Baseline.Restore(store, IndexRows.AccessKey("")))
        {
            int keys = AccessKeyQueries.All(store).Count;
            state.Head = state.Head with { Keys = keys, KeyRevision = state.Head.KeyRevision + 1 };
        }

        state.Finish(store);
        List<StoredBody> bodies = BodyQueries.Bodies(store, max: int.MaxValue);
        Baseline.Clear(store, [IndexRows.OfSlot]);
        foreach (RowKind kind in (RowKind[])[RowKind.Bucket, RowKind.Due, RowKind.Grace, RowKind.Event, RowKind.Outbox])
        {
            Baseline.Clear(store, [IndexRows.OfIndex, (byte)kind]);
        }

        // The bodies stay listed until the reaper takes them, because it respects the holds of backups.
        state.Open(store);
        foreach (StoredBody body in bodies)
        {
            state.Put(IndexRows.Body(body.Id), body.Chunks, static (chunks, to) => to.Chunks(chunks));
            state.Reaper.RemoveAfterGrace(new(ContentKind.Chunks, body.Id));
        }
    }
}
