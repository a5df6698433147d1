using Quorate.Core;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>Deletes the records of streams after 24 hours of the shard's clock.</summary>
internal sealed class StreamRetention(TableState state)
{
    private const long KeptMilliseconds = 24 * 60 * 60 * 1000;
    private const int BytesPerStep = 4 * 1024 * 1024;
    private const int BytesPerRow = 2048; // Deleting a row costs as much as reading so many bytes.

    // Each write may trim more than it adds, so that the journal shrinks after a burst.
    private const int MaxTrimmedPerWrite = 8;

    private bool _waitsForSites;

    /// <summary>Trims what writes have left. A position is the id of a table or of a retired stream.</summary>
    public Cleanup Cleanup => field ??= new(interval: 10_000, Step);

    /// <summary>Returns when the oldest record of each stream expires. Deleted streams may be among them.</summary>
    public static IEnumerable<long> Expiries(IStoreReader view) => TableRows.All(view, RowKind.StreamHead)
        .Select(row => ExpiryOf(view, TableRows.OwnerOf(row.Key), Fields.Whole(row.Value, StreamHead.Read)))
        .OfType<long>();

    public void Open(IStoreReader store) => Cleanup.Reset(Expiries(store).Min(static expiry => (long?)expiry));

    /// <summary>Notes that the current command has appended a record.</summary>
    public void NoteRecord() => Cleanup.RecordExpiry(state.Clock + KeptMilliseconds);

    /// <summary>Notes a site's delivery, which may release expired records.</summary>
    public void NoteDelivery()
    {
        if (_waitsForSites) { Cleanup.RecordExpiry(state.Clock); }
        _waitsForSites = false;
    }

    /// <summary>Trims a few records before a write, and returns the head that the caller must store.</summary>
    /// <param name="table">The table with the stream.</param>
    /// <param name="head">The stream's state.</param>
    /// <param name="horizon">For the stream that sites share, the time up to which its records have aged.</param>
    public StreamHead TrimSome(TableDefinition table, StreamHead head, long? horizon)
    {
        long bytes = long.MaxValue;
        return Trim(table, head, horizon, MaxTrimmedPerWrite, ref bytes);
    }

    private static long? ExpiryOf(IStoreReader view, long streamId, StreamHead head)
    {
        if (head.Trimmed >= head.Last) { return null; }
        using ICursor rows =
            view.OpenCursor(StreamRecord.Row(streamId, head.Trimmed + 1), StreamRecord.Row(streamId, head.Last + 1));
        return rows.SeekFirst() ? Math.Max(head.TrimAt, StreamRecord.ClockOf(rows.Value) + KeptMilliseconds) : null;
    }

    private byte[] Step(ReadOnlySpan<byte> position, long clock, IStoreWriter store)
    {
        state.Begin(store, clock, stamp: default);
        var from = new ByteReader(position);
        (long first, long bytes, long? horizon) = (from.Natural(), BytesPerStep, StreamSources.Horizon(store, clock));
        foreach (TableDefinition owner in TableQueries.All(store))
        {
            if (owner.Id < first || owner.Stream is not { } stream) { continue; }
            StreamHead head = StreamHead.Find(store, stream.Id);
            long? expiry = ExpiryOf(store, stream.Id, head);
            if (expiry <= (horizon ?? clock))
            {
                TableDefinition table = owner with { Id = owner.Retirement?.TableId ?? owner.Id };
                head = Trim(table, head, horizon, int.MaxValue, ref bytes);
                store.Put(StreamHead.Row(stream.Id), Fields.Encode(head.Write));
                if (bytes <= 0) { return Fields.Encode(to => to.Natural(owner.Id)); }
                expiry = ExpiryOf(store, stream.Id, head);
            }

            if (expiry > clock) { Cleanup.RecordExpiry(expiry.Value); }
            else { _waitsForSites |= expiry is not null; }
        }

        return [];
    }

    private StreamHead Trim(TableDefinition table, StreamHead head, long? horizon, int rows, ref long bytes)
    {
        long now = horizon ?? state.Clock;
        if (now < head.TrimAt) { return head; }
        for (; rows > 0 && bytes > 0 && head.Trimmed < head.Last; rows--, bytes -= BytesPerRow)
        {
            byte[] row = StreamRecord.Row(table.Stream!.Id, head.Trimmed + 1);
            if (state.Store.TryGet(row, out ReadOnlySpan<byte> value))
            {
                long due = StreamRecord.ClockOf(value) + KeptMilliseconds;
                if (now < due) { return head with { TrimAt = due }; }
                bytes -= value.Length;
                if (horizon is not null)
                {
                    DeliverRecords.Forget(state, table, head.Trimmed + 1, Fields.Whole(value, StreamRecord.Read).Key);
                }

                state.Store.Delete(row);
            }

            head = head with { Trimmed = head.NextToTrim() };
        }

        return head;
    }
}
