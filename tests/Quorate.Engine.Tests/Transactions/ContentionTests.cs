using System.Text;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using Xunit;
using static Quorate.Fixtures.KeyValueHarness;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Engine.Tests.Transactions;

/// <summary>The record of a shard's contended keys.</summary>
public sealed class ContentionTests
{
    private readonly KeyValueHarness _shard = new();

    [Fact]
    public void A_shard_notes_only_the_keys_that_were_locked_or_had_a_false_condition()
    {
        string longKey = new('x', 5000);
        Send(new Prepare(new(1, 1), 5, new(2), Part([], Put("hot"), Put(longKey + "1"), Put(longKey + "2"))));
        Send(new Decide(new(1, 2), 6, Part([], Put("free"))));
        Assert.Null(_shard.Machine.Transactions!.Counts.Contention);

        Send(new Prepare(new(1, 3), 4, new(2), Part([], Put("free"), Put("hot"))));
        Send(new Decide(new(1, 4), 7, Part([], Put("hot"))));
        Send(new Decide(new(1, 5), 7, Part([], Put(longKey + "1"))));
        Send(new Decide(new(1, 6), 7, Part([], Put(longKey + "2"))));
        KvCompare[] conditions =
            [CompareValue("free", KvCompareResult.Equal, ""), CompareValue("gone", KvCompareResult.Equal, "1")];
        Send(new Decide(new(1, 7), 7, Part(conditions)));
        string cut = $"k{longKey}"[..Contention.MaxNameBytes];
        Assert.Equal(
            [("kgone", false, 0L, 1L), (cut, true, 1, 0), (cut, true, 1, 0), ("khot", false, 2, 0)],
            _shard.Machine.Transactions.Counts.Contention!.KeysAt(1).Select(static key =>
                (Encoding.ASCII.GetString(key.Name.AsSpan()), key.IsTruncated, key.LockConflicts,
                    key.FailedConditions)));
    }

    [Fact]
    public void A_hot_key_outlasts_many_others_and_is_forgotten_after_a_minute()
    {
        Contention record = Contention.None;
        for (uint i = 1; i <= 1000; i++)
        {
            record = record.WithConflict("other"u8, i, isLocked: true, now: 0);
            if (i % 10 == 0) { record = record.WithConflict("hot"u8, 0, isLocked: true, now: 0); }
        }

        Assert.Equal(Contention.MaxKeys, record.KeysAt(Contention.RetentionMilliseconds - 1).Count());
        Assert.Equal(100, record.KeysAt(0).First().LockConflicts);
        Assert.Empty(record.KeysAt(Contention.RetentionMilliseconds));
        record = record.WithConflict("hot"u8, 0, isLocked: true, Contention.RetentionMilliseconds);
        Assert.Equal(1, Assert.Single(record.KeysAt(Contention.RetentionMilliseconds - 1)).LockConflicts);
    }

    private static ReadOnlyMemory<byte> Part(KvCompare[] conditions, params KvCommand.Op[] operations) =>
        KvPart.Encode([.. conditions], [.. operations], null);

    private void Send(TransactionCommand command) => _shard.Apply(command.Encode().Span);
}
