using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Fixtures.KeyValueHarness;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>Long reads in steps: the same answers as at once, and no more memory than they are given.</summary>
public class KeyValueWalkTests
{
    private const int Keys = 60;

    private readonly KeyValueHarness _kv = new();

    // Versions, deletions and lives of many keys; values in another order than keys, and equal ones.
    public KeyValueWalkTests()
    {
        for (int i = 0; i < 4 * Keys; i++)
        {
            string key = $"k{i * 7 % Keys:D2}";
            _kv.Do(i % 5 == 4 ? Delete(key) : Put(key, $"{i * 31 % 17}"));
        }
    }

    public static TheoryData<KvSortTarget, KvSortOrder> Orders()
    {
        var orders = new TheoryData<KvSortTarget, KvSortOrder>();
        foreach (KvSortTarget target in Enum.GetValues<KvSortTarget>())
        {
            foreach (KvSortOrder order in Enum.GetValues<KvSortOrder>()) { orders.Add(target, order); }
        }

        return orders;
    }

    // Goal: others may have their turn anywhere within a range.
    [Theory]
    [MemberData(nameof(Orders))]
    public void A_range_in_steps_is_the_range(KvSortTarget target, KvSortOrder order)
    {
        RangeQuery query = Everything with { SortTarget = target, SortOrder = order };
        foreach (RangeQuery asked in new[]
        {
            query, query with { Limit = 7 }, query with { Revision = 100 }, query with { KeysOnly = true }, query with { CountOnly = true },
            query with { MinModRevision = 120, Limit = 5 },
        })
        {
            string expected = _kv.Ask(asked);
            foreach (long bytes in new long[] { 1, 40, 1000 })
            {
                var walk = new RangeWalk(_kv.Store, asked, memory: null, long.MaxValue, beyond: null);
                Assert.Equal(expected, Text(Run(walk, bytes, out int steps).Take()));
                Assert.True(steps > 1, "one step proves nothing");
            }
        }
    }

    // Goal: whoever wants the first few of another order gets just those, in that order, though the others are forgotten on the way.
    [Theory]
    [MemberData(nameof(Orders))]
    public void The_best_are_the_first_of_all(KvSortTarget target, KvSortOrder order)
    {
        if (order == KvSortOrder.None) { return; } // Cuts by key before it sorts; see KeyValueRangeTests.
        RangeQuery query = Everything with { SortTarget = target, SortOrder = order };
        string[] all = [.. KvQueries.Range(_kv.Store, query).Records.Select(TextOf)];
        foreach (int limit in new[] { 1, 2, 10, all.Length - 1, all.Length })
        {
            RangeResult some = KvQueries.Range(_kv.Store, query with { Limit = limit });
            Assert.Equal(all[..limit], some.Records.Select(TextOf));
            Assert.Equal((limit < all.Length, (long)all.Length), (some.More, some.Count));
        }
    }

    [Fact]
    public void The_newest_key_takes_the_memory_of_one_record_and_a_sort_of_all_is_refused()
    {
        RangeQuery newest = Everything with { SortTarget = KvSortTarget.Mod, SortOrder = KvSortOrder.Descending };
        var memory = new Memory(2 * RangeWalk.CostOf(3, 2));
        Assert.Single(Run(new RangeWalk(_kv.Store, newest with { Limit = 1 }, memory, long.MaxValue, beyond: null), 100, out _).Take().Records);
        Assert.Equal(
            KvRefusal.TooLargeToSort, Run(new RangeWalk(_kv.Store, newest, memory, long.MaxValue, beyond: null), 100, out _).Take().Refusal);
    }

    // Goal: reading by itself, a transaction says what it would say if it went through the log.
    [Fact]
    public void A_transaction_in_steps_answers_as_the_machine_does()
    {
        KvCompare old = Compare(KvCompareTarget.Mod, "k", KvCompareResult.Less, 1_000, end: "l");
        KvCompare none = Compare(KvCompareTarget.Create, "k", KvCompareResult.Greater, 1_000, end: "l");
        KvCommand.Txn[] transactions =
        [
            All(Get("k01"), Get("k", "l"), Get("x")),
            If([old, none], [Get("k01")], [Get("k2", "k4", revision: 150), If([old], [Get("k", "l"), If([none], [], [Get("k05")])], []), Get("k03")]),
            If([old], [Get("k", "l", revision: 1_000)], []),
            If([old], [Get("k", "l", revision: -7), Get("k", "l", revision: 1_000)], []),
        ];
        foreach (KvCommand.Txn txn in transactions)
        {
            string expected = _kv.Do(txn);
            Assert.Equal(expected, Text(KeyValueHarness.ReadTxn(_kv.Store, txn)));
            var walk = new TxnWalk(txn, memory: null);
            while (!walk.Step(_kv.Store, 30)) { }
            Assert.Equal(expected, Text(walk.Take()));
        }

        var refused = new TxnWalk(All(Get("k01"), Get("k", "l")), new Memory(2_000));
        while (!refused.Step(_kv.Store, 30)) { }
        Assert.StartsWith("TooLargeToSort", Text(refused.Take()), StringComparison.Ordinal);
    }

    [Fact]
    public void The_hash_of_history_in_steps_is_the_hash()
    {
        foreach (long revision in new long[] { 0, 100 })
        {
            var walk = new KvHistoryHash(_kv.Store, revision, memory: null);
            while (!walk.Step(_kv.Store, 50)) { }
            Assert.Equal(KeyValueHarness.HashHistory(_kv.Store, revision), walk.Take());
        }

        var refused = new KvHistoryHash(_kv.Store, 0, new Memory(1_000));
        while (!refused.Step(_kv.Store, 50)) { }
        Assert.Equal(KvRefusal.TooLargeToSort, refused.Take().Refusal);
    }

    private static RangeQuery Everything => new() { Key = Bytes("\0"), RangeEnd = Bytes("\0") };

    private static string TextOf(KeyValueRecord record) => Text(new KvReply.Put(0, record));

    private RangeWalk Run(RangeWalk walk, long bytes, out int steps)
    {
        for (steps = 1; !walk.Step(_kv.Store, bytes); steps++) { }
        return walk;
    }

    private sealed class Memory(long bytes) : IReadMemory
    {
        private long _left = bytes;

        public bool TryTake(long bytes) => (_left -= bytes) >= 0;
    }
}
