using Quorate.Core;
using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>The variables of a library stay in memory, but no call sees what an earlier one has done to them.</summary>
public sealed class FunctionStateTests
{
    private const int Before = FeatureLevel.SixthRelease - 1; // It runs the library's code for each call.

    private readonly StructuresHarness _redis = new();

    [Theory]
    [InlineData("local n = 0", "n = n + 1 return n")]
    [InlineData("local n = 0 local function add() n = n + 1 end", "add() add() return n")]
    [InlineData("local t = {n = 1}", "t.n = t.n + 1 return t.n")]
    [InlineData("local t = {1}", "t[1] = t[1] + 1 return t[1]")]
    [InlineData("local t = {a = {}}", "for i = 1, 50 do t.a[#t.a + 1] = i end return #t.a")]
    [InlineData("local t = {3, 1, 2}", "local first = t[1] table.sort(t) table.remove(t) return {first, #t}")]
    [InlineData("local t = {}", "local old = t.x setmetatable(t, {__index = {x = 1}}) return {old or 0, t.x}")]
    [InlineData("local t = {[{}] = 1}", "local k = next(t) rawset(k, #k + 1, 1) return #k")]
    [InlineData("local t = {}", "t = {t} t[1][#t[1] + 1] = 1 return #t[1]")]
    [InlineData("local n = 0", "n = n + 1 error('n is ' .. n)")]
    [InlineData("local t = {}", "return tostring(t) ~= tostring({}) and 1")]
    [InlineData("local words = ('a b c'):gmatch('%a')", "return words()")]
    public void A_function_keeps_no_state(string definitions, string body)
    {
        string library = $"#!lua name=l\n{definitions}\nredis.register_function('f', function() {body} end)";
        var older = new StructuresHarness { Level = Before };
        Assert.Equal(("$1 l", "$1 l"), (older.Do("FUNCTION", "LOAD", library), _redis.Do("FUNCTION", "LOAD", library)));
        string expected = older.Do("FCALL f 0");
        for (int i = 0; i < 3; i++) { Assert.Equal(expected, _redis.Do("FCALL f 0")); }
        older.Level = FeatureLevel.Newest;
        Assert.Equal(expected, older.Do("FCALL f 0"));
    }

    [Fact]
    public void The_counts_of_a_function_do_not_depend_on_earlier_calls()
    {
        _redis.Do("FUNCTION", "LOAD", "#!lua name=l\nlocal t = {1, a = 2}\nredis.register_function('f', function() "
            + "for i = 1, 5000 do t[i] = i end return {tostring({}), tostring(os.clock()), gcinfo()} end)");
        string first = _redis.Do("FCALL f 0");
        Assert.StartsWith("*3", first, StringComparison.Ordinal);
        Assert.Equal(first, _redis.Do("FCALL f 0"));
        _redis.Restart();
        Assert.Equal(first, _redis.Do("FCALL f 0"));
    }
}
