using Quorate.Core;
using Quorate.Fixtures;
using Quorate.StateMachines.KeyValue;
using Xunit;
using static Quorate.Fixtures.KeyValueHarness;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>What a command may cost those that apply it.</summary>
[Trait("Category", "Long")]
public sealed class KeyValueCostTests
{
    private readonly KeyValueHarness _kv = new();

    // Goal: a transaction whose answer nobody could hold is refused before anything is done, by its size alone.
    [Fact]
    public void A_transaction_that_answers_too_much_changes_nothing()
    {
        _kv.Do(Put("big", new string('x', 1_000_000)));
        KvCommand.Op[] gets = [.. Enumerable.Repeat(Get("big"), 66)];
        Assert.StartsWith("then@3", _kv.Do(All([Put("a", "1"), .. gets])), StringComparison.Ordinal);
        Assert.Equal("TooMuch@3", _kv.Do(All([Put("a", "2"), .. gets, .. gets])));
        Assert.Equal("TooMuch@3", _kv.Do(All([Put("a", "2"), All(gets), All(gets)])));
        Assert.Equal("1@3 a=1(3,3,1)", _kv.Ask("a"));
    }

    // Members of the first release apply such an entry: the others must not refuse it.
    [Fact]
    public void An_entry_of_the_first_level_is_applied_however_large()
    {
        _kv.Do(Put("big", new string('x', 1_000_000)));
        _kv.Level = FeatureLevel.First;
        _kv.IsAwaited = false;
        Assert.Equal("nothing", _kv.Do(All([Put("a", "2"), .. Enumerable.Repeat(Get("big"), 100)])));
        Assert.Equal("1@3 a=2(3,3,1)", _kv.Ask("a"));
    }

    // Goal: whoever has nobody waiting makes no answer, and the state comes out the same. A short one is made all the same: it is remembered.
    [Fact]
    public void An_answer_that_nobody_waits_for_is_left_out_and_the_state_is_the_same()
    {
        var silent = new KeyValueHarness { IsAwaited = false };
        KvCommand[] commands =
        [
            Put("a", new string('x', 600)), Put("b", "1"), All(Get("a"), Put("c", "2"), Get("b")), All(Put("d"), Get("b")), All(Put("a", "3", prevKv: true)),
            All(Delete("a", "c", prevKv: true), Put("e")), All(Get("\0", "\0")), Delete("c", "z", prevKv: true),
        ];
        string[] answers = [.. commands.Select(_kv.Do)];
        string[] silence = [.. commands.Select(silent.Do)];
        Assert.Equal(_kv.Hash, silent.Hash);
        Assert.Equal("nothing", silence[2]);
        Assert.Equal("nothing", silence[4]);
        Assert.Equal(answers[3], silence[3]);
        Assert.Equal(answers[5..], silence[5..]);
    }

    // Goal: many keys go in steps, and nobody sees a part of it: neither a reader, nor a watcher, nor a machine that is opened in between.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deletion_of_many_keys_takes_steps_and_is_one_revision(bool isReopened)
    {
        const int Keys = 3000;
        var whole = new KeyValueHarness();
        foreach (KeyValueHarness kv in (KeyValueHarness[])[_kv, whole])
        {
            kv.Do(new KvCommand.LeaseGrant(7, 100));
            for (int i = 0; i < Keys; i += 100)
            {
                kv.Do(All(Enumerable.Range(i, 100).Select(static n => Put($"k{n:00000}", "v") with { Lease = n % 3 == 0 ? 7 : 0 })));
            }
        }

        long before = KvQueries.CurrentRevision(_kv.Writer);
        _kv.MaxKeysPerStep = 1000;
        int steps = 0;
        _kv.AfterStep = () =>
        {
            steps++;
            Assert.Equal($"{Keys}@{before}", _kv.Ask(new RangeQuery { Key = Bytes("k"), RangeEnd = Bytes("l"), CountOnly = true }));
            using var changes = new KvChangeReader(_kv.Writer, before + 1);
            Assert.False(changes.MoveNext());
            if (isReopened) { _kv.Machine.Open(_kv.Writer); }
        };
        Assert.Equal($"deleted {Keys}@{before + 1}", _kv.Do(Delete("k", "l")));
        Assert.Equal(Keys / 1000, steps);
        Assert.Equal($"deleted {Keys}@{before + 1}", whole.Do(Delete("k", "l")));
        Assert.Equal(whole.Hash, _kv.Hash);
    }

    // Goal: what is revoked is gone for everybody at once, though its keys take several revisions.
    [Fact]
    public void Revoking_a_lease_with_very_many_keys_leaves_the_rest_to_timers()
    {
        _kv.Do(new KvCommand.LeaseGrant(7, 100));
        for (int i = 0; i < 25_000; i += 1000) { _kv.Do(All(Enumerable.Range(i, 1000).Select(static n => Put($"k{n:00000}") with { Lease = 7 }))); }
        _kv.Clock = 5000;
        Assert.StartsWith("revoked@", _kv.Do(new KvCommand.LeaseRevoke(7)), StringComparison.Ordinal);
        Assert.StartsWith("LeaseNotFound", _kv.Do(new KvCommand.LeaseRevoke(7)), StringComparison.Ordinal);
        Assert.StartsWith("LeaseNotFound", _kv.Do(Put("x") with { Lease = 7 }), StringComparison.Ordinal);
        Assert.Equal(5000, _kv.Machine.NextDeadline);
        _kv.Timer(due: 5000);
        Assert.StartsWith("0@", _kv.Ask("\0", "\0"), StringComparison.Ordinal);
        Assert.Null(_kv.Machine.NextDeadline);
    }

    [Fact]
    public void What_a_transaction_reads_of_its_own_puts_counts_too()
    {
        KvCommand.Op[] gets = [.. Enumerable.Repeat(Get("big"), 66)];
        Assert.Equal("TooMuch@1", _kv.Do(All([Put("big", new string('x', 1_100_000)), .. gets])));
        Assert.StartsWith("0@1", _kv.Ask("big"), StringComparison.Ordinal);
    }

    // Goal: a lease with more keys than one revision may delete ends for its owner at once: it cannot come back with a part of its keys.
    [Fact]
    public void A_lease_with_very_many_keys_ends_over_several_timers()
    {
        _kv.Do(new KvCommand.LeaseGrant(7, 1));
        for (int i = 0; i < 25_000; i += 1000) { _kv.Do(All(Enumerable.Range(i, 1000).Select(static n => Put($"k{n:000000}") with { Lease = 7 }))); }
        _kv.Timer(due: 1000);
        Assert.NotEqual("0", _kv.Ask("\0", "\0").Split('@')[0]);
        Assert.StartsWith("renewed for 0 s", _kv.Do(new KvCommand.LeaseRenew(7)), StringComparison.Ordinal);
        Assert.StartsWith("LeaseNotFound", _kv.Do(Put("x") with { Lease = 7 }), StringComparison.Ordinal);
        Assert.True(_kv.Machine.NextDeadline <= 1000);
        _kv.Timer(due: 1000);
        Assert.Equal("0", _kv.Ask("\0", "\0").Split('@')[0]);
        Assert.Null(_kv.Machine.NextDeadline);
    }
}
