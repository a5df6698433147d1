using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>Appends the changes of items to their tables' streams.</summary>
internal static class StreamJournal
{
    /// <summary>Records a change whose two images differ.</summary>
    public static void Follow(TableState state, ItemChange change)
    {
        if (change.Table.Stream is not { } stream) { return; }
        bool records = stream.IsEnabled && state.Sites.Changes.Head.Mode != StreamMode.Shared;
        Append(state, change.Table, records ? RecordOf(state, change, stream.ViewType) : null);
    }

    /// <summary>Trims some old records, and appends one. Returns the highest number in use.</summary>
    /// <param name="state">The machine.</param>
    /// <param name="table">The table with the stream.</param>
    /// <param name="record">The record, or null to only trim.</param>
    /// <param name="horizon">For the stream that sites share, the time up to which its records have aged.</param>
    public static long Append(TableState state, TableDefinition table, StreamRecord? record, long? horizon = null)
    {
        StreamDefinition stream = table.Stream!;
        StreamHead stored = StreamHead.Find(state.Store, stream.Id);
        StreamHead head = state.Retention.TrimSome(table, stored, horizon);
        if (record is not null)
        {
            state.Retention.NoteRecord();
            head = Continued(state, stream, head).Advanced();
            byte[] value = Fields.Encode(record.Write);
            state.Store.Put(StreamRecord.Row(stream.Id, head.Last), value);
            state.WrittenBytes += value.Length;
        }

        if (head != stored) { state.Store.Put(StreamHead.Row(stream.Id), Fields.Encode(head.Write)); }
        return head.Last;
    }

    /// <summary>Ends the open segment of every stream, and starts one in each of the two shards.</summary>
    /// <param name="state">The shard that splits. It keeps all records.</param>
    /// <returns>The rows of the new shard.</returns>
    public static List<(byte[] Key, byte[] Value)> Split(TableState state)
    {
        IStoreWriter store = state.Store;
        List<(byte[], byte[])> rows = [];
        foreach (TableDefinition table in TableQueries.All(store))
        {
            if (table.Stream is not { IsEnabled: true } stream) { continue; }
            StreamHead head = Continued(state, stream, StreamHead.Find(store, stream.Id));
            StreamSegment next = NextSegment(state, stream, head, head.Last + 1);
            byte[] row = StreamHead.Row(stream.Id);
            store.Put(row, Fields.Encode((head with { Segments = head.Segments.Add(next) }).Write));
            rows.Add((row, Fields.Encode(new StreamHead([next], Trimmed: next.Start, TrimAt: 0).Write)));
        }

        return rows;
    }

    public static StreamRecord RecordOf(TableState state, ItemChange change, StreamViewType view) => new(
        state.Clock,
        state.Wall,
        change switch
        {
            { Old: null } => StreamEvent.Insert,
            { New: not null } => StreamEvent.Modify,
            { IsExpiry: true } => StreamEvent.Expire,
            _ => StreamEvent.Remove,
        },
        change.Table.KeyOf(change.New ?? change.Old!),
        view is StreamViewType.OldImage or StreamViewType.NewAndOldImages ? change.Old : null,
        view is StreamViewType.NewImage or StreamViewType.NewAndOldImages ? change.New : null);

    // Starts a segment if the open one must get no more records.
    private static StreamHead Continued(TableState state, StreamDefinition stream, StreamHead head)
    {
        // A lost history may have used the numbers and the generations that follow the stored ones.
        HistoryEpoch epoch = state.History;
        bool isNewEpoch = head.Last < epoch.FirstId && stream.Created < epoch.Milliseconds;

        // The first segment has the date of the stream, but an added site is new to consumers.
        bool isNewSite = head.Last == 0 && stream.IsDated && state.Sites is { IsSite: true, Head.IsFilled: false };
        if (!isNewEpoch && !isNewSite) { return head; }
        StreamSegment next = isNewEpoch
            ? NextSegment(state, stream, head, epoch.FirstId, epoch)
            : NextSegment(state, stream, head, start: 1);
        return head with { Segments = head.Segments.Add(next) };
    }

    private static StreamSegment NextSegment(
        TableState state, StreamDefinition stream, StreamHead head, long start, HistoryEpoch epoch = default)
    {
        long lowest = stream.IsDated || state.Level >= FeatureLevel.DatedStreams
            ? Math.Max(Math.Max(state.Wall, epoch.Milliseconds), StreamSegment.FirstDateOf(stream) + 1)
            : epoch.Number;
        return new(Math.Max(head.Segments[^1].Generation + 1, lowest), state.Head.Slots.First, start, start);
    }
}
