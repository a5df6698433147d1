using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.StateMachines.Transactions;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>What the comparison with Redis 8 cannot show: Valkey's forms, time, limits and feature levels.</summary>
public sealed class Redis8CommandTests
{
    private const int Earlier = FeatureLevel.Redis8Commands - 1;

    private readonly StructuresHarness _redis = new();

    [Fact]
    public void DELIFEQ_deletes_only_an_equal_string()
    {
        _redis.Do("SET lock mine");
        _redis.Do("RPUSH list mine");
        Assert.Equal(":0", _redis.Do("DELIFEQ lock ours"));
        Assert.Equal(":1", _redis.Do("DELIFEQ lock mine"));
        Assert.Equal(":0", _redis.Do("DELIFEQ lock mine"));
        Assert.StartsWith("-WRONGTYPE", _redis.Do("DELIFEQ list mine"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_chunked_string_is_compared_whole()
    {
        string value = new('a', 600_000);
        _redis.Do("SET", "k", value);
        Assert.Equal("$-1", _redis.Do("SET", "k", "v", "IFEQ", ""));
        Assert.Equal("$-1", _redis.Do("SET", "k", "v", "IFEQ", value[1..] + "b"));
        Assert.Equal("+OK", _redis.Do("SET", "k", "v", "IFEQ", value));
    }

    [Fact]
    public void NX_and_XX_of_HSETEX_are_about_the_key()
    {
        Assert.Equal(":0", _redis.Do("HSETEX h XX FIELDS 1 a 1"));
        Assert.Equal(":1", _redis.Do("HSETEX h NX FIELDS 1 a 1"));
        Assert.Equal(":0", _redis.Do("HSETEX h NX FIELDS 1 b 1"));
        Assert.Equal(":1", _redis.Do("HSETEX h XX FNX FIELDS 1 b 1"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    public void Fields_expire_as_HSETEX_and_HGETEX_have_left_them(int otherFields)
    {
        for (int i = 0; i < otherFields; i++) { _redis.Do($"HSET h {i} v"); }
        _redis.Do("HSETEX h PX 100 FIELDS 4 a 1 b 1 c 1 d 1");
        _redis.Do("HSETEX h KEEPTTL FIELDS 1 a 2");
        _redis.Do("HSETEX h FIELDS 1 b 2");
        _redis.Do("HGETEX h PERSIST FIELDS 1 c");
        _redis.Do("HGETEX h PX 300 FIELDS 1 d");
        _redis.Clock += 200;
        Assert.Equal("*4 $-1 $1 2 $1 1 $1 1", _redis.Do("HMGET h a b c d"));
        _redis.Clock += 200;
        _redis.Tick();
        Assert.Equal($":{otherFields + 2}", _redis.Read("HLEN h"));
    }

    [Fact]
    public void Only_the_creation_of_a_key_is_the_event_new()
    {
        _redis.Heard.WantsNewKeys = true;
        _redis.Transaction("HSETEX h FIELDS 1 a 1", "HSETEX h FIELDS 1 b 1");
        Assert.Single(_redis.Heard.Lines, static line => line.Contains("new", StringComparison.Ordinal));
    }

    [Fact]
    public void HGETDEL_deletes_nothing_if_its_reply_is_too_large()
    {
        _redis.Do("HSET", "h", "a", new string('v', 400_000));
        _redis.Do("CONFIG SET command-memory-limit 1mb");
        Assert.StartsWith("-ERR", _redis.Do("HGETDEL h FIELDS 1 a"), StringComparison.Ordinal);
        Assert.Equal(":1", _redis.Do("HLEN h"));
    }

    [Fact]
    public void MSETEX_needs_the_right_to_each_of_its_keys()
    {
        _redis.Do("ACL SETUSER app on nopass +@all ~app:*");
        _redis.Login("app");
        Assert.Equal(":1", _redis.Do("MSETEX 2 app:1 a app:2 b EX 10"));
        Assert.StartsWith("-NOPERM", _redis.Do("MSETEX 2 app:1 a other b"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("DELEX k", "-ERR unknown command", ":0")]
    [InlineData("SET k v IFNE w", "-ERR syntax error", "+OK")]
    [InlineData("EVAL return(redis.call('delex','k')) 0", "-ERR Unknown Redis command", ":0")]
    [InlineData("EVAL return(redis.acl_check_cmd('delex','k')) 0", "-ERR Invalid command", ":1")]
    [InlineData("EVAL return(redis.REDIS_VERSION) 0", "$5 7.2.4", "$5 7.4.0")]
    [InlineData("ACL SETUSER u +HSETEX", "-ERR Error in ACL SETUSER", "+OK")]
    [InlineData("ACL SETUSER u (+get -sentinel|masters)", "-ERR Error in ACL SETUSER", "+OK")]
    public void New_behavior_waits_for_the_feature_level(string command, string before, string after)
    {
        _redis.Level = Earlier;
        Assert.StartsWith(before, _redis.Do(command), StringComparison.Ordinal);
        _redis.Level = FeatureLevel.Redis8Commands;
        Assert.Equal(after, _redis.Do(command));
    }

    [Theory]
    [InlineData("activedefrag yes", "Unknown option")]
    [InlineData("stop-writes-on-bgsave-error NO", "Unknown option")]
    [InlineData("appendfsync everysec", "immutable")]
    [InlineData("appendonly no", "immutable")]
    public void Tuning_settings_wait_for_their_feature_level(string setting, string before)
    {
        _redis.Level = FeatureLevel.ScriptCommands - 1;
        Assert.Contains(before, _redis.Do($"CONFIG SET {setting}"), StringComparison.Ordinal);
        _redis.Level = FeatureLevel.ScriptCommands;
        Assert.Equal("+OK", _redis.Do($"CONFIG SET {setting}"));
        string[] words = setting.Split(' ');
        Assert.EndsWith(words[1], _redis.Do($"CONFIG GET {words[0]}"), StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(Earlier, ":0")]
    [InlineData(FeatureLevel.Redis8Commands, ":1")]
    public void Settle_follows_the_level_of_the_trial(int level, string exists)
    {
        var driver = new PartDriver(_redis);
        _redis.Level = level;
        TransactionReply vote = driver.Prepare("SET k v IFNE w", "PUBLISH c m");
        Assert.Equal(TransactionStatus.Done, vote.Status);
        _redis.Level = FeatureLevel.Redis8Commands;
        driver.Commit(vote);
        Assert.Equal(exists, _redis.Do("EXISTS k"));
        Assert.Equal(0, _redis.Machine.Transactions.Counts.Mismatches);
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, FeatureLevel.PartLevels, ":0")]
    [InlineData(FeatureLevel.PartLevels, FeatureLevel.PartLevels, ":1")]
    [InlineData(FeatureLevel.PartLevels, FeatureLevel.FifthRelease, ":1")]
    public void A_part_has_the_options_of_the_level_at_its_trial(int trial, int settle, string length)
    {
        var driver = new PartDriver(_redis);
        _redis.Level = trial;
        TransactionReply vote = driver.Prepare("XADD s KEEPREF 1-1 f v");
        Assert.False(RedisPart.HasMessages(vote.Results[0].Bytes.Span));
        _redis.Level = settle;
        driver.Commit(vote);
        Assert.Equal(length, _redis.Do("XLEN s"));
        Assert.Equal(0, _redis.Machine.Transactions.Counts.Mismatches);
    }

    [Theory]
    [InlineData("XADD s KEEPREF MAXLEN 1 2-1 f v", "$3 2-1")]
    [InlineData("XTRIM s MAXLEN 0 KEEPREF", ":1")]
    [InlineData("XADD s IDMP producer 1 * f v", "-ERR the option IDMP is not supported")]
    [InlineData("XADD s IDMPAUTO producer * f v", "-ERR the option IDMPAUTO is not supported")]
    [InlineData("XADD s DELREF * f v", "-ERR the option DELREF is not supported")]
    [InlineData("XTRIM s MAXLEN 0 ACKED", "-ERR the option ACKED is not supported")]
    [InlineData("CONFIG GET dir bind", "*4 $4 bind $0  $3 dir $0")]
    public void Newer_options_are_known_from_their_feature_level_on(string command, string reply)
    {
        _redis.Do("XADD s 1-1 f v");
        _redis.Level = FeatureLevel.SixthRelease - 1;
        Assert.DoesNotContain(reply, _redis.Do(command), StringComparison.Ordinal);
        _redis.Level = FeatureLevel.Newest;
        Assert.StartsWith(reply, _redis.Do(command), StringComparison.Ordinal);
    }
}
