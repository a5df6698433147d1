using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests;

public sealed class MachineReadTests
{
    private readonly TableHarness _shard = new();

    // Property: after any writes, every Query and Scan of a table or an index gives what a list of items implies.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Pages_agree_with_a_model(ulong seed)
    {
        var random = new Prng(seed);
        TableDefinition other = _shard.Create(Plain with { Name = "other" });
        TableDefinition table = _shard.Create(Plain with { Seed = seed, Indexes = [Global, Local] });
        var model = new Dictionary<Item, Item>();
        for (int step = 0; step < 250; step++)
        {
            Item key = ItemOf($"k{random.Below(4)}", random.Between(-6, 6));
            Item item = key.With("g", S($"k{random.Below(2)}")).With("n", N(random.Between(-6, 6)))
                .With("x", N(step)).Without("gnxyz".Substring(random.Below(5), 1));
            bool deletes = random.Chance(1, 4);
            ItemWrite write = deletes ? new(table.Id, WriteAction.Delete, key) : new(table.Id, WriteAction.Put, item);
            _shard.Ok(new WriteItem(write));
            if (deletes) { model.Remove(key); }
            else { model[key] = item; }
            _shard.Put(other, key);

            IndexDefinition? index = table.Indexes.ElementAtOrDefault(random.Below(3));
            List<Item> implied =
            [
                .. model.Values.Where(one => index?.Key.Names.All(name => one[name] is not null) != false)
                    .Select(one => index is { IsGlobal: false } ? one.Only("p", "c", "n") : one),
            ];
            CheckQuery(table, index, implied, random);
            CheckScan(table, index, implied, random);
        }
    }

    [Fact]
    public void Limits_count_before_the_filter()
    {
        TableDefinition table = _shard.Create(Plain);
        for (int i = 0; i < 5; i++) { _shard.Put(table, ItemOf("a", i, ("x", S(new('x', 400_000))))); }
        var scan = new ScanPage(table.Id) { Filter = Condition.Equal("c", N(1)), CountsOnly = true };

        ReadResult page = _shard.Read(scan);
        Assert.Equal((3, 1L, 0, ItemOf("a", 2)), (page.Scanned, page.Count, page.Items.Length, page.LastKey));
        Assert.Equal(ItemOf("a", 4), _shard.Read(scan with { StartKey = page.LastKey, Limit = 2 }).LastKey);
        Assert.Null(_shard.Read(scan with { StartKey = page.LastKey, Limit = 3 }).LastKey);

        var get = new GetItems([.. Enumerable.Range(-1, 5).Select(i => table.RowOf(ItemOf("a", i)))], 900_000);
        Assert.Equal([null, N(0), N(1)], _shard.Read(get).Items.Select(static item => item?["c"]));
    }

    [Fact]
    public void A_local_index_fetches_the_attributes_that_it_lacks()
    {
        TableDefinition table = _shard.Create(Plain with { Indexes = [Local] });
        Item item = ItemOf("a", 1, ("n", N(2)), ("x", N(3)));
        _shard.Put(table, item);
        var query = new QueryPage(table.Id, new(S("a"), null)) { IndexId = table.Indexes[0].Id };

        Assert.Equal([item], _shard.All(query with { SelectsAll = true }));
        Assert.Equal([item.Only("x")], _shard.All(query with { Projection = new([DocumentPath.Of("x")]) }));
        Assert.Equal([item.Without("x")], _shard.All(query with { Filter = Condition.Exists("x") }));
    }

    [Fact]
    public void A_start_key_outside_the_read_is_refused()
    {
        TableDefinition table = _shard.Create(Plain);
        var query = new QueryPage(table.Id, new(S("a"), new(SortOperator.Less, N(5))));
        Assert.All(
            [ItemOf("b", 1), ItemOf("a", 5), ItemOf("a", 1, ("x", N(1))), ItemOf("a", 1).Without("c")],
            key => Assert.Equal(ReplyStatus.Invalid, _shard.Read(query with { StartKey = key }).Status));
        Assert.Single(
            Enumerable.Range(0, 7),
            one => _shard.Read(new ScanPage(table.Id, one, 7) { StartKey = ItemOf("a", 1) }).Status == ReplyStatus.Ok);
    }

    [Fact]
    public void A_shard_serves_only_its_slots_and_says_where_a_scan_continues()
    {
        var shard = new TableHarness(new(1, 8000));
        TableDefinition table = shard.Create(Plain);
        var own = Enumerable.Range(0, 20).Select(i => ItemOf($"k{i}", 0)).ToLookup(key => table.SlotOf(key) <= 8000);
        foreach (Item key in own[true]) { shard.Put(table, key); }
        Item foreign = own[false].First();
        shard.Store.Put(table.RowOf(foreign), foreign.Encoded.Span); // As a split leaves it behind.

        shard.Ignores(new WriteItem(new(table.Id, WriteAction.Delete, foreign)), ReplyStatus.Moved);
        Assert.Equal(ReplyStatus.Moved, shard.Read(new GetItems([table.RowOf(foreign)])).Status);
        ReadResult page = shard.Read(new ScanPage(table.Id));
        Assert.Equal((own[true].Count(), 8001), (page.Scanned, page.NextSlot));
        Assert.Equal(ReplyStatus.Moved, shard.Read(new ScanPage(table.Id).Continue(page)).Status);
        Assert.Equal(0, shard.Read(new ScanPage(table.Id, 0, 4)).NextSlot);
    }

    [Theory]
    [InlineData(30, 30, 30)]
    [InlineData(600, 540, 660)]
    public void A_small_table_is_counted_and_a_large_one_is_estimated(int items, int low, int high)
    {
        TableDefinition table = _shard.Create(Plain);
        for (int i = 0; i < items; i++) { _shard.Put(table, ItemOf($"k{i}", 0, ("x", S(new('x', 10_000))))); }
        ReadResult size = _shard.Read(new MeasureTable(table.Id));
        Assert.InRange(size.Count, low, high);
        Assert.InRange(size.Bytes / 10_000, low, high);
    }

    [Fact]
    public void A_page_of_a_count_reports_the_items_between_its_first_and_last_partition()
    {
        TableDefinition table = _shard.Create(Plain);
        for (int i = 0; i < 12; i++) { _shard.Put(table, ItemOf($"k{i % 4}", i)); }
        ReadResult page = _shard.Read(new CountRows(table.Id, IndexId: 0));
        Assert.Equal((12L, 6, true), (page.Count, page.Scanned, page.Payload.IsEmpty));
        Assert.Equal(ReplyStatus.Malformed, _shard.Read(new CountRows(table.Id, IndexId: 0, new byte[1])).Status);
    }

    private void CheckQuery(TableDefinition table, IndexDefinition? index, List<Item> implied, Prng random)
    {
        KeySchema key = index?.Key ?? table.Key;
        (AttributeValue partition, long bound) = (S($"k{random.Below(2)}"), random.Between(-6, 6));
        (SortCondition? sort, long low, long high) = random.Below(7) switch
        {
            0 => (new SortCondition(SortOperator.Equal, N(bound)), bound, bound),
            1 => (new(SortOperator.Less, N(bound)), -9, bound - 1),
            2 => (new(SortOperator.LessOrEqual, N(bound)), -9, bound),
            3 => (new(SortOperator.Greater, N(bound)), bound + 1, 9),
            4 => (new(SortOperator.GreaterOrEqual, N(bound)), bound, 9),
            5 => (new(SortOperator.Between, N(bound), N(bound + 3)), bound, bound + 3),
            _ => (null, -9, 9),
        };
        IEnumerable<Item> expected = implied
            .Where(one => partition.Equals(one[key.Partition.Name]) && SortOf(one) >= low && SortOf(one) <= high)
            .OrderBy(one => (SortOf(one), one["p"]!.AsString()[1], one["c"]!.AsNumber().ToInt64()));
        var query = new QueryPage(table.Id, new(partition, sort)) { IndexId = index?.Id ?? 0, Limit = 3 };
        Assert.Equal(expected, _shard.All(query));
        Assert.Equal(expected.Reverse(), _shard.All(query with { IsBackward = true }));

        long SortOf(Item item) => item[key.Sort!.Name]!.AsNumber().ToInt64();
    }

    private void CheckScan(TableDefinition table, IndexDefinition? index, List<Item> implied, Prng random)
    {
        var scan = new ScanPage(table.Id, 0, 1 + random.Below(5)) { IndexId = index?.Id ?? 0, Limit = 7 };
        Item[] found =
            [.. Enumerable.Range(0, scan.TotalSegments).SelectMany(i => _shard.All(scan with { Segment = i }))];
        Assert.Equal(implied.Count, found.Length);
        Assert.Empty(implied.Except(found));
    }
}
