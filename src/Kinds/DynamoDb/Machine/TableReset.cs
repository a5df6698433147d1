using Quorate.Core;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine;

/// <summary>
/// Resets a shard. A table that is still as the seed has defined it is only emptied, so that its stream continues. A
/// sharded keyspace loses all tables, because rows of their indexes may be on their way between the shards.
/// </summary>
internal static class TableReset
{
    public static byte[][] Definitions() => [All(RowKind.Table), All(RowKind.AccessKey)];

    public static void Apply(TableState state)
    {
        IStoreWriter store = state.Store;
        Baseline.Restore(store, All(RowKind.AccessKey));
        List<byte[]> seeded = Baseline.All(store, All(RowKind.Table))
            .ConvertAll(static row => ShapeOf(Fields.Whole(row.Value, TableDefinition.Read)));
        List<(long Id, StreamHead Head)> streams = [];

        // The other shards copy the catalogue from the first. A table precedes its retired streams.
        foreach (TableDefinition table in state.Head.Slots.First == 0 ? TableQueries.All(store) : [])
        {
            byte[] shape = ShapeOf(table);
            if (state.Head.IsSharded || !seeded.Exists(one => one.SequenceEqual(shape)))
            {
                state.Catalogue.Delete(table);
            }
            else if (table.Stream is { } stream) { streams.Add((stream.Id, StreamHead.Find(store, stream.Id))); }
        }

        store.DeleteRange(TableRows.SlotStart(state.Head.Slots.First), TableRows.SlotStart(state.Head.LastSlot + 1));
        RowKind[] derived = [RowKind.SlotMark, RowKind.Expiry, RowKind.StreamHead, RowKind.StreamRecord];
        foreach (RowKind kind in derived) { Baseline.Clear(store, All(kind)); }
        state.Marks.Open(store);
        foreach ((long id, StreamHead head) in streams)
        {
            var empty = new StreamHead([.. head.Segments.Select(one => one with { Start = one.Last })], head.Last, 0);
            store.Put(StreamHead.Row(id), Fields.Encode(empty.Write));
        }
    }

    private static byte[] All(RowKind kind) => [TableRows.OfShard, (byte)kind];

    // Leaves out what differs if the seed has created the table a second time.
    private static byte[] ShapeOf(TableDefinition table) => Fields.Encode((table with
    {
        Id = 0,
        Version = 0,
        Seed = 0,
        Created = 0,
        Indexes = [.. table.Indexes.Select(static index => index with { Id = 0 })],
        Stream = table.Stream is { } stream ? stream with { Id = 0, Created = 0 } : null,
        Expiry = table.Expiry is { } expiry ? expiry with { Id = 0 } : null,
    }).Write);
}
