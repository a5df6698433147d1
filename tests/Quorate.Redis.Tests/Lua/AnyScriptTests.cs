using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine.Lua;
using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>Whatever a script says, it ends as a script: an exception of .NET would end every member, as all run it.</summary>
public sealed class AnyScriptTests
{
    private static readonly LuaLimits Limits = new(Steps: 100_000, Bytes: 3_000_000);

    // Each function of the libraries, many times, with arguments that nobody expects.
    private const string AnyCall = """
        local values = {0, -1, 1, 2, 3.5, 31, 2^31, -2^31, 2^53, 2^63, -2^63, 2^64, 1e300, -1e300, 1/0, -1/0, 0/0, 1e-320, '', 'a', '10', '0x1p4', '%d', '%5.3f %q', '%s%s',
            '[a-', '%b()', '(a*)(.-)%1', 'abcabc', '\0\255', '[1,{"a":2.5}]', '"\\ud83d\\ude00"', '\147\1\2\3', '\223\255\255\255\255', '>i4!8dc0s', 'i32I1h', true, false, cjson.null,
            {}, {1, 2, 3}, {a = 1}, {1, nil, 3}, {[2^53] = 1, [-1] = 2}, setmetatable({}, {__index = function() return 1 end, __call = function() return 2 end}),
            function(...) return ... end, function() error('x') end, tostring, coroutine.create(function() coroutine.yield(1) end), coroutine.yield, KEYS}
        local functions = {}
        for _, library in ipairs({_G, string, table, math, coroutine, cjson, cmsgpack, bit, struct}) do
            for name, value in pairs(library) do if type(value) == 'function' then functions[#functions + 1] = value end end
        end
        for i = 1, 40 do
            local arguments = {}
            local count = math.random(0, 4)
            for j = 1, count do if math.random(8) > 1 then arguments[j] = values[math.random(#values)] end end
            pcall(functions[math.random(#functions)], unpack(arguments, 1, count))
        end
        """;

    private static readonly string[] Words =
    [
        "a", "b", "c", "t", "f", "x", "a.b", "t[1]", "t[a]", "f()", "f(a, ...)", "t:f(1)", "1", "2.5", "'s'", "[[l]]", "nil", "true", "false", "...", "{}", "{1, a = 2, f()}", "{...}", "(", ")", "(",
        ")", "+", "-", "*", "/", "%", "^", "..", "==", "~=", "<", "<=", ">", ">=", "and", "or", "and", "or", "not", "not", "#", "=", "=", "=", ",", ",", ";", "local a", "local b, c =", "local t =",
        "local function f(a, ...)", "function t.f(x)", "function t:f(x)", "function(a)", "end", "end", "end", "end", "if", "then", "else", "elseif", "while", "do", "do", "for i = 1, 3 do",
        "for k, v in pairs(t) do", "repeat", "until", "return", "return", "break", "goto", "--x\n", "\n",
    ];

    [Fact]
    [Trait("Category", "Slow")]
    public void Any_call_ends_with_a_result_an_error_or_a_limit()
    {
        var runtime = new LuaRuntime();
        LuaChunk chunk = Compile(AnyCall) ?? throw new InvalidOperationException("does not compile");
        int returned = 0;
        for (ulong seed = 1; seed <= 3000; seed++)
        {
            LuaResult result = Run(runtime, chunk, seed);
            Assert.True(result.End != LuaEnd.Failed, $"{result.Value} at {result.Line}");
            if (result.End == LuaEnd.Returned) { returned++; }
        }

        Assert.True(returned > 1000, $"only {returned} came to their end");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Any_text_compiles_or_is_refused_and_what_compiles_runs()
    {
        var random = new Prng(5);
        var runtime = new LuaRuntime();
        int compiled = 0;
        for (int i = 0; i < 100_000; i++)
        {
            var text = new StringBuilder("local t, f, a, b, c, x = {1, 2}, function(...) return ... end, 1, 'b' ");
            text.Append(random.Below(3) switch { 0 => "return ", 1 => "local y = ", _ => "" });
            for (int word = random.Below(14); word >= 0; word--) { text.Append(Words[random.Below(Words.Length)]).Append(' '); }
            if (Compile(text.ToString()) is not { } chunk) { continue; }
            compiled++;
            Run(runtime, chunk, 1);
        }

        Assert.True(compiled > 2000, $"only {compiled} compile");
    }

    private static LuaChunk? Compile(string text) => LuaChunk.Compile(Encoding.Latin1.GetBytes(text), "@user_script", out _);

    private static LuaResult Run(LuaRuntime runtime, LuaChunk chunk, ulong seed)
    {
        try
        {
            return runtime.Run(chunk, [new LuaValue("k")], [], Limits, seed);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new InvalidOperationException($"seed {seed}", exception);
        }
    }
}
