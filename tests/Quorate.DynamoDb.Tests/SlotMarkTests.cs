using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.DynamoDb.Tests.Shards;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests;

public sealed class SlotMarkTests
{
    private const int OldLevel = FeatureLevel.ProportionalWork - 1;

    [Fact]
    public void Marks_follow_random_writes_through_restarts_and_entries_of_older_levels()
    {
        var shard = new TableHarness();
        TableDefinition table = shard.Create(Plain with { Indexes = [Global] });
        var random = new Prng(1);
        for (int i = 0; i < 500; i++)
        {
            Item key = ItemOf($"p{random.Below(8)}", random.Below(2));
            Item item = key.With("g", S($"g{random.Below(8)}")).With("n", N(1));
            if (random.Chance(1, 2)) { shard.Put(table, item); }
            else { shard.Ok(new WriteItem(new(table.Id, WriteAction.Delete, key))); }
            if (random.Chance(1, 20)) { shard.Restart(); }
            shard.Level = random.Chance(1, 4) ? OldLevel : FeatureLevel.Newest;
            AssertMarked(shard);
        }
    }

    [Fact]
    public void Older_items_get_their_marks_in_steps_and_a_scan_finds_them_meanwhile()
    {
        var shard = new TableHarness { Level = OldLevel };
        TableDefinition small = Fill(shard, "small", 5);
        Fill(shard, "large", 1500);
        Assert.DoesNotContain(shard.Store.Records, static row => SlotMarks.IsOwnRow(row.Key));
        Assert.False(shard.Step());

        shard.Level = FeatureLevel.ProportionalWork;
        shard.Put(small, ItemOf("new", 0));
        Assert.Null(SlotMarks.Open(shard.Store, RowKind.Item, small.Id));
        Assert.Equal(6, shard.All(new ScanPage(small.Id)).Count);
        shard.Restart();
        Assert.True(shard.Step());
        Assert.False(shard.Step());
        AssertMarked(shard);
        Assert.Equal(6, shard.All(new ScanPage(small.Id) { Limit = 2 }).Count);
    }

    [Fact]
    public void The_steps_do_not_depend_on_whether_a_deleted_table_was_compacted()
    {
        var shard = new TableHarness { Level = OldLevel };
        TableDefinition kept = Fill(shard, "kept", 1200);
        shard.Ok(new DeleteTable(Fill(shard, "deleted", 300).Id));
        CheckedStore compacted = shard.Store.Clone();
        compacted.CompactAll();
        var other = new TableHarness(store: compacted);
        shard.Level = other.Level;
        shard.Put(kept, ItemOf("new", 0));
        other.Put(kept, ItemOf("new", 0));
        Assert.Equal(SlotMarks.Unmarked(other.Store), SlotMarks.Unmarked(shard.Store));
        Assert.Equal(other.Count(RowKind.SlotMark), shard.Count(RowKind.SlotMark));
    }

    [Fact]
    public void The_new_shard_of_a_split_marks_its_slots()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Plain);
        for (int i = 0; i < 40; i++) { shards.Put(table, ItemOf($"p{i}", 0)); }
        TableHarness child = shards.Split(shards.All[1]);
        Assert.True(child.Step());
        Assert.NotEqual(0, child.Count(RowKind.SlotMark));
        AssertMarked(child);
    }

    private static TableDefinition Fill(TableHarness shard, string name, int items)
    {
        TableDefinition table = shard.Create(Plain with { Name = name, Seed = (ulong)items });
        for (int i = 0; i < items; i++) { shard.Put(table, ItemOf($"p{i}", 0)); }
        return table;
    }

    private static void AssertMarked(TableHarness shard)
    {
        byte[][] rows = [.. shard.Store.Records.Select(static row => row.Key)];
        IEnumerable<byte[]> wanted = rows.Where(static row => SlotMarks.Covers(row))
            .Select(static row => SlotMarks.Row(TableRows.KindOf(row), TableRows.OwnerOf(row), TableRows.SlotIn(row)));
        Assert.Equal(SlotRange.Count, SlotMarks.Unmarked(shard.Store));
        Assert.Equal(Texts(wanted), Texts(rows.Where(static row => TableRows.KindOf(row) == RowKind.SlotMark)));

        static IEnumerable<string> Texts(IEnumerable<byte[]> rows) =>
            rows.Select(static row => Convert.ToHexString(row)).Distinct().Order(StringComparer.Ordinal);
    }
}
