using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.Fixtures;
using Quorate.Kafka.Machine;
using Quorate.Redis.Machine;
using Quorate.Simulation;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Server.Tests.Kinds;

/// <summary>Cleanups find the rows that were stored before the machine was opened, and delete them in steps.</summary>
public sealed class KindCleanupTests
{
    private const int Rows = 2500;

    [Theory]
    [InlineData("etcd")]
    [InlineData("amqp")]
    [InlineData("redis")]
    [InlineData("kafka")]
    [InlineData("dynamodb")]
    public void The_outcomes_of_transactions_go_after_ten_minutes(string kind)
    {
        IStateMachine machine = SimKinds.Catalog.Find(kind)!.Create();
        var store = new CheckedStore(machine);
        for (uint i = 0; i < Rows; i++)
        {
            int slot = i < 2 ? SlotRange.Count - 1 : 7;
            byte[] prefix = kind switch
            {
                "redis" => StoreRows.Outcomes(slot),
                "kafka" => StreamRows.Outcomes(slot),
                "dynamodb" => TableRows.InSlot(slot, RowKind.Outcome),
                _ => (i < 2 ? TransactionRows.Claims : TransactionRows.Outcomes).ToArray(),
            };
            ClientOutcomes.Add(store, prefix, new(i, 0), clock: i % 2, new(TransactionStatus.Done));
        }

        machine.Open(store);
        foreach ((int late, int left) in ((int, int)[])[(0, Rows), (1, Rows / 2), (2, 0)])
        {
            Clean(machine, store, TransactionLimits.ClientIdMilliseconds + late);
            Assert.Equal(left, store.Records.Count(static row => ClientOutcomes.IsWellFormed(row.Value)));
        }

        Assert.All(machine.Cleanups, static cleanup => Assert.Null(cleanup.NextExpiry));
    }

    [Fact]
    public void The_stream_records_of_an_earlier_release_go_after_a_day()
    {
        var shard = new TableHarness { Level = FeatureLevel.FifthRelease - 1 };
        TableDefinition table = shard.Create(TableHarness.Plain with { Stream = new(StreamViewType.KeysOnly) });
        for (int i = 0; i < Rows; i++) { shard.Put(table, TableHarness.ItemOf("a", i)); }
        long due = shard.Clock++ + TimeSpan.MillisecondsPerDay;
        shard.Put(table, TableHarness.ItemOf("b", 0));
        shard.Restart();
        foreach ((int late, int left) in ((int, int)[])[(-1, Rows + 1), (0, 1), (1, 0)])
        {
            Clean(shard.Machine, shard.Store, due + late);
            Assert.Equal(left, shard.Count(RowKind.StreamRecord));
        }

        Assert.All(shard.Machine.Cleanups, static cleanup => Assert.Null(cleanup.NextExpiry));
    }

    private static void Clean(IStateMachine machine, CheckedStore store, long clock)
    {
        foreach (Cleanup cleanup in machine.Cleanups.Where(one => one.NextExpiry <= clock))
        {
            do { cleanup.Apply(cleanup.Position.Span, clock, store); }
            while (!cleanup.Position.IsEmpty);
        }

        machine.FlushBufferedWrites(store);
    }
}
