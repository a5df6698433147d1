using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Many fields or keys expire at the same moment, and no command or timer pays for all of them.</summary>
public sealed class MassExpiryTests
{
    private const int Fields = 3000;

    private static readonly string[] Forms =
    [
        "HSET h f# 1", "HSETNX h f# 2", "HINCRBY h f# 1", "HDEL h f# f#", "HGET h f#", "HEXISTS h f#", "HLEN h",
        "HPEXPIRE h 1# FIELDS 2 f# f#", "HPERSIST h FIELDS 1 f#", "HPTTL h FIELDS 1 f#", "HGETDEL h FIELDS 1 f#",
        "HSETEX h KEEPTTL FIELDS 1 f# 3", "HSETEX h FNX PX 50 FIELDS 1 f# 4", "EXISTS h", "HKEYS h",
        "HSCAN h 0 COUNT 5", "HRANDFIELD h 100000",
    ];

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData(FeatureLevel.ProportionalWork, 0)]
    [InlineData(FeatureLevel.ProportionalWork - 1, 2 * Fields)]
    public void A_command_removes_no_rows_of_many_expired_fields(int level, int removedRows)
    {
        _redis.Level = level;
        FillExpiredHash();
        int before = _redis.Store.Count;
        _redis.Heard.Lines.Clear();
        Assert.Equal(":1", _redis.Do("HINCRBY h total 1"));
        Assert.InRange(before - _redis.Store.Count, removedRows, removedRows + 1);
        Assert.Equal(["hexpired 0:h", "hincrby 0:h"], _redis.Heard.Lines);

        long read = _redis.Store.BytesMoved;
        Steps.Run(_redis, "HLEN h => :1", "HGET h f7 => $-1", "HINCRBY h f7 5 => :5", "HLEN h => :2");
        Assert.InRange(_redis.Store.BytesMoved - read, 0, 1000);
        _redis.Tick();
        Assert.Equal(4, _redis.Store.Count); // The shard's record, the key's, and two fields.
    }

    [Fact]
    public void Views_answer_once_the_log_has_hidden_the_fields_even_with_a_slow_clock()
    {
        FillExpiredHash();
        _redis.Read(out bool needsLog, "HLEN", "h");
        Assert.True(needsLog);
        _redis.Do("HLEN h");
        foreach (int lag in (int[])[0, 500])
        {
            _redis.Clock -= lag;
            Assert.Equal(("*2 $5 total $1 0", false), (_redis.Read(out needsLog, "HGETALL", "h"), needsLog));
            Assert.Equal("$5 total", _redis.Read("HRANDFIELD h"));
        }

        // After the clocks have gone back, a new field still lives for its time.
        Steps.Run(_redis, "HSETEX h PX 100 FIELDS 1 new 1 => :1", "HGET h new => $1 1", "HLEN h => :2");
    }

    [Fact]
    public void Hidden_fields_are_in_no_copy_and_go_with_the_last_other_field()
    {
        FillExpiredHash();
        Steps.Run(
            _redis,
            "EVAL return(redis.call('restore','restored',0,redis.call('dump','h'))) 0 => +OK",
            "HGETALL restored => *2 $5 total $1 0",
            "COPY h copy => :1",
            "HGETALL copy => *2 $5 total $1 0",
            "HDEL h total => :1",
            "EXISTS h => :0",
            "DEL copy restored => :2",
            "SCRIPT FLUSH => +OK");
        Assert.Equal(1, _redis.Store.Count);
    }

    [Fact]
    public void A_command_across_slots_waits_for_the_removal_of_hidden_fields_instead_of_failing_as_too_large()
    {
        FillExpiredHash();
        Assert.Equal(":1", _redis.Do("HLEN h"));
        Assert.Equal(ExportStatus.Expiring, Export());
        _redis.Tick();
        Assert.Equal(ExportStatus.Done, Export());

        ExportStatus Export()
        {
            long budget = 1000;
            (int, byte[])[] keys = [(0, "h"u8.ToArray())];
            using IReadView view = _redis.OpenView();
            ReadOnlyMemory<byte> question = KeyExport.Ask(lastSlot: 0, budget, keys);
            ReadOnlyMemory<byte> answer = KeyExport.Answer(question.Span, view, _redis.Clock, _redis.UnixTime);
            return KeyExport.Read(answer.Span, keys, [], ref budget);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Hidden_fields_are_answered_as_removed_ones(int seed)
    {
        var random = new Prng((ulong)seed);
        StructuresHarness old = new() { Level = FeatureLevel.ProportionalWork - 1 };
        void Both(string line) => Assert.Equal((line, old.Do(line)), (line, _redis.Do(line)));
        for (int i = 0; i < 1500; i++)
        {
            if (i % 100 == 0)
            {
                int count = i % 500 == 0 ? 1300 : 100; // More than one timer removes.
                string fields = string.Join(' ', Enumerable.Range(0, count).Select(static field => $"f{field} 7"));
                Both($"HSETEX h PX {1 + random.Below(40)} FIELDS {count} {fields}");
            }

            old.Clock = _redis.Clock += random.Below(3);
            string[] parts = Forms[random.Below(Forms.Length)].Split('#');
            string line = parts.Aggregate((left, right) => $"{left}{random.Below(100)}{right}");
            Both(line);
            if (random.Chance(1, 60)) { RunOneTimer(); }
            if (random.Chance(1, 100)) { _redis.Restart(); }
        }

        _redis.Clock += 1000;
        _redis.Tick();
        Assert.Null(_redis.Machine.NextDeadline);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Timers_do_not_step_over_the_rows_that_earlier_ones_have_deleted(bool isHash)
    {
        if (isHash) { FillExpiredHash(); }
        else
        {
            for (int i = 0; i < Fields; i++) { _redis.Do($"SET k{i} 1 PX 1000"); }
            _redis.Clock += 1000 + Expiry.Slack;
        }

        _redis.Store.Deleted = new(CheckedStore.ByBytes);
        _redis.Tick();
        Assert.InRange(_redis.Store.Count, 1, 3);
        Assert.InRange(_redis.Store.SteppedOver, 0, Fields + 100);
    }

    private void RunOneTimer()
    {
        _redis.Machine.OnEntryTime(
            _redis.Clock, HybridTime.FromUnixMilliseconds(_redis.UnixTime), _redis.Level, _redis.Store);
        _redis.Machine.ApplyTimer(new LogIndex(1_000_000), _redis.Clock, _redis.Store);
        _redis.Machine.FlushBufferedWrites(_redis.Store);
    }

    private void FillExpiredHash()
    {
        _redis.Do("HSET h total 0");
        _redis.Do(
        [
            "HSETEX", "h", "PX", "1000", "FIELDS", $"{Fields}",
            .. Enumerable.Range(0, Fields).SelectMany(static i => (string[])[$"f{i}", "1"]),
        ]);
        _redis.Clock += 1000 + Expiry.Slack;
    }
}
