using Quorate.Core;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine;

/// <summary>
/// Resets a shard. A table that is still as the seed has defined it stays, so that its stream continues. A
/// sharded keyspace that cannot roll back loses all tables, because rows of their indexes may be on their way between
/// the shards.
/// </summary>
internal static class TableReset
{
    // It has the outbox position that the last rollback must deliver.
    private static byte[] DeliveryRow => Baseline.Temporary([]);

    public static byte[][] Definitions() => [All(RowKind.Table), All(RowKind.AccessKey)];

    /// <summary>Writes the note of a savepoint, and returns the number of items. Null refuses the savepoint.</summary>
    public static long? Describe(TableState state, ByteWriter note)
    {
        if (state.Sites.IsSite) { return null; }

        // The seed's items are no changes that a test should see. A restored stream is the user's until a reset.
        if (state.History == default || state.Store.TryGet(Baseline.Row('r'), out _))
        {
            EmptyStreams(state, TableQueries.All(state.Store));
        }

        note.Slots(state.Head.Slots);
        foreach (long owner in OwnersOf(state)) { note.Natural(owner); }
        HashSet<long> tables = [.. TableQueries.All(state.Store).Select(static table => table.Id)];
        long items = 0;
        using ICursor rows = state.Store.OpenCursor(
            TableRows.SlotStart(state.Head.Slots.First), TableRows.SlotStart(state.Head.LastSlot + 1));
        for (bool has = rows.SeekFirst(); has; has = rows.Next())
        {
            if (TableRows.KindOf(rows.Key) == RowKind.Item && tables.Contains(TableRows.OwnerOf(rows.Key))) { items++; }
        }

        return items;
    }

    public static void Apply(TableState state)
    {
        IStoreWriter store = state.Store;
        Baseline.Restore(store, All(RowKind.AccessKey));
        List<byte[]> seeded = Baseline.All(store, All(RowKind.Table))
            .ConvertAll(static row => ShapeOf(Fields.Whole(row.Value, TableDefinition.Read)));
        bool keepsTables = !state.Head.IsSharded || Savepoint.NoteOf(store) is not null;
        DeleteTables(state, keptShapes: keepsTables ? seeded : []);
        EmptyStreams(state, keepsTables ? TableQueries.All(store) : []);
        if (TryRollBack(state)) { return; }
        if (state.Head.IsSharded && keepsTables) { DeleteTables(state, keptShapes: []); }
        state.Savepoint.Release(store);
        store.DeleteRange(TableRows.SlotStart(state.Head.Slots.First), TableRows.SlotStart(state.Head.LastSlot + 1));
        Baseline.Clear(store, All(RowKind.SlotMark));
        Baseline.Clear(store, All(RowKind.Expiry));
        state.Marks.Open(store);
    }

    /// <summary>True once the indexes in other shards have the changes of the last rollback.</summary>
    public static bool HasDelivered(OutboxHead outbox, IStoreReader store) =>
        !store.TryGet(DeliveryRow, out ReadOnlySpan<byte> end) || outbox.HasDelivered(new ByteReader(end).VarInt());

    // The other shards copy the catalogue from the first. A table precedes its retired streams.
    private static void DeleteTables(TableState state, List<byte[]> keptShapes)
    {
        foreach (TableDefinition table in state.Head.Slots.First == 0 ? TableQueries.All(state.Store) : [])
        {
            byte[] shape = ShapeOf(table);
            if (!keptShapes.Exists(one => one.SequenceEqual(shape))) { state.Catalogue.Delete(table); }
        }
    }

    private static bool TryRollBack(TableState state)
    {
        IStoreWriter store = state.Store;
        HashSet<long> owners = [0, .. OwnersOf(state)];
        if (Savepoint.NoteOf(store) is not { } note) { return false; }
        var from = new ByteReader(note);
        bool isIntact = from.Slots() == state.Head.Slots;
        while (isIntact && from.Remaining > 0 && !from.Failed) { isIntact = owners.Contains(from.Natural()); }
        if (!isIntact || Savepoint.Changes(store) is not { } changes) { return false; }

        // The rows of deleted tables are left to compactions.
        foreach ((byte[] key, byte[]? old) in changes.Where(one => owners.Contains(TableRows.OwnerOf(one.Key))))
        {
            // Between shards, an index follows its items as it follows any write, behind the changes on their way.
            RowKind? kind = state.Head.IsSharded ? TableRows.KindOf(key) : null;
            if (kind == RowKind.Item)
            {
                state.Indexes.Follow(new(
                    state.Catalogue.Find(TableRows.OwnerOf(key))!, key, ItemKeys.Find(store, key),
                    old is null ? null : ItemKeys.Stored(old), ChangeCause.Client));
            }

            if (kind != RowKind.Index) { Savepoint.Undo(store, key, old); }
        }

        OutboxHead outbox = state.Outbox.Head;
        if (!outbox.IsIdle) { store.Put(DeliveryRow, Fields.Encode(to => to.VarInt(outbox.End))); }
        Savepoint.ForgetChanges(store);
        state.Invocations.ExpireAll();
        return true;
    }

    // Iterators of these tables' streams continue after the deleted records.
    private static void EmptyStreams(TableState state, IEnumerable<TableDefinition> tables)
    {
        IStoreWriter store = state.Store;
        List<(long Id, StreamHead Head)> streams =
        [
            .. tables.Select(static table => table.Stream).OfType<StreamDefinition>()
                .Select(stream => (stream.Id, StreamHead.Find(store, stream.Id))),
        ];
        Baseline.Clear(store, All(RowKind.StreamHead));
        Baseline.Clear(store, All(RowKind.StreamRecord));
        foreach ((long id, StreamHead head) in streams)
        {
            var empty = new StreamHead([.. head.Segments.Select(one => one with { Start = one.Last })], head.Last, 0);
            store.Put(StreamHead.Row(id), Fields.Encode(empty.Write));
        }
    }

    private static IEnumerable<long> OwnersOf(TableState state) =>
        TableQueries.All(state.Store).SelectMany(static table => table.Owners);

    private static byte[] All(RowKind kind) => [TableRows.OfShard, (byte)kind];

    // Leaves out what differs if the seed has created the table a second time.
    private static byte[] ShapeOf(TableDefinition table) => Fields.Encode((table with
    {
        Id = 0,
        Version = 0,
        Seed = 0,
        Created = 0,
        Status = TableStatus.Active,
        Indexes = [.. table.Indexes.Select(static index => index with { Id = 0 })],
        Stream = table.Stream is { } stream ? stream with { Id = 0, Created = 0 } : null,
        Expiry = table.Expiry is { } expiry ? expiry with { Id = 0 } : null,
    }).Write);
}
