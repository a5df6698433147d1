using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Shards;

/// <summary>The machines of a sharded keyspace. A test carries the commands between them.</summary>
internal sealed class ShardedTables(int count)
{
    /// <summary>The shards, in the order of their slots.</summary>
    public List<TableHarness> All { get; } =
    [
        .. Enumerable.Range(0, count)
            .Select(part => new TableHarness(count == 1 ? default : SlotRange.Part(part, count))),
    ];

    public static SlotRange SlotsOf(TableHarness shard) =>
        TableHead.Read(shard.Store) is { IsSharded: true } head ? head.Slots : new(0, SlotRange.Count - 1);

    public static ShardProgress ProgressOf(TableHarness shard) => ShardProgress.In(shard.Read(new ReadProgress()))!;

    public static CopyCatalogue NextCopy(TableHarness from, TableHarness to) =>
        (CopyCatalogue)TableCommand.Decode(from.Read(new ReadCatalogue(ProgressOf(to).Installed)).Payload.Span)!;

    /// <summary>Returns a partition key that lies in some slots.</summary>
    public static string KeyIn(TableDefinition table, SlotRange slots) =>
        Enumerable.Range(0, 100_000).Select(static i => $"k{i}").First(key => slots.Contains(table.SlotOf(S(key))));

    public TableHarness At(int slot) => All.Single(shard => SlotsOf(shard).Contains(slot));

    public TableDefinition Create(TableDefinition table) => Change(new CreateTable(table, IsCopied: true));

    /// <summary>Changes the catalogue, and copies it to all shards.</summary>
    public TableDefinition Change(TableCommand change)
    {
        TableDefinition table = All[0].Ok(change).Table!;
        foreach (TableHarness shard in All.Skip(1)) { shard.Ok(NextCopy(All[0], shard)); }
        return table;
    }

    public void Put(TableDefinition table, Item item) => At(table.SlotOf(item)).Put(table, item);

    /// <summary>Splits a shard in the middle. As in the host, the old one keeps the rows that it gives away.</summary>
    public TableHarness Split(TableHarness parent)
    {
        SlotRange slots = SlotsOf(parent);
        int slot = (slots.First + slots.Last + 1) / 2;
        Assert.True(parent.Machine.IsReadyToSplit(slot));
        var store = new CheckedStore(new TableMachine());
        foreach ((byte[] key, byte[] value) in parent.Machine.Split(slot, parent.Store)) { store.Put(key, value); }
        foreach ((byte[] key, byte[] value) in parent.Store.Records)
        {
            if (key[0] == TableRows.OfSlot && TableRows.SlotIn(key) >= slot) { store.Put(key, value); }
        }

        parent.Restart();
        var child = new TableHarness(slots with { First = slot }, store) { Clock = parent.Clock };
        All.Insert(All.IndexOf(parent) + 1, child);
        return child;
    }

    /// <summary>Delivers all that a shard may deliver, and trims its outbox.</summary>
    public void Deliver(TableHarness source)
    {
        if (OutboxHead.Read(source.Store) is { ParentEnd: { } awaited } waiting
            && ProgressOf(At(waiting.Parent)).Outbox.HasDelivered(awaited))
        {
            source.Ok(new ReleaseOutbox());
        }

        long delivered = long.MaxValue;
        foreach (TableHarness receiver in All.Where(shard => shard != source))
        {
            long end = 0;
            for (long after = -1; end > after;)
            {
                after = end;
                receiver.Ok(DeliverChanges.Collect(source.Store, SlotsOf(receiver), after, out end));
            }

            delivered = Math.Min(delivered, end);
        }

        source.Do(new TrimOutbox(delivered));
    }

    /// <summary>Completes all work, and checks that a table's only index has exactly the table's items.</summary>
    public void AssertIndexConverges(TableDefinition table)
    {
        foreach (TableHarness shard in All)
        {
            while (shard.Step()) { }
            Deliver(shard);
            Assert.True(ProgressOf(shard).HasFilled(table));
            Assert.Equal(0, shard.Count(RowKind.Outbox));
        }

        Assert.NotEmpty(Scan(table, indexId: 0));
        Assert.Equal(Scan(table, indexId: 0), Scan(table, table.Indexes[0].Id));
    }

    private string[] Scan(TableDefinition table, long indexId) =>
    [
        .. All.SelectMany(one => one.All(new ScanPage(table.Id, FromSlot: SlotsOf(one).First) { IndexId = indexId }))
            .Select(static item => Convert.ToHexString(item.Encoded.Span)).Order(StringComparer.Ordinal),
    ];
}
