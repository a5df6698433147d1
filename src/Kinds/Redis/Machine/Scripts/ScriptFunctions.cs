using System.Text;
using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>The functions of Lua that Redis 8 defines differently from what scripts in legacy entries see.</summary>
internal static class ScriptFunctions
{
    private const double InstructionsPerSecond = 1e8;

    /// <summary>Adds the functions, and replaces their legacy versions.</summary>
    public static void AddTo(LuaRuntime runtime, LuaTable redis)
    {
        redis["error_reply"] = runtime.NewFunction(ErrorReply);
        redis["log"] = runtime.NewFunction(Log);
        redis["set_repl"] = runtime.NewFunction(SetReplication);
        runtime.SetGlobal("pcall", runtime.NewFunction(ProtectedCall));
        BaseLibrary.AddTable(
            runtime, "os", ("clock", static call => call.Return(call.Runtime.StepsSoFar / InstructionsPerSecond)));
    }

    /// <summary>Reads an argument as Redis reads a small integer: what is not a number counts as 0.</summary>
    public static long IntegerOrZero(LuaCall call, int index) =>
        LuaArithmetic.TryNumber(call[index], out double number) ? LuaCall.ToWhole(number) : 0;

    /// <summary>The text of the error reply for a value that a script has raised.</summary>
    public static string ErrorText(in LuaValue raised)
    {
        const int MaxInheritance = 100;
        if (raised.Table is not { } table) { return "ERR " + UpToZeroByte(BaseLibrary.TextOf(raised)); }
        for (int i = 0; i < MaxInheritance && table["err"].IsNil && table.Metatable?["__index"].Table is { } next; i++)
        {
            table = next;
        }

        return LuaArithmetic.TextOf(table["err"]) is { } text ? UpToZeroByte(text) : "ERR unknown error";
    }

    private static string UpToZeroByte(ReadOnlySpan<byte> text) =>
        Encoding.Latin1.GetString(FloatText.UpToZeroByte(text));

    // Scripts that were written for Redis 6 expect a text where redis.call raises a table, so pcall unwraps it.
    private static int ProtectedCall(LuaCall call)
    {
        const string NoFunction = "attempt to call a boolean value";
        if (call.Count == 0) { return call.Return(new LuaValue(false), new LuaValue(NoFunction)); }
        if (call.Thread.TryCall(call.First, call.Count - 1, -1) is not { } error)
        {
            call.Return(true);
            return call.Thread.Top - call.First + 1;
        }

        if (error.Value.Table is null) { return call.Return(new LuaValue(false), error.Value); }
        LuaValue field = call.Thread.Index(error.Value, new LuaValue("err"));
        if (field.IsNumber || field.Type == LuaType.Text) { return call.Return(new LuaValue(false), field); }
        Span<LuaValue> results = call.ReturnMany(3);
        (results[0], results[1], results[2]) = (new LuaValue(false), error.Value, field);
        return results.Length;
    }

    private static int ErrorReply(LuaCall call)
    {
        bool isText = call.Count == 1 && call[0].Type == LuaType.Text;
        string text = isText ? UpToZeroByte(call[0].Bytes.Span) : "ERR wrong number or type of arguments";
        string[] parts = (text.StartsWith('-') ? text[1..] : text).Split(' ', 2);
        string code = parts.Length == 2 ? parts[0] : "ERR";
        return call.Return(ScriptHost.Table(call, "err", $"{code} {parts[^1].Trim('\r', '\n')}"));
    }

    private static int Log(LuaCall call) =>
        call.Count < 2 ? throw ScriptHost.Fail(call, "ERR redis.log() requires two arguments or more.")
        : !LuaArithmetic.TryNumber(call[0], out _)
            ? throw ScriptHost.Fail(call, "ERR First argument must be a number (log level).")
        : IntegerOrZero(call, 0) is < 0 or > 3 ? throw ScriptHost.Fail(call, "ERR Invalid log level.")
        : LuaCall.Nothing;

    private static int SetReplication(LuaCall call)
    {
        const string BadFlags = "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.";
        if (call.Count != 1) { throw ScriptHost.Fail(call, "ERR redis.set_repl() requires one argument."); }
        return IntegerOrZero(call, 0) is < 0 or > 3 ? throw ScriptHost.Fail(call, BadFlags) : LuaCall.Nothing;
    }
}
