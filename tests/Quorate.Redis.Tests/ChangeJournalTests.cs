using System.Text;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>What is kept of changes, for who reads them as a topic.</summary>
public sealed class ChangeJournalTests
{
    private const long Hour = 60 * 60 * 1000;

    private readonly StructuresHarness _redis = new();

    [Fact]
    public void Nothing_is_kept_until_somebody_wants_it()
    {
        _redis.Do("SET a 1");
        int records = _redis.Store.Count;
        _redis.Do("SET a 2");
        Assert.Equal(records, _redis.Store.Count);
        _redis.Apply(ChangeJournal.Command(isTold: true));
        _redis.Do("SET a 3");
        Assert.Equal(["0 set a=3"], Told());
        _redis.Apply(ChangeJournal.Command(isTold: false));
        _redis.Do("SET a 4");
        Assert.Equal(records, _redis.Store.Count);
    }

    [Fact]
    public void Changes_come_in_order_with_the_value_of_strings()
    {
        _redis.Apply(ChangeJournal.Command(isTold: true));
        _redis.Do("APPEND a x");
        _redis.Do("APPEND a y");
        _redis.Do("RPUSH l 1 2");
        _redis.Do("RENAME a b");
        _redis.Restart();
        _redis.Transaction("DEL b", "SET c 1");
        _redis.Do("SET c 2 PX 100");
        _redis.Clock += 200;
        _redis.Tick();
        _redis.Do("SELECT 3");
        _redis.Do("SET d 1");
        _redis.Do("FLUSHDB");
        Assert.Equal(
            ["0 append a=x", "0 append a=xy", "0 rpush l", "0 rename_from a", "0 rename_to b=xy", "0 del b", "0 set c=1", "0 set c=2", "0 expire c=2", "0 expired c", "3 set d=1", "3 flushdb"], Told());
    }

    [Fact]
    public void What_a_script_did_that_was_undone_is_not_told()
    {
        _redis.Apply(ChangeJournal.Command(isTold: true));
        _redis.Do("EVAL", "redis.call('SET', 'a', '1'); while true do end", "0");
        _redis.Do("EVAL", "redis.call('SET', 'a', '2')", "0");
        Assert.Equal(["0 set a=2"], Told());
    }

    [Fact]
    public void A_day_is_kept()
    {
        _redis.Apply(ChangeJournal.Command(isTold: true));
        for (int hour = 0; hour < 50; hour++)
        {
            _redis.Do($"SET a {hour}");
            _redis.Clock += Hour;
            if (hour == 30) { _redis.Restart(); }
        }

        Assert.Equal(Enumerable.Range(25, 25).Select(static hour => $"0 set a={hour}"), Told());
        using var first = new ChangeJournal.Reader(_redis.Store, 0, 0);
        Assert.True(first.MoveNext());
        Assert.Equal(first.Entry, ChangeJournal.Extent(_redis.Store).From);
    }

    private List<string> Told()
    {
        var told = new List<string>();
        using var changes = new ChangeJournal.Reader(_redis.Store, 0, 0);
        (ulong entry, uint number) = (0, 0);
        while (changes.MoveNext())
        {
            Assert.True(changes.Entry > entry || changes.Number == number, $"{changes.Entry}.{changes.Number} comes behind {entry}.{number}");
            (entry, number) = (changes.Entry, changes.Number + 1);
            told.Add($"{changes.Database} {Encoding.ASCII.GetString(changes.Event)}{(changes.Key is { } key ? " " + Encoding.ASCII.GetString(key.Span) : "")}{(changes.Value is { } value ? "=" + Encoding.ASCII.GetString(value.Span) : "")}");
        }

        Assert.Equal((entry, number), (ChangeJournal.Extent(_redis.Store).Last, ChangeJournal.Extent(_redis.Store).Count));
        return told;
    }
}
