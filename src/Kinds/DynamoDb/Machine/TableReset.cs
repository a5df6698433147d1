using Quorate.Core;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine;

/// <summary>
/// Resets a shard. A table that is still as the seed has defined it stays, so that its stream continues. A
/// sharded keyspace loses all tables, because rows of their indexes may be on their way between the shards.
/// </summary>
internal static class TableReset
{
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

        if (state.Head.IsSharded) { return null; }
        note.Raw(VersionsOf(state));
        HashSet<long> tables = [.. TableQueries.All(state.Store).Select(static table => table.Id)];
        long items = 0;
        using ICursor rows = state.Store.OpenPrefix([TableRows.OfSlot]);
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

        // The other shards copy the catalogue from the first. A table precedes its retired streams.
        foreach (TableDefinition table in state.Head.Slots.First == 0 ? TableQueries.All(store) : [])
        {
            byte[] shape = ShapeOf(table);
            if (state.Head.IsSharded || !seeded.Exists(one => one.SequenceEqual(shape)))
            {
                state.Catalogue.Delete(table);
            }
        }

        EmptyStreams(state, state.Head.IsSharded ? [] : TableQueries.All(store));
        if (TryRollBack(state)) { return; }
        state.Savepoint.Release(store);
        store.DeleteRange(TableRows.SlotStart(state.Head.Slots.First), TableRows.SlotStart(state.Head.LastSlot + 1));
        Baseline.Clear(store, All(RowKind.SlotMark));
        Baseline.Clear(store, All(RowKind.Expiry));
        state.Marks.Open(store);
    }

    private static bool TryRollBack(TableState state)
    {
        IStoreWriter store = state.Store;
        if (Savepoint.NoteOf(store)?.SequenceEqual(VersionsOf(state)) != true
            || Savepoint.Changes(store) is not { } changes)
        {
            return false;
        }

        // The rows of deleted tables are left to compactions.
        HashSet<long> owners = [0, .. TableQueries.All(store).SelectMany(static table => table.Owners)];
        foreach ((byte[] key, byte[]? old) in changes.Where(one => owners.Contains(TableRows.OwnerOf(one.Key))))
        {
            Savepoint.Undo(store, key, old);
        }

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

    private static byte[] VersionsOf(TableState state) => Fields.Encode(to =>
    {
        foreach (TableDefinition table in TableQueries.All(state.Store)) { to.Natural(table.Version); }
    });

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
