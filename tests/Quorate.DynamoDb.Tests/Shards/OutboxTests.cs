using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.DynamoDb.Tests.Shards.ShardedTables;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Shards;

/// <summary>Global indexes whose rows lie in other shards than their items.</summary>
public sealed class OutboxTests
{
    private static readonly TableDefinition Indexed = Plain with { Indexes = [Global] };

    [Fact]
    public void Indexes_converge_under_splits_and_late_or_repeated_deliveries()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            (var random, var shards) = (new Prng(seed), new ShardedTables(2));
            TableDefinition table = shards.Create(Indexed with { Seed = seed });
            var late = new List<(TableHarness To, TableCommand Command)>();
            for (int step = 0; step < 100; step++)
            {
                shards.Put(table, Entry($"p{random.Below(12)}", $"g{random.Below(4)}").With("step", N(step)));
                (TableHarness from, TableHarness to) = (Any(), Any());
                late.Add((to, DeliverChanges.Collect(from.Store, SlotsOf(to), after: 0, out _)));
                if (step % 20 == 15) { shards.Split(Any()); }
                if (random.Chance(1, 10)) { shards.Deliver(Any()); }
                if (random.Chance(1, 10)) { Any().Restart(); }
                (to, TableCommand command) = late[random.Below(late.Count)];
                to.Do(command);
            }

            shards.AssertIndexConverges(table);
            foreach ((TableHarness to, TableCommand command) in late.AsEnumerable().Reverse()) { to.Do(command); }
            shards.AssertIndexConverges(table);

            TableHarness Any() => shards.All[random.Below(shards.All.Count)];
        }
    }

    [Fact]
    public void A_composite_index_needs_its_level_and_spreads_over_shards_by_all_partition_attributes()
    {
        KeyElement[] names = [Global.Key.Partition, Plain.Key.Partition, Global.Key.Sort!, Plain.Key.Sort!];
        TableDefinition wanted =
            Plain with { Indexes = [Global with { Key = new([.. names[..2]], [.. names[2..]]) }] };
        new TableHarness { Level = FeatureLevel.CompositeKeys - 1 }
            .Ignores(new CreateTable(wanted), ReplyStatus.Malformed);

        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(wanted);
        for (int i = 0; i < 40; i++) { shards.Put(table, Entry($"p{i}", "g")); }
        shards.Split(shards.All[1]).Restart();
        shards.AssertIndexConverges(table);
        Assert.All(shards.All, static shard => Assert.NotEqual(0, shard.Count(RowKind.Index)));
    }

    [Fact]
    public void A_new_shard_waits_for_all_its_ancestors()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Indexed);
        Item item = Entry(KeyIn(table, SlotRange.Part(7, 8)), KeyIn(table, SlotRange.Part(0, 2)));
        shards.Put(table, item);
        TableHarness grandchild = shards.Split(shards.Split(shards.All[1]));
        grandchild.Put(table, item.With("v", S("new")));

        shards.Deliver(grandchild);

        Assert.Equal(0, shards.All[0].Count(RowKind.Index));
        shards.AssertIndexConverges(table);
    }

    [Fact]
    public void A_new_index_is_filled_only_when_its_rows_are_delivered()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Plain);
        for (int i = 0; i < 5000; i++) { shards.Put(table, Entry($"p{i}", "g")); }
        table = shards.Change(new UpdateTable(table with { Indexes = [Global] }, IsCopied: true));
        TableHarness receiver = shards.At(table.SlotOf(S("g")));
        TableHarness source = shards.All.Single(shard => shard != receiver);

        while (source.Step()) { Assert.False(ProgressOf(source).HasFilled(table)); }
        Assert.True(receiver.Step());
        Assert.False(ProgressOf(shards.Split(receiver)).HasFilled(table));

        shards.AssertIndexConverges(table);
    }

    [Fact]
    public void A_full_outbox_throttles_only_tables_with_global_indexes()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Indexed);
        TableDefinition other = shards.Create(Plain with { Name = "other" });
        TableHarness shard = shards.All[1];
        shard.Store.Put(OutboxHead.Row, Fields.Encode(new OutboxHead { End = Outbox.MaxBytes }.Write));
        shard.Restart();
        var put = new WriteItem(new(table.Id, WriteAction.Put, Entry(KeyIn(table, SlotsOf(shard)), "g")));

        shard.Ignores(put, ReplyStatus.Throttled);
        shard.Put(other, ItemOf(KeyIn(other, SlotsOf(shard)), 1));
        shard.Ok(new TrimOutbox(Outbox.MaxBytes));
        shard.Ok(put);
    }

    [Fact]
    public void A_resync_repairs_the_indexes_of_a_shard_that_was_set_back()
    {
        var shards = new ShardedTables(2);
        TableDefinition table = shards.Create(Indexed);
        var old = new TableHarness(SlotsOf(shards.All[1]), shards.All[1].Store.Clone());
        for (int i = 0; i < 40; i++) { shards.Put(table, Entry($"p{i}", $"g{i}")); }
        shards.AssertIndexConverges(table);
        shards.All[1] = old;
        for (int i = 0; i < 20; i++) { shards.Put(table, Entry($"q{i}", $"g{i}")); }

        shards.Change(new ResyncShards(GivenUp: 1));

        shards.AssertIndexConverges(TableQueries.Find(old.Store, table.Id)!);
        shards.All[0].Ignores(new ResyncShards(GivenUp: 1), ReplyStatus.Ok);
    }

    private static Item Entry(string key, string indexKey) => ItemOf(key, 1, ("g", S(indexKey)), ("n", N(1)));
}
