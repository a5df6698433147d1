using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests;

public sealed class ItemPrefetchTests
{
    [Fact]
    public void Batches_transactions_and_the_commands_of_a_site_prefetch_their_items()
    {
        var shard = new TableHarness();
        TableDefinition table = shard.Create(Plain);
        shard.Put(table, ItemOf("first", 1));
        ItemWrite put = new(table.Id, WriteAction.Put, ItemOf("a", 1));
        ItemWrite delete = new(table.Id, WriteAction.Delete, ItemOf("b", 2));
        ItemWrite ofNoTable = put with { TableId = table.Id + 100 };
        string[] rows = [Convert.ToHexString(table.RowOf(put.Item)), Convert.ToHexString(table.RowOf(delete.Item))];
        var batch = new WriteBatch([put, ofNoTable, delete]);
        TableCommand[] commands =
        [
            batch, new TransactItems([put, delete]), new AtSite(7, 1000, batch.ToBytes()),
            new AtSite(7, 1000, batch.ToBytes()) { Term = 3 },
        ];
        foreach (TableCommand command in commands)
        {
            shard.Store.Prefetches = [];
            shard.Machine.PrefetchFor(command.ToBytes(), shard.Store);
            Assert.Equal(rows, shard.Store.Prefetches);
        }
    }
}
