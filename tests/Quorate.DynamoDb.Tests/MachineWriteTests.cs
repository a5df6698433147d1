using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.DynamoDb.Tests.Shards;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests;

public sealed class MachineWriteTests
{
    private static readonly Item Key = ItemOf("a", 1);

    private readonly TableHarness _shard = new();
    private readonly TableDefinition _table;

    public MachineWriteTests() => _table = _shard.Create(Plain with { Indexes = [Local] });

    private ItemWrite Increment => Updating(UpdateAction.Add("n", N(1))) with { Returns = ReturnValues.AllNew };

    [Fact]
    public void A_refused_write_changes_nothing()
    {
        Item item = Key.With("x", S("text"));
        _shard.Put(_table, item);
        ItemWrite[] invalid =
        [
            Putting(Key.Without("c")), Putting(ItemOf("", 1)), Putting(ItemOf(new('p', 2049), 1)),
            Putting(Key.With("n", S("wrong"))), Putting(Key.With("x", S(new('x', TableLimits.MaxItemBytes)))),
            new(_table.Id, WriteAction.Delete, item), Updating(UpdateAction.Set("c", N(2))),
            Updating(UpdateAction.Set("n", S("wrong"))), Updating(UpdateAction.Add("x", N(1))),
        ];
        Assert.All(invalid, write => _shard.Ignores(new WriteItem(write), ReplyStatus.Invalid));

        ItemWrite create = Putting(Key) with { Condition = Condition.NotExists("p"), ReturnsOnFailure = true };
        Assert.Equal(item, _shard.Ignores(new WriteItem(create), ReplyStatus.ConditionFailed).Item);
    }

    [Fact]
    public void A_repeated_call_gets_its_first_reply_for_ten_minutes()
    {
        var call = new WriteItem(Increment, Invocation.Of("ann", "id", [1]));
        _shard.Ok(call);
        _shard.Clock += 599_000;
        _shard.Ok(call with { Invocation = Invocation.Of("bob", "id", [1]) });
        _shard.Store.CompactAll();
        _shard.Restart();
        Assert.Equal(N(1), _shard.Ignores(call, ReplyStatus.Ok).Item!["n"]);

        _shard.Clock += 20_000;
        _shard.Ok(new WriteItem(Increment));
        _shard.Store.CompactAll();
        Assert.Equal(1, _shard.Count(RowKind.Invocation));
        Assert.Equal(N(4), _shard.Ok(call).Item!["n"]);
        Assert.Equal(N(5), _shard.Ok(call with { Invocation = Invocation.Of("ann", "id", [2]) }).Item!["n"]);
    }

    [Fact]
    public void A_repeated_call_is_recognized_after_a_split()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Plain);
        Item key = ItemOf(ShardedTables.KeyIn(table, SlotRange.Part(3, 4)), 0);
        var call = new WriteItem(Increment with { TableId = table.Id, Item = key }, new(1, 1));
        TableHarness parent = shards.At(table.SlotOf(key));
        parent.Ok(call);

        TableHarness child = shards.Split(parent);

        parent.Ignores(call, ReplyStatus.Moved);
        Assert.Equal(N(1), child.Ok(call).Item!["n"]);
    }

    [Fact]
    public void A_delayed_attempt_of_a_refused_call_stays_refused()
    {
        var call = new WriteItem(Increment with { Condition = Condition.Exists("p") }, new(1, 1));
        Assert.Equal(ReplyStatus.ConditionFailed, _shard.Do(call).Status);
        _shard.Put(_table, Key);
        _shard.Ignores(call, ReplyStatus.ConditionFailed);
    }

    [Fact]
    public void A_call_with_a_large_reply_is_not_applied_again()
    {
        _shard.Put(_table, Key.With("x", S(new('x', 17_000))));
        var call = new WriteItem(Increment, new(1, 1));
        _shard.Ok(call);
        _shard.Ignores(call, ReplyStatus.ReplyLost);
    }

    [Fact]
    public void A_batch_stops_when_its_indexes_have_made_it_too_large()
    {
        TableDefinition table = _shard.Create(Plain with { Name = "w", Indexes = [.. Enumerable.Repeat(Global, 20)] });
        Item item = ItemOf("a", 0, ("g", S("g")), ("n", N(1)), ("x", S(new('x', 400_000))));
        var batch = new WriteBatch(
            [.. Enumerable.Range(0, 3).Select(i => new ItemWrite(table.Id, WriteAction.Put, item.With("c", N(i))))]);
        Assert.Equal(
            [ReplyStatus.Ok, ReplyStatus.Ok, ReplyStatus.Throttled],
            _shard.Ok(batch).Results.Select(one => one.Status));
        Assert.Equal(2, _shard.Count(RowKind.Item));
    }

    [Fact]
    public void Deletions_need_neither_quota_nor_space()
    {
        var delete = new ItemWrite(_table.Id, WriteAction.Delete, Key);
        _shard.Machine.MarkDiverged(_shard.Store);
        foreach (TableCommand adds in (TableCommand[])[new WriteItem(Increment), new WriteBatch([delete, Increment])])
        {
            Assert.True(_shard.Machine.NeedsQuota(adds.ToBytes()));
            _shard.Ignores(adds, ReplyStatus.NoSpace);
        }

        foreach (TableCommand frees in (TableCommand[])[new WriteItem(delete), new DeleteTable(_table.Id)])
        {
            Assert.Equal(CommandUrgency.FreesSpace, _shard.Machine.UrgencyOf(frees.ToBytes()));
            _shard.Ok(frees);
        }
    }

    [Fact]
    public void A_new_index_is_filled_through_writes_and_restarts_and_skips_wrong_types()
    {
        Item rest = Item.Of(("g", S("old")), ("n", N(1)), ("x", S(new('x', 100_000))));
        for (int i = 0; i < 40; i++) { _shard.Put(_table, ItemOf($"k{i}", 0).Merge(rest)); }
        _shard.Put(_table, Key.With("g", N(7)));
        IndexDefinition index = _shard.Ok(new UpdateTable(_table with { Indexes = [Global] })).Table!.Indexes[0];
        int steps = 0;
        for (; TableQueries.Find(_shard.Store, "t")!.Indexes[0].IsBackfilling; steps++)
        {
            _shard.Put(_table, ItemOf($"k{steps}", 0).Merge(rest).With("g", S("new")));
            _shard.Ok(new WriteItem(new(_table.Id, WriteAction.Delete, ItemOf($"k{39 - steps}", 0))));
            _shard.Ok(new WriteItem(Increment));
            _shard.Restart();
            Assert.True(_shard.Step());
        }

        Assert.Equal((4, null), (steps, _shard.Machine.NextDeadline));
        List<Item> indexed = _shard.All(new ScanPage(_table.Id) { IndexId = index.Id });
        Assert.Equal([_shard.Get(_table, Key)!], _shard.All(new ScanPage(_table.Id)).Except(indexed));
        _shard.Store.CompactAll();
        Assert.Equal(36, _shard.Count(RowKind.Index));
    }

    [Fact]
    public void A_filled_index_becomes_active_when_another_is_deleted_during_its_backfill()
    {
        _shard.Ok(new UpdateTable(_table with { Indexes = [Global, Global with { Name = "second" }] }));
        Assert.True(_shard.Step());
        TableDefinition table = TableQueries.Find(_shard.Store, "t")!;
        Assert.True(table.Indexes[0].IsBackfilling);

        _shard.Ok(new UpdateTable(table with { Indexes = [table.Indexes[0]] }));

        Assert.False(Assert.Single(TableQueries.Find(_shard.Store, "t")!.Indexes).IsBackfilling);
    }

    [Fact]
    public void A_deleted_table_refuses_requests_and_its_rows_go_with_the_next_compaction()
    {
        _shard.Ok(new WriteItem(Increment));
        _shard.Ignores(new CreateTable(Plain), ReplyStatus.TableExists);
        _shard.Ok(new UpdateTable(_table with { Indexes = [.. _table.Indexes, Global] }));
        _shard.Ok(new DeleteTable(_table.Id));
        TableDefinition successor = _shard.Create(Plain);
        _shard.Put(successor, ItemOf("b", 2));

        _shard.Ignores(new WriteItem(Increment), ReplyStatus.NoSuchTable);
        _shard.Ignores(new WriteItem(Increment with { TableId = 1000 }), ReplyStatus.CatalogueBehind);
        Assert.Equal(ReplyStatus.NoSuchTable, _shard.Read(new GetItems([_table.RowOf(Key)])).Status);
        Assert.Null(_shard.Get(successor, Key));
        Assert.Equal((3, null), (_shard.Machine.GarbageCount, _shard.Machine.NextDeadline));
        _shard.Store.CompactAll();
        Assert.Equal((1, 0), (_shard.Count(RowKind.Item), _shard.Count(RowKind.Index)));
    }

    [Fact]
    public void An_update_of_a_table_neither_overwrites_another_nor_revives_an_index()
    {
        TableDefinition changed = _shard.Ok(new UpdateTable(_table with { Indexes = [], IsProtected = true })).Table!;
        _shard.Ignores(new UpdateTable(_table with { Tags = [new("k", "v")] }), ReplyStatus.Stale);
        _shard.Ignores(new UpdateTable(changed with { Indexes = _table.Indexes }), ReplyStatus.Malformed);
        _shard.Ignores(new DeleteTable(_table.Id), ReplyStatus.Invalid);
    }

    private ItemWrite Putting(Item item) => new(_table.Id, WriteAction.Put, item);

    private ItemWrite Updating(UpdateAction action) =>
        new(_table.Id, WriteAction.Update, Key) { Update = new([action]) };
}
