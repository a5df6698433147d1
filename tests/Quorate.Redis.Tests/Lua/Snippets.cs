using System.Globalization;
using System.Text;
using Quorate.Redis.Machine.Lua;
using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>Scripts with the replies that redis-server 7.0.15 gave to EVAL: a line with the script, and one with <c>=></c> and the reply.</summary>
/// <remarks>Replies are written as the protocol has them: <c>:1 'text' [:1, :2] nil</c>; of errors also the place that Redis names behind them.</remarks>
internal static class Snippets
{
    private static readonly LuaLimits Limits = new(Steps: 100_000_000, Bytes: 1_000_000_000);

    public static void Check(string text)
    {
        var runtime = new LuaRuntime();
        string[] lines = text.Split('\n', StringSplitOptions.TrimEntries);
        var wrong = new List<string>();
        for (int i = 0; i < lines.Length; i += 2)
        {
            string expected = lines[i + 1]["=> ".Length..];
            string actual = Run(runtime, lines[i]);
            if (actual != expected) { wrong.Add($"{lines[i]}\n  redis: {expected}\n  ours:  {actual}"); }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.True(lines.Length >= 20, "too few to prove anything");
    }

    public static string Run(LuaRuntime runtime, string script)
    {
        LuaChunk? chunk = LuaChunk.Compile(Encoding.Latin1.GetBytes(script), "@user_script", out string? error);
        if (chunk is null) { return $"-ERR Error compiling script (new function): {error}"; }
        LuaResult result = runtime.Run(chunk, [], [], Limits, seed: 1);
        return result.End == LuaEnd.Returned ? Reply(result.Value) : $"error {(result.Value.Table is { } raised ? raised["err"] : $"ERR {result.Value}")} | {result.Source}:{result.Line}";
    }

    private static string Reply(LuaValue value) => value.Type switch
    {
        LuaType.Boolean when value.IsTrue => ":1",
        LuaType.Number => string.Create(CultureInfo.InvariantCulture, $":{(value.Number is >= -9.3e18 and < 9223372036854775808.0 ? (long)value.Number : long.MinValue)}"),
        LuaType.Text => $"'{value}'",
        LuaType.Table => $"[{string.Join(", ", Items(value.Table!))}]",
        _ => "nil",
    };

    private static IEnumerable<string> Items(LuaTable table)
    {
        for (int i = 1; !table[i].IsNil; i++) { yield return Reply(table[i]); }
    }
}
