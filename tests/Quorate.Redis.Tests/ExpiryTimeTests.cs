using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Keys and fields expire by the date, whatever the shard's clock has missed.</summary>
public sealed class ExpiryTimeTests
{
    private const long Day = 86_400_000;

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Keys_and_fields_expire_while_the_shard_is_paused_or_down(bool restarts)
    {
        _redis.Do($"SET absolute v PXAT {_redis.UnixTime + 5000}");
        _redis.Do("SET relative v PX 5000");
        _redis.Do("HSET h gone 1 kept 2");
        _redis.Do("HPEXPIRE h 5000 FIELDS 1 gone");
        if (restarts) { _redis.Restart(); }
        _redis.UnixTime += 4999;
        _redis.Tick();
        Assert.Equal(":3 :1", $"{_redis.Read("DBSIZE")} {_redis.Read("PTTL absolute")}");

        _redis.UnixTime += 1 + Expiry.Slack;
        _redis.Read(out bool needsLog, "GET", "relative");
        Assert.True(needsLog);
        _redis.Tick();
        Assert.Equal(":1 :1", $"{_redis.Read("DBSIZE")} {_redis.Read("HLEN h")}");
        Assert.Null(_redis.Machine.NextDeadline);
    }

    [Fact]
    public void Timers_become_rare_while_the_date_stands_still_just_before_a_deadline()
    {
        _redis.Do("SET k v PX 20");
        long date = _redis.UnixTime;
        int timers = 0;
        for (int tick = 0; tick < 6000; tick++)
        {
            _redis.Clock += 10;
            _redis.UnixTime = date;
            if (_redis.Machine.NextDeadline > _redis.Clock) { continue; }
            _redis.Machine.OnEntryTime(_redis.Clock, HybridTime.FromUnixMilliseconds(date), _redis.Level, _redis.Store);
            _redis.Machine.ApplyTimer(new LogIndex(100 + (ulong)timers++), _redis.Clock, _redis.Store);
            _redis.Machine.FlushBufferedWrites(_redis.Store);
        }

        Assert.InRange(timers, 1, 15);
        Assert.Equal(":1", _redis.Read("DBSIZE"));

        // The first entry with a later date ends the wait.
        _redis.UnixTime += 20 + Expiry.Slack;
        _redis.Tick();
        Assert.Equal(":0", _redis.Read("DBSIZE"));
    }

    [Theory]
    [InlineData(FeatureLevel.Redis8Commands)]
    [InlineData(FeatureLevel.AgreedTime)]
    public void The_same_time_is_neither_greater_nor_less(int levelOfWrite)
    {
        _redis.Level = levelOfWrite;
        _redis.Do("SET k v EXAT 4000000000");
        _redis.Do("HSET h f v");
        _redis.Do("HEXPIREAT h 4000000000 FIELDS 1 f");
        _redis.Level = FeatureLevel.AgreedTime;
        _redis.UnixTime += 7;
        foreach (string condition in (string[])["GT", "LT"])
        {
            Assert.Equal(":0", _redis.Do($"EXPIREAT k 4000000000 {condition}"));
            Assert.Equal("*1 :0", _redis.Do($"HEXPIREAT h 4000000000 {condition} FIELDS 1 f"));
        }
    }

    [Fact]
    public void An_absolute_time_survives_a_clock_that_was_ahead()
    {
        long present = _redis.UnixTime;
        _redis.UnixTime += Day;
        _redis.Do($"SET k v PXAT {present + (2 * Day)}");
        _redis.UnixTime = present;
        _redis.Do($"SET soon v PXAT {present + 1000}");
        Assert.Equal($":{2 * Day} :1000", $"{_redis.Do("PTTL k")} {_redis.Do("PTTL soon")}");
        _redis.Clock += (2 * Day) - 1;
        _redis.Tick();
        Assert.Equal("*1 $1 k", _redis.Read("KEYS *"));
    }

    // The earlier release may have left its stamps ahead, and the clocks may be corrected after the upgrade.
    [Theory]
    [InlineData(0, 0)]
    [InlineData(-Day, 0)]
    [InlineData(Day, 0)]
    [InlineData(0, -Day)]
    public void A_key_of_an_earlier_release_keeps_its_remaining_time(long jumpAtUpgrade, long jumpAfterwards)
    {
        _redis.Level = FeatureLevel.Redis8Commands;
        _redis.Do("SET old v PX 5000");
        _redis.Clock += 1000;
        _redis.UnixTime += jumpAtUpgrade;
        _redis.Level = FeatureLevel.AgreedTime;
        _redis.Tick();
        _redis.Restart();
        _redis.UnixTime += jumpAfterwards;
        Assert.Equal(":4000", _redis.Do("PTTL old"));
        _redis.UnixTime += 4000 + Expiry.Slack;
        Assert.Equal(":0", _redis.Do("EXISTS old"));
    }

    [Fact]
    public void An_entry_of_an_earlier_level_expires_keys_by_the_shards_clock()
    {
        _redis.Level = FeatureLevel.Redis8Commands;
        _redis.Do("SET k v PX 5000");
        _redis.UnixTime += Day;
        _redis.Tick();
        Assert.Equal(":1", _redis.Do("EXISTS k"));
        _redis.Clock += 5000 + Expiry.Slack;
        Assert.Equal(":0", _redis.Do("EXISTS k"));
    }
}
