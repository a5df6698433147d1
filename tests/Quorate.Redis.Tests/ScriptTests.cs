using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Xunit;

namespace Quorate.Redis.Tests;

public sealed class ScriptTests
{
    private readonly StructuresHarness _redis = new();

    // Replies as redis-server 7.0.15 gives them, but for the numbers of versions.
    [Theory]
    [InlineData("return {1,2,nil,3}", "*2 :1 :2")]
    [InlineData("return 3.99", ":3")]
    [InlineData("return false", "$-1")]
    [InlineData("return {ok='fine'}", "+fine")]
    [InlineData("return redis.call('get','none')", "$-1")]
    [InlineData("return redis.call('get','none') == false", ":1")]
    [InlineData("return redis.pcall('lpush','text','b')", "-WRONGTYPE Operation against a key holding the wrong kind of value")]
    [InlineData("return redis.call('foo')", "-ERR Unknown Redis command called from script script: cc78c5a793d041f28ab0f6b117a82d1428ccfd13, on @user_script:1.")]
    [InlineData("error('boom')", "-ERR user_script:1: boom script: 82903a0434f1503e152f89c03c9acd881a0e8150, on @user_script:1.")]
    [InlineData("return redis.error_reply('MYERR x')", "-MYERR x")]
    public void Values_and_errors_are_those_of_redis(string script, string reply)
    {
        _redis.Do("SET text 1");
        Assert.Equal(reply, _redis.Do("EVAL", script, "0"));
    }

    [Fact]
    public void A_script_is_known_by_its_hash_also_after_a_restart()
    {
        Assert.Equal("$40 e0e1f9fabfc9d4800c877a703b823ac0578ff8db", _redis.Do("SCRIPT", "LOAD", "return 1"));
        _redis.Restart();
        Assert.Equal(":1", _redis.Do("EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0"));
        _redis.Do("SCRIPT FLUSH");
        Assert.Equal("-NOSCRIPT No matching script. Please use EVAL.", _redis.Do("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0"));
    }

    [Theory]
    [InlineData(FeatureLevel.FifthRelease, ":1")]
    [InlineData(FeatureLevel.SixthRelease, ":0")]
    public void A_new_script_evicts_the_oldest_of_a_full_group(int level, string keepsOldest)
    {
        _redis.Level = level;
        string[] group =
        [
            .. Enumerable.Range(0, 100_000).Select(static number => $"return {number}")
                .Where(static script => Hash(script).StartsWith("ff", StringComparison.Ordinal)).Take(81),
        ];
        foreach (string script in group.Prepend("return 1")) { _redis.Do("SCRIPT", "LOAD", script); }

        Assert.Equal(
            $"*4 :1 {keepsOldest} :1 :1",
            _redis.Do("SCRIPT", "EXISTS", Hash("return 1"), Hash(group[0]), Hash(group[1]), Hash(group[^1])));

        static string Hash(string script) => ScriptBook.HashOf(Encoding.ASCII.GetBytes(script));
    }

    // Goal: whatever a script or a library makes a member do counts, whoever listens and whatever is known already.
    [Fact]
    public void Messages_and_libraries_have_their_price()
    {
        const string Script = "local s = string.rep('x', 1000000) for i = 1, 200 do redis.call('publish', 'c', s) end";
        Assert.Equal(
            "-ERR script made more changes than it may; nothing of it has happened",
            new StructuresHarness { Level = FeatureLevel.AtomicRedis }.Do("EVAL", Script, "0"));
        Assert.StartsWith("-ERR the command needs more than", _redis.Do("EVAL", Script, "0"), StringComparison.Ordinal);
        var batch = new CommandBatch();
        var words = new Arguments();
        words.Set([.. new[] { "FUNCTION", "LOAD", "REPLACE", "#!lua name=a\nfor i = 1, 1000000 do end redis.register_function('f', function() end)" }.Select(Encoding.ASCII.GetBytes)]);
        for (int i = 0; i < 100; i++) { batch.Add(words); }
        Assert.NotEqual(0, _redis.Apply(batch)[0] & CommandBatch.Part);
    }

    // Goal: nothing that others are to hear of is lost because a script was run over a view.
    [Theory]
    [InlineData("redis.call('set','a','b')")]
    [InlineData("redis.call('publish','a','b')")]
    [InlineData("redis.call('spublish','a','b')")]
    public void A_script_that_only_reads_tells_nobody_anything(string script) =>
        Assert.StartsWith("-ERR Write commands are not allowed from read-only scripts.", _redis.Do("EVAL_RO", script, "0"), StringComparison.Ordinal);

    // Goal: a script that does more than it may has done nothing, whatever it had written, removed and told until then.
    [Fact]
    public void A_script_that_is_stopped_leaves_nothing_behind()
    {
        _redis.Do("SET a 1");
        for (int i = 0; i < 200; i++) { _redis.Do($"HSET large field{i} value{i}"); }
        string[] before = Rows();
        _redis.Heard.Lines.Clear();
        string reply = _redis.Do("EVAL", "redis.call('set','a','2') redis.call('del','large') redis.call('hset','new','f','v') redis.call('flushall') while true do end", "0");
        Assert.Equal(
            "-ERR script used more instructions than it may (the limit is 30000000); nothing of it has happened",
            reply);
        Assert.Equal("$1 1", _redis.Do("GET a"));
        Assert.Equal(":200", _redis.Do("HLEN large"));
        Assert.Equal(":2", _redis.Do("DBSIZE"));
        Assert.Empty(_redis.Heard.Lines);
        Assert.Equal(before, Rows());
    }

    // Of keys; that the script was sent is remembered.
    private string[] Rows() => [.. _redis.Store.Records.Where(static row => row.Key[0] < 3).Select(static row => Convert.ToHexString(row.Key) + "=" + Convert.ToHexString(row.Value))];

    [Fact]
    public void What_a_script_wrote_before_an_error_stays()
    {
        Assert.StartsWith("-ERR user_script:1: x", _redis.Do("EVAL", "redis.call('set','a','b') error('x')", "0"), StringComparison.Ordinal);
        Assert.Equal("$1 b", _redis.Do("GET a"));
    }

    [Fact]
    public void Functions_are_called_by_name_and_may_only_read_if_they_say_so()
    {
        const string Code = "#!lua name=mylib\nredis.register_function('put', function(keys, args) return redis.call('set', keys[1], args[1]) end)\n" +
            "redis.register_function{function_name='look', callback=function(keys) return redis.call('get', keys[1]) end, flags={'no-writes'}}";
        Assert.Equal("$5 mylib", _redis.Do("FUNCTION", "LOAD", Code));
        Assert.Equal("+OK", _redis.Do("FCALL put 1 k v"));
        _redis.Restart();
        Assert.Equal("$1 v", _redis.Do("FCALL_RO look 1 k"));
        Assert.Equal("-ERR Can not execute a script with write flag using *_ro command.", _redis.Do("FCALL_RO put 1 k v"));
        Assert.Equal("-ERR Library 'mylib' already exists", _redis.Do("FUNCTION", "LOAD", Code));
        Assert.Equal("+OK", _redis.Do("FUNCTION DELETE mylib"));
        Assert.Equal("-ERR Function not found", _redis.Do("FCALL look 1 k"));
    }

    // Goal: what bundlers write, and Redis takes, can be called too.
    [Fact]
    public void A_library_may_end_with_a_return()
    {
        Assert.Equal("$1 m", _redis.Do("FUNCTION", "LOAD", "#!lua name=m\nlocal M = {}\nredis.register_function('f', function() return 7 end)\nreturn M"));
        Assert.Equal(":7", _redis.Do("FCALL f 0"));
    }

    // Goal: what would be too much for a member is no more than an error, the same for all of them.
    [Theory]
    [InlineData("local t={} t[1]=t t[2]=t return t")]
    [InlineData("local s=string.rep('x',1e7) local t={} for i=1,220 do t[i]=s end return redis.call('del',unpack(t))")]
    [InlineData("local f,s=redis.sha1hex,string.rep('x',1e7) for i=1,5e6 do f(s) end")]
    [InlineData("redis.call('setrange','k',16777000,'x') for i=1,1e5 do redis.call('bitop','not',i,'k') end")]
    [InlineData("redis.call('set','a',string.rep('a',8000)) for i=1,1e5 do redis.call('lcs','a','a','len') end")]
    [Trait("Category", "Long")]
    public void Scripts_that_ask_for_too_much_end(string script)
    {
        _redis.Do("EVAL", script, "0");
        Assert.Equal("+OK", _redis.Do("SET still here"));
    }
}
