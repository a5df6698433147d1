using System.Text;
using Quorate.Redis.Machine.Lua;
using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>What a script may do: the same everywhere, and never more than the process can bear.</summary>
public sealed class LimitTests
{
    private const string Steps = "script used more instructions than it may";
    private const string Memory = "script used more memory than it may";

    [Theory]
    [InlineData("while true do end", Steps)]
    [InlineData("while true do pcall(error) end", Steps)]
    [InlineData("repeat local ok = pcall(function() while true do end end) until false", Steps)]
    [InlineData("local function f() return f() end f()", Steps)]
    [InlineData("for i = 1, 1e9 do end", Steps)]
    [InlineData("local a = string.rep('a', 50) return a:find(string.rep('a?', 50) .. string.rep('a', 50) .. 'b')", Steps)]
    [InlineData("return string.rep('a', 30):find(string.rep('a*', 30) .. 'b')", Steps)]
    [InlineData("local t = {} for i = 1, 1000 do t[i] = i end while true do table.sort(t) end", Steps)]
    [InlineData("local co = coroutine.wrap(function() while true do coroutine.yield() end end) while true do co() end", Steps)]
    [InlineData("table.insert({}, -1e15, 1)", Steps)]
    [InlineData("return string.rep('x', 1e9)", Memory)]
    [InlineData("local s = 'x' while true do s = s .. s end", Memory)]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = i end", Memory)]
    [InlineData("local t = {} for i = 1, 1e9 do t['k' .. i] = i end", Memory)]
    [InlineData("local s = string.rep('x', 1e6) local t = {} for i = 1, 1000 do t[i] = s end return table.concat(t)", Memory)]
    [InlineData("return string.rep('x', 1e5):gsub('x', string.rep('y', 1e5))", Memory)]
    [InlineData("local function f(...) return f(1, ...) end f()", Steps)]
    [Trait("Category", "Slow")]
    public void A_script_that_does_too_much_is_ended_and_says_why(string script, string reason)
    {
        LuaResult result = Run(script);

        Assert.Equal((LuaEnd.Exhausted, reason), (result.End, result.Value.ToString()));
        Assert.Equal("6", Run("return 1 + 2 + 3").Value.ToString()); // Nothing is left of it.
    }

    // Goal: whatever nests, an error of Lua comes before the end of the process' stack. Method: a thread with the least that .NET gives one (on musl).
    [Theory]
    [InlineData("local function f() pcall(f) end f() return 1")]
    [InlineData("local t = setmetatable({}, {}) getmetatable(t).__index = function(_, k) return t[k + 1] end return pcall(function() return t[1] end) and 0 or 1")]
    [InlineData("local function f() return coroutine.wrap(f)() end return pcall(f) and 0 or 1")]
    [InlineData("local function f() return string.gsub('a', 'a', f) end return pcall(f) and 0 or 1")]
    [InlineData("local function f() table.sort({1, 2, 3}, f) end return pcall(f) and 0 or 1")]
    [InlineData("local t = setmetatable({}, {__tostring = function(t) return tostring(t) end}) return pcall(tostring, t) and 0 or 1")]
    [InlineData("local function f() return 1 + f() end return pcall(f) and 0 or 1")]
    [InlineData("return loadstring('return ' .. string.rep('(', 1e5)) and 0 or 1")]
    [InlineData("return loadstring(string.rep('if 1 then ', 1e4)) and 0 or 1")]
    [InlineData("return loadstring('return ' .. string.rep('a .. ', 1e4) .. 'a') and 0 or 1")]
    [InlineData("return loadstring('return ' .. string.rep('1 + ', 1e4) .. '1')() - 1e4")]
    [InlineData("return pcall(string.find, string.rep('a', 1e4), string.rep('a?', 1e4)) and 0 or 1")]
    [InlineData("local function f(n) if n > 0 then return pcall(f, n - 1) end return loadstring('return ' .. string.rep('(', 1e5)) end f(180) return 1")]
    [InlineData("local function f(n) if n > 0 then return pcall(f, n - 1) end return cjson.encode(cjson.decode(string.rep('[', 1000) .. string.rep(']', 1000))) end f(190) return 1")]
    [InlineData("local function f(n) if n > 0 then return pcall(f, n - 1) end return cmsgpack.unpack(string.rep('\\145', 5000)) end f(190) return 1")]
    [InlineData("local function f(n) if n > 0 then return pcall(f, n - 1) end return string.find(string.rep('a', 300), string.rep('a?', 300)) end f(190) return 1")]
    public void No_nesting_ends_the_process(string script)
    {
        LuaResult result = default;
        var thread = new Thread(() => result = Run(script), maxStackSize: 1536 * 1024);
        thread.Start();
        thread.Join();

        Assert.Equal("1", result.Value.ToString());
    }

    [Fact]
    public void The_same_script_uses_the_same_whoever_ran_before()
    {
        const string Script = "local t = {} for i = 1, 1000 do t[{}] = tostring(t) .. i end return tostring(t) .. collectgarbage('count')";
        string first = Run(Script).Value.ToString();
        var runtime = new LuaRuntime();
        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(first, Run(Script, runtime).Value.ToString());
            Run("local t = {} for i = 1, 1e6 do t[i] = {} end", runtime);
        }
    }

    private static LuaResult Run(string script, LuaRuntime? runtime = null)
    {
        LuaChunk chunk = LuaChunk.Compile(Encoding.Latin1.GetBytes(script), "@user_script", out string? error) ?? throw new InvalidOperationException(error);
        return (runtime ?? new LuaRuntime()).Run(chunk, [], [], new LuaLimits(Steps: 5_000_000, Bytes: 50_000_000), seed: 1);
    }
}
