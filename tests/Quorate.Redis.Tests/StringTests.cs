using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class StringTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them; "=>" parts a command from its reply.
    [Theory]
    [InlineData("SET a 1 => +OK", "GET a => $1 1", "STRLEN a => :1", "GET none => $-1", "TYPE a => +string", "TYPE none => +none")]
    [InlineData("SET a 1 NX => +OK", "SET a 2 NX => $-1", "SET a 2 XX GET => $1 1", "SET b 1 XX => $-1", "SET b 1 NX GET => $-1", "GET b => $1 1")]
    [InlineData("SET a 1 NX XX => -ERR syntax error", "SET a 1 EX 0 => -ERR invalid expire time in 'set' command", "SET a 1 EX x => -ERR value is not an integer or out of range")]
    [InlineData("INCR n => :1", "INCRBY n 41 => :42", "DECR n => :41", "DECRBY n 50 => :-9", "GET n => $2 -9", "SET n 01 => +OK", "INCR n => -ERR value is not an integer or out of range")]
    [InlineData("SET n 9223372036854775807 => +OK", "INCR n => -ERR increment or decrement would overflow", "DECRBY n -9223372036854775808 => -ERR decrement would overflow")]
    [InlineData("SET f 10.50 => +OK", "INCRBYFLOAT f 0.1 => $4 10.6", "SET f 5.0e3 => +OK", "INCRBYFLOAT f 2.0e2 => $4 5200", "INCRBYFLOAT f x => -ERR value is not a valid float")]
    [InlineData("APPEND a Hello => :5", "APPEND a World => :10", "GETRANGE a 0 4 => $5 Hello", "GETRANGE a -5 -1 => $5 World", "GETRANGE a 7 3 => $0", "SETRANGE a 5 X => :10", "GET a => $10 HelloXorld")]
    [InlineData("MSET a 1 b 2 => +OK", "MGET a x b => *3 $1 1 $-1 $1 2", "MSETNX b 3 c 4 => :0", "GET c => $-1", "MSETNX c 4 d 5 => :1", "MSET a => -ERR wrong number of arguments for 'mset' command")]
    [InlineData("SETNX a 1 => :1", "SETNX a 2 => :0", "GETSET a 3 => $1 1", "GETDEL a => $1 3", "GETDEL a => $-1", "EXISTS a a => :0")]
    [InlineData("SET a ohmytext => +OK", "SET b mynewtext => +OK", "LCS a b => $6 mytext", "LCS a b LEN => :6", "LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN => *4 $7 matches *1 *3 *2 :4 :7 *2 :5 :8 :4 $3 len :6")]
    [InlineData("GETT a => -ERR unknown command 'GETT', with args beginning with: 'a' ", "GET => -ERR wrong number of arguments for 'get' command", "OBJECT FOO a => -ERR unknown subcommand 'FOO'. Try OBJECT HELP.")]
    public void Commands_answer_as_redis_does(params string[] steps) => Steps.Run(_redis, steps);

    [Fact]
    public void A_plain_set_ends_a_deadline_and_changes_in_place_keep_it()
    {
        Assert.Equal("+OK", _redis.Do("SET a 1 PX 500"));
        _redis.Do("INCR a");
        Assert.Equal(":500", _redis.Do("PTTL a"));
        Assert.Equal(":1", _redis.Do("TTL a"));
        _redis.Do("SET a 2");
        Assert.Equal(":-1", _redis.Do("PTTL a"));
        _redis.Do("SET a 1 PX 500");
        _redis.Do("SET a 2 KEEPTTL");
        Assert.Equal(":500", _redis.Do("PTTL a"));
    }

    [Fact]
    public void A_key_past_its_deadline_is_gone_in_the_log_and_a_view_leaves_the_verdict_to_it()
    {
        _redis.Do("SET a 1 PX 500");
        _redis.Clock += 499 + Expiry.Slack;
        Assert.Equal("$1 1", _redis.Read(out bool hasMetExpired, "GET", "a"));
        Assert.False(hasMetExpired);
        _redis.Clock++;
        _redis.Read(out hasMetExpired, "GET", "a");
        Assert.True(hasMetExpired);
        Assert.Equal("$-1", _redis.Do("GET a"));
        Assert.Equal("expired 0:a", _redis.Heard.Lines[^1]);
        Assert.Equal(":0", _redis.Do("DBSIZE"));
    }

    [Fact]
    public void Keys_end_by_themselves_also_after_a_restart()
    {
        for (int i = 0; i < 2500; i++) { _redis.Do($"SET k{i} 1 PX {100 + i}"); }
        _redis.Do("SET stays 1");
        _redis.Restart();
        Assert.NotNull(_redis.Machine.NextDeadline);
        _redis.Clock += 100_000;
        _redis.Tick();
        Assert.Null(_redis.Machine.NextDeadline);
        Assert.Equal(":1", _redis.Do("DBSIZE"));
        Assert.Equal(2, _redis.Store.Count); // The key, and the record of the group.
    }
}
