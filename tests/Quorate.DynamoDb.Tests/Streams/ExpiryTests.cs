using Quorate.DynamoDb.Door.Expiry;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Streams;

public sealed class ExpiryTests
{
    private const long Now = 1_700_000_000;
    private const long Year = 365 * 24 * 60 * 60;

    private static readonly TableDefinition Expiring = Plain with { Expiry = new("t") };

    private readonly TableHarness _shard = new();

    [Fact]
    public void Existing_items_expire_if_their_time_is_a_number_of_the_last_five_years()
    {
        AttributeValue[] due = [N(Now - 1), N(Now - (4 * Year)), Parsed($"{Now - 1}.5")];
        AttributeValue[] kept = [Parsed($"{Now}.5"), N(Now - (6 * Year)), N(-1), Parsed("1E125"), S($"{Now - 1}")];
        Item[] items = [.. due.Concat(kept).Select(static (time, i) => ItemOf("a", i, ("t", time)))];
        TableDefinition table = _shard.Create(Plain);
        foreach (Item item in items) { _shard.Put(table, item); }
        table = _shard.Ok(new UpdateTable(table with { Expiry = new("t") })).Table!;
        Assert.True(_shard.Step());

        // The machine itself must refuse what a search at another time has found.
        _shard.Ok(Search(_shard, table, Now - (5 * Year)) with { Now = Now });
        _shard.Ok(Search(_shard, table, Now + 10) with { Now = Now });
        Assert.Equal(items[due.Length..], items.Where(item => _shard.Get(table, item) is not null));
        Assert.Null(_shard.Machine.NextDeadline);

        static AttributeValue Parsed(string text) => AttributeValue.From(Number.Parse(text));
    }

    [Fact]
    public void A_change_after_the_search_saves_the_item()
    {
        TableDefinition table = _shard.Create(Expiring);
        Item item = ItemOf("a", 0, ("t", N(Now - 1)));
        _shard.Put(table, item);
        ExpireItems late = Search(_shard, table);
        Assert.Single(late.Entries);
        foreach (Item renewed in (Item[])[item.With("t", N(Now + 1)), item.Without("t")])
        {
            _shard.Put(table, renewed);
            _shard.Ignores(late, ReplyStatus.Ok);
        }

        Assert.Equal(0, _shard.Count(RowKind.Expiry));
        _shard.Put(table, item);
        _shard.Ignores(late with { TableId = table.Id + 1 }, ReplyStatus.Malformed);
        _shard.Ok(new UpdateTable(table with { Expiry = null }));
        _shard.Ignores(late, ReplyStatus.Stale);
    }

    [Theory]
    [InlineData(1, 130, 128)]
    [InlineData(400_000, 8, 6)]
    public void One_command_does_bounded_work_and_the_next_continues(int bytes, int items, int visited)
    {
        TableDefinition table = _shard.Create(Expiring);
        Item item = ItemOf("a", 0, ("t", N(Now - 1)), ("v", S(new('x', bytes))));
        for (int i = 0; i < items; i++) { _shard.Put(table, item.With("c", N(i))); }
        ExpireItems first = Search(_shard, table);
        var rest = ExpiryIndex.Due(_shard.Store, table.Expiry!.Id, Now, first.Entries[visited - 1]);

        Assert.Equal((visited, items - visited), (_shard.Ok(first).Results.Length, rest.Length));
        _shard.Ok(first with { Entries = rest });
        Assert.Equal((0, 0), (_shard.Count(RowKind.Item), _shard.Count(RowKind.Expiry)));
    }

    [Fact]
    public void After_a_split_each_shard_expires_only_its_own_items()
    {
        TableHarness parent = new(new(0, 16_383)), child = new(new(8000, 16_383));
        TableDefinition table = parent.Create(Expiring);
        for (int i = 0; i < 20; i++) { parent.Put(table, ItemOf($"{i}", 0, ("t", N(Now - 1)))); }
        var moved = parent.Store.Records
            .Where(static row => row.Key[0] == TableRows.OfSlot && TableRows.SlotIn(row.Key) >= 8000).ToList();
        foreach (var row in parent.Machine.Split(8000, parent.Store).Concat(moved))
        {
            child.Store.Put(row.Key, row.Value);
        }

        foreach (TableHarness shard in (TableHarness[])[parent, child])
        {
            shard.Restart();
            shard.Step();
            shard.Ok(Search(shard, table));
            Assert.Equal(0, shard.Count(RowKind.Expiry));
        }

        Assert.InRange(moved.Count, 1, 19);
        Assert.Equal((moved.Count, 0), (parent.Count(RowKind.Item), child.Count(RowKind.Item)));
    }

    [Theory]
    [InlineData(10, 10L)]
    [InlineData(10, 99L, 10L, 9L)]
    [InlineData(10, 99L, 0L, 10L)]
    [InlineData(0, 99L, 0L, 0L)]
    [InlineData(10, 99L, 99L, 10L, 9L)]
    public void A_minority_of_clocks_cannot_advance_the_time(long agreed, params long[] clocks) =>
        Assert.Equal(agreed, VoterClocks.Majority(clocks));

    private static ExpireItems Search(TableHarness shard, TableDefinition table, long now = Now) =>
        new(table.Id, now, ExpiryIndex.Due(shard.Store, table.Expiry!.Id, now));
}
