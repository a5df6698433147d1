using Quorate.Core;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Machine.Indexes;

/// <summary>Adds the items that a shard already has to a new index or TTL setting, a few in each timer step.</summary>
/// <remarks>Writes maintain the index from its creation on, so an item may be visited after a write.</remarks>
internal sealed class Backfill(TableState state)
{
    private const int MaxStepItems = 1000;
    private const int MaxStepBytes = 1024 * 1024;

    private readonly SortedSet<long> _owners = [];

    /// <summary>The deadline of the next step, which is due at once.</summary>
    public long? Next => _owners.Count > 0 && !state.Outbox.PausesBackfill ? 0 : null;

    public void Open(IStoreReader store)
    {
        _owners.Clear();
        _owners.UnionWith(TableRows.All(store, RowKind.Backfill).Select(static row => TableRows.OwnerOf(row.Key)));
    }

    /// <summary>Starts to fill the parts that a table has gained.</summary>
    public void Start(TableDefinition old, TableDefinition table, bool activates)
    {
        foreach (long owner in table.Owners.Except(old.Owners).Where(owner => owner != table.Stream?.Id))
        {
            _owners.Add(owner);
            state.Store.Put(Row(owner), Fields.Encode(new Progress(table.Id, activates, TableRows.SlotStart(0)).Write));
        }
    }

    public void Stop(long owner)
    {
        if (_owners.Remove(owner)) { state.Store.Delete(Row(owner)); }
    }

    public void Step()
    {
        if (Next is null) { return; }
        long owner = _owners.Min;
        Progress? progress =
            state.Store.TryGet(Row(owner), out ReadOnlySpan<byte> value) ? Fields.Whole(value, Progress.Read) : null;
        if (progress is null || state.Catalogue.Find(progress.TableId) is not { } table)
        {
            Stop(owner);
            return;
        }

        IndexDefinition? index = table.FindIndex(owner);
        List<(byte[], Item)> items = TakeItems(progress, out byte[]? next);
        foreach ((byte[] row, Item item) in items)
        {
            if (index is not null) { state.Indexes.Fill(table, index, row, item); }
            else { ExpiryIndex.Follow(state.Store, table, row, old: null, item); }
        }

        state.Outbox.NoteFill();
        if (next is not null)
        {
            state.Store.Put(Row(owner), Fields.Encode((progress with { From = next }).Write));
            return;
        }

        Stop(owner);
        if (progress.Activates && !state.Head.IsSharded && !TableQueries.IsBackfilling(state.Store, table))
        {
            new ActivateTable(table.Id, table.Version, IsFilled: true).Apply(state);
        }
    }

    private static byte[] Row(long owner) => TableRows.InShard(RowKind.Backfill, owner);

    private List<(byte[] Row, Item Item)> TakeItems(Progress progress, out byte[]? next)
    {
        var items = new List<(byte[], Item)>();
        var range = new RowRange(RowKind.Item, progress.TableId, progress.From, TableRows.SlotStart(SlotRange.Count));
        using var rows = new RowCursor(state.Store, range.Within(state.Head));
        bool hasMore = rows.MoveNext();
        for (int bytes = 0; hasMore && items.Count < MaxStepItems && bytes < MaxStepBytes; hasMore = rows.MoveNext())
        {
            items.Add((rows.Row.ToArray(), ItemKeys.Stored(rows.Value)));
            bytes += rows.Value.Length;
        }

        next = hasMore ? rows.Row.ToArray() : null;
        return items;
    }

    /// <summary>A backfill's state. Both shards of a split continue from it, each in its own slots.</summary>
    /// <param name="TableId">The table.</param>
    /// <param name="Activates">True if this shard had the catalogue and all items when the backfill began.</param>
    /// <param name="From">The first row that has not been visited.</param>
    internal sealed record Progress(long TableId, bool Activates, byte[] From)
    {
        public static Progress Read(ref ByteReader from) => new(from.Natural(), from.Bool(), from.Bytes().ToArray());

        public void Write(ByteWriter to)
        {
            to.Natural(TableId);
            to.Bool(Activates);
            to.Bytes(From);
        }
    }
}
