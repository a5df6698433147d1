using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>One replicated setting bounds the memory of a command on every member.</summary>
public sealed class CommandMemoryTests
{
    private const string Refusal = "the command needs more than 2097152 bytes of memory: split it, or raise " +
        "command-memory-limit with CONFIG SET";

    private readonly StructuresHarness _redis = new();

    public static TheoryData<string> LargeCommands { get; } =
    [
        "EVAL return#redis.call('lrange','list',0,-1) 0",
        "EVAL return#string.rep('x',3e6) 0",
        "EVAL s=nil;return(0) 0 " + string.Join(' ', Enumerable.Repeat("a", 40_000)),
        "EVAL return(function(s)return{s,s,s,s,s,s,s,s}end)(string.rep('x',1e5)) 0",
        "EVAL (function(s)redis.call('publish',s,s)redis.call('publish',s,s)end)(string.rep('x',6e5)) 0",
        "EVAL return(1)--" + new string('x', 200_000) + " 0",
        "LPOP list 3000",
        "SORT list ALPHA STORE to",
        "SORT_RO set ALPHA LIMIT 0 1",
        "SRANDMEMBER set 2999",
        "ZUNION 1 set",
        "DUMP list",
        "LCS text text LEN",
    ];

    [Theory]
    [MemberData(nameof(LargeCommands), DisableDiscoveryEnumeration = true)]
    [Trait("Category", "Slow")]
    public void A_command_beyond_the_limit_changes_nothing_until_the_limit_is_raised(string command)
    {
        Fill();
        Assert.Equal("+OK", _redis.Do("CONFIG SET command-memory-limit 2mb"));
        int rows = _redis.Store.Count;
        _redis.Heard.Lines.Clear();

        foreach (bool isAwaited in (bool[])[true, false])
        {
            _redis.IsAwaited = isAwaited;
            Assert.Contains(Refusal, _redis.Do(command), StringComparison.Ordinal);
            string reply = _redis.Transaction("SET first 1", command);
            Assert.StartsWith("-EXECABORT", reply, StringComparison.Ordinal);
            Assert.Contains(Refusal, reply, StringComparison.Ordinal);
        }

        Assert.Equal(rows, _redis.Store.Count);
        Assert.Empty(_redis.Heard.Lines);
        _redis.IsAwaited = true;
        _redis.Do("CONFIG SET command-memory-limit 1gb");
        Assert.DoesNotContain("command-memory-limit", _redis.Do(command), StringComparison.Ordinal);
    }

    [Fact]
    public void The_machine_keeps_no_log_entry_alive()
    {
        var redis = new StructuresHarness();
        string[] lines = ["SINTERSTORE to a b c", "RENAMENX a b", "SADD a x", "SET b 1", "EVAL return(1) 1 a"];
        WeakReference[] entries = [.. lines.Select(redis.DoInEntry)];
        GC.Collect();
        Assert.All(entries, static entry => Assert.False(entry.IsAlive));
        Assert.Equal(redis.Do("SCARD a"), redis.Do("STRLEN b"));
    }

    [Fact]
    public void The_limit_survives_a_restart_and_applies_to_reads()
    {
        Fill();
        _redis.Do("CONFIG SET command-memory-limit 2mb");
        _redis.Restart();
        Assert.Contains(Refusal, _redis.Do("SORT list ALPHA STORE to"), StringComparison.Ordinal);
        Assert.Contains(Refusal, _redis.Read("SORT_RO list ALPHA"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_limit_that_an_undone_transaction_has_set_is_forgotten()
    {
        string reply = _redis.Transaction("CONFIG SET command-memory-limit 2mb", "EVAL return#string.rep('x',3e6) 0");
        Assert.Contains(Refusal, reply, StringComparison.Ordinal);
        Assert.Equal(":3000000", _redis.Do("EVAL return#string.rep('x',3e6) 0"));
    }

    [Fact]
    public void Older_entries_know_neither_the_setting_nor_the_limit()
    {
        Fill();
        _redis.Do("CONFIG SET command-memory-limit 2mb");
        _redis.Level = FeatureLevel.BoundedRedis - 1;
        Assert.Equal(":3000", _redis.Do("EVAL return#redis.call('lrange','list',0,-1) 0"));
        Assert.Equal("*0", _redis.Do("CONFIG GET command-memory-limit"));
        Assert.StartsWith("-ERR Unknown", _redis.Do("CONFIG SET command-memory-limit 3mb"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("1000gb")]
    public void The_limit_has_a_range(string value) => Assert.Contains(
        "argument must be between", _redis.Do($"CONFIG SET command-memory-limit {value}"), StringComparison.Ordinal);

    [Fact]
    public void A_script_cannot_walk_collections_without_end()
    {
        Fill();
        _redis.Do("CONFIG SET command-memory-limit 1mb");
        string reply = _redis.Do("EVAL", "while true do redis.call('sintercard', 1, 'set') end", "0");
        Assert.Contains("reads or writes more than 131072 elements in one script", reply, StringComparison.Ordinal);
    }

    [Fact]
    public void A_script_cannot_write_without_end()
    {
        const string Script = "local s = string.rep('x', 4e5) for i = 1, 400 do redis.call('set', 'k', s) end";
        Assert.StartsWith("-ERR script wrote more than", _redis.Do("EVAL", Script, "0"), StringComparison.Ordinal);
        Assert.Equal(":0", _redis.Do("DBSIZE"));
    }

    [Fact]
    public void A_script_deletes_and_creates_more_than_it_may_hold()
    {
        Fill();
        for (int i = 0; i < 500; i++) { _redis.Do("SET", $"page:{i}", new string('p', 40_000)); }
        _redis.Do("CONFIG SET command-memory-limit 6mb");
        const string Script = """
            for i = 1, 4 do redis.call('sunionstore', 'copy' .. i, 'set') end
            local at, n = '0', 0
            repeat
              local page = redis.call('scan', at, 'match', 'page:*')
              at = page[1]
              for _, key in ipairs(page[2]) do n = n + redis.call('del', key) end
            until at == '0'
            return n
            """;
        Assert.Equal(":500", _redis.Do("EVAL", Script, "0"));
        Assert.Equal(":3000", _redis.Do("SCARD copy4"));
        Assert.Equal(":7", _redis.Do("DBSIZE"));
    }

    private void Fill()
    {
        string[] elements = [.. Enumerable.Range(0, 3000).Select(static i => $"{i}".PadLeft(1000, '0'))];
        _redis.Do(["RPUSH", "list", .. elements]);
        _redis.Do(["SADD", "set", .. elements]);
        _redis.Do("SET", "text", elements[0]);
    }
}
