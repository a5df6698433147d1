using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.DynamoDb.Tests.Shards.ShardedTables;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Shards;

/// <summary>Transactions in the state machine.</summary>
public sealed class ItemTransactionTests
{
    private readonly ShardedTables _shards = new(2);
    private readonly TableDefinition _table;
    private readonly TableHarness _shard;
    private readonly Item _key;
    private ulong _attempts;

    public ItemTransactionTests()
    {
        (_table, _shard) = (_shards.Create(Plain), _shards.All[1]);
        _key = ItemOf(KeyIn(_table, SlotRange.Part(3, 4)), 1);
    }

    [Fact]
    public void One_shard_applies_all_writes_or_none_and_only_once()
    {
        var shard = new TableHarness();
        TableDefinition table = shard.Create(Plain);
        ItemWrite guarded = Add(table, ItemOf("b", 1)) with { Condition = Condition.Exists("p") };
        var both = new TransactItems([Add(table, _key), guarded]);
        Assert.Equal(
            [ReplyStatus.Ok, ReplyStatus.ConditionFailed],
            shard.Ignores(both, ReplyStatus.ConditionFailed).Results.Select(static result => result.Status));
        shard.Ignores(new TransactItems([guarded, guarded]), ReplyStatus.Invalid);
        shard.Put(table, guarded.Item);

        shard.Ok(both with { Invocation = new(1, 1) });

        shard.Ignores(both with { Invocation = new(1, 1) }, ReplyStatus.Ok);
        shard.Ignores(new TransactItems([guarded], new(1, 2)), ReplyStatus.InvocationMismatch);
        Assert.All(both.Writes, write => Assert.Equal(N(1), shard.Get(table, write.Item)!["g"]));
    }

    [Theory]
    [InlineData(WriteAction.Put, ReplyStatus.Locked)]
    [InlineData(WriteAction.Check, ReplyStatus.Ok)]
    public void A_prepared_part_locks_its_missing_item(WriteAction action, ReplyStatus ofReads)
    {
        Settlement prepared = Prepare(new ItemWrite(_table.Id, action, _key));
        _shard.Restart();

        _shard.Ignores(new WriteItem(Add(_table, _key)), ReplyStatus.Locked);
        Assert.Equal(ofReads, _shard.Read(new GetItems([_table.RowOf(_key)])).Status);
        Assert.Equal(ofReads, _shard.Read(new QueryPage(_table.Id, new(_key["p"]!, null))).Status);

        Send(_shard, new TransactionCommand.Settle([prepared with { PreparedIn = LogIndex.Zero }]));
        Assert.Null(_shard.Get(_table, _key));
    }

    [Fact]
    public void A_commit_survives_changes_of_its_tables()
    {
        TableDefinition doomed = _shards.Create(Plain with { Name = "doomed" });
        var check = new ItemWrite(_table.Id, WriteAction.Check, _key) { Condition = Condition.NotExists("p") };
        Settlement prepared = Prepare(Add(doomed, ItemOf(KeyIn(doomed, SlotsOf(_shard)), 1)), Add(_table, _key), check);
        _shards.Change(new DeleteTable(doomed.Id));
        _shards.Change(new UpdateTable(_table with { Indexes = [Global] }, IsCopied: true)); // It requires a string.

        Send(_shard, new TransactionCommand.Settle([prepared]));

        Assert.Equal(N(1), _shard.Get(_table, _key)!["g"]);
        Assert.Equal(0, _shard.Machine.Transactions.Counts.Mismatches);
    }

    [Fact]
    public void A_token_follows_a_split_and_ends_after_ten_minutes()
    {
        Assert.Equal(TransactionStatus.Done, Decide(_shard).Status);
        TableHarness child = _shards.Split(_shard);
        Assert.Equal(TransactionStatus.Moved, Decide(_shard).Status);
        child.Clock += TransactionLimits.ClientIdMilliseconds;
        Assert.True(Decide(child).IsRepeated);
        Assert.Equal(N(1), child.Get(_table, _key)!["g"]);

        child.Clock++;
        Decide(child);

        Assert.Equal(N(2), child.Get(_table, _key)!["g"]);
    }

    [Fact]
    public void Damaged_commands_leave_only_rows_that_a_restore_accepts()
    {
        TableDefinition indexed = _shards.Create(Plain with { Name = "indexed", Indexes = [Global] });
        (string here, string there) = (KeyIn(indexed, SlotsOf(_shard)), KeyIn(indexed, SlotsOf(_shards.All[0])));
        _shards.Put(indexed, ItemOf(there, 1, ("g", S(here)), ("n", N(1))));
        _shards.Put(indexed, ItemOf(here, 1, ("g", S(there)), ("n", N(1))));
        _shards.All[0].Ok(new UpdateTable(_table with { Indexes = [Global] }, IsCopied: true));
        byte[][] commands =
        [
            Decision().Encode().ToArray(), NextCopy(_shards.All[0], _shard).ToBytes(), new TrimOutbox(9).ToBytes(),
            DeliverChanges.Collect(_shards.All[0].Store, SlotsOf(_shard), 0, out _).ToBytes(),
            new ResyncShards(1).ToBytes(),
        ];
        var random = new Prng(1);
        for (int round = 0; round < 5000; round++)
        {
            byte[] command = [.. commands[round % commands.Length]];
            command[random.Below(command.Length)] = (byte)random.Below(random.Chance(1, 2) ? 8 : 256);
            var shard = new TableHarness(SlotsOf(_shard), _shard.Store.Clone());
            shard.Apply(command);
            shard.Step();
            Assert.All(
                shard.Store.Records.Where(static row => TableRows.KindOf(row.Key) != 0),
                static row => Assert.True(DynamoDbKind.Machine.Dumps.IsWellFormed(row.Key, row.Value)));
        }
    }

    private static ItemWrite Add(TableDefinition table, Item key) =>
        new(table.Id, WriteAction.Update, key) { Update = new([UpdateAction.Add("g", N(1))]) };

    private static TransactionReply Send(TableHarness shard, TransactionCommand command) =>
        TransactionReply.Decode(shard.Apply(command.Encode().ToArray()));

    private Settlement Prepare(params ItemWrite[] writes)
    {
        byte[] part = new ItemPart([.. writes]).ToBytes();
        var prepare = new TransactionCommand.Prepare(new(1, ++_attempts), 1, new(2), part);
        TransactionReply vote = Send(_shard, prepare);
        Assert.Equal(TransactionStatus.Done, vote.Status);
        return new(prepare.Attempt, vote.PreparedIn);
    }

    private TransactionCommand.Decide Decision() =>
        new(new(1, ++_attempts), 1, new ItemPart([Add(_table, _key)]).ToBytes())
        {
            Client = new(new(7, 7), _table.SlotOf(_key), default, TransactionStatus.Done, []),
        };

    private TransactionReply Decide(TableHarness shard) => Send(shard, Decision());
}
