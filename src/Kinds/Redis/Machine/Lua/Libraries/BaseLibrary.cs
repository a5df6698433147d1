using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary>The functions without a table of their own, and coroutines. What would reach out of a script is not there.</summary>
internal static class BaseLibrary
{
    private const int MostResults = 8000; // LUAI_MAXCSTACK

    public static void AddTo(LuaRuntime runtime)
    {
        (string Name, LuaBody Body)[] functions =
        [
            ("assert", Assert), ("collectgarbage", CollectGarbage), ("error", Error), ("gcinfo", static call => call.Return(KilobytesOf(call))), ("getmetatable", GetMetatable),
            ("ipairs", PairsOf(runtime.NewFunction(NextOfList), isList: true)), ("load", Load), ("loadstring", LoadString), ("next", Next), ("pcall", ProtectedCall),
            ("rawequal", RawEqual), ("rawget", RawGet), ("rawset", RawSet), ("select", Select), ("setmetatable", SetMetatable), ("tonumber", ToNumber), ("tostring", ToText),
            ("type", TypeOf), ("unpack", Unpack), ("xpcall", HandledCall),
        ];
        foreach ((string name, LuaBody body) in functions) { runtime.SetGlobal(name, runtime.NewFunction(body)); }
        runtime.SetGlobal("pairs", runtime.NewFunction(PairsOf(runtime.Globals["next"], isList: false)));
        runtime.SetGlobal("_G", new LuaValue(runtime.Globals));
        runtime.SetGlobal("_VERSION", new LuaValue("Lua 5.1"));
        runtime.Globals.Metatable = runtime.NewTable();
        runtime.Globals.Metatable["__index"] = runtime.NewFunction(static call =>
            !call.Runtime.IsLegacy && !call[1].IsNumber && call[1].Type != LuaType.Text
            ? throw call.Error("Second argument to luaProtectedTableError must be a string or number")
            : throw call.Error($"Script attempted to access nonexistent global variable '{Encoding.Latin1.GetString(TextOf(call[1]))}'"));
    }

    /// <summary>Adds a table of functions.</summary>
    public static LuaTable AddTable(LuaRuntime runtime, string name, params ReadOnlySpan<(string Name, LuaBody Body)> functions)
    {
        LuaTable table = runtime.NewTable(0, functions.Length);
        foreach ((string function, LuaBody body) in functions) { table[function] = runtime.NewFunction(body); }
        runtime.SetGlobal(name, new LuaValue(table));
        return table;
    }

    // Tables, functions and coroutines are told apart by a number instead of an address.
    public static byte[] TextOf(in LuaValue value) => LuaArithmetic.TextOf(value) ?? value.Object switch
    {
        null => "nil"u8.ToArray(),
        LuaObject thing => Encoding.ASCII.GetBytes($"{value.TypeName}: 0x{0x10000000L + (thing.Id * 16L):x12}"),
        _ when value.Object == Marks.Null => "userdata: (nil)"u8.ToArray(),
        _ => value.IsTrue ? "true"u8.ToArray() : "false"u8.ToArray(),
    };

    private static int Assert(LuaCall call)
    {
        call.NeedValue(0);
        if (!call[0].IsTrue)
        {
            string message = call[1].Object is null ? "assertion failed!" : Encoding.Latin1.GetString(call.Text(1));
            throw call.Error(call.Runtime.IsLegacy ? message : message.Split('\0', 2)[0]);
        }

        Span<LuaValue> results = call.ReturnMany(call.Count);
        call.Thread.Stack.AsSpan(call.First, call.Count).CopyTo(results);
        return call.Count;
    }

    // There is nothing to collect by hand; the count is the same on every replica.
    private static int CollectGarbage(LuaCall call)
    {
        string option = call.Count == 0 || call[0].Object is null ? "collect" : Encoding.Latin1.GetString(call.Text(0));
        return option switch
        {
            "count" => call.Return(call.Runtime.AllocatedBytes / 1024.0),
            "step" => call.Return(false),
            "collect" or "stop" or "restart" or "setpause" or "setstepmul" => call.Return(0.0),
            _ => throw call.ArgumentError(0, $"invalid option '{option}'"),
        };
    }

    private static double KilobytesOf(LuaCall call) => Math.Floor(call.Runtime.AllocatedBytes / 1024.0);

    private static int Error(LuaCall call)
    {
        int level = (int)Math.Clamp(call.Whole(1, 1), 0, int.MaxValue);
        if (call[0].Object is not LuaString && !call[0].IsNumber || level == 0) { throw call.Error(call[0]); }
        throw call.Error(new LuaValue((byte[])[.. Encoding.Latin1.GetBytes(call.Thread.Where(level)), .. call.Text(0)]));
    }

    private static int GetMetatable(LuaCall call)
    {
        call.NeedValue(0);
        LuaTable? metatable = call.Thread.MetatableOf(call[0]);
        if (metatable is null) { return call.Return(default(LuaValue)); }
        LuaValue shown = metatable.Get(Words.Metatable);
        return call.Return(shown.Object is null ? new LuaValue(metatable) : shown);
    }

    private static int SetMetatable(LuaCall call)
    {
        LuaTable table = call.Table(0);
        if (call[1].Object is not (null or LuaTable) || call.Count < 2) { throw call.ArgumentError(1, "nil or table expected"); }
        if (table.Metatable?.Get(Words.Metatable).Object is not null) { throw call.Error("cannot change a protected metatable"); }
        if (table.IsReadOnly) { throw call.Thread.Error("Attempt to modify a readonly table"); }
        table.Metatable = call[1].Table;
        return call.Return(call[0]);
    }

    private static LuaBody PairsOf(LuaValue next, bool isList) => call =>
    {
        LuaValue table = new(call.Table(0));
        Span<LuaValue> results = call.ReturnMany(3);
        results[0] = next;
        results[1] = table;
        results[2] = isList ? new LuaValue(0.0) : default;
        return 3;
    };

    private static int Next(LuaCall call)
    {
        LuaTable table = call.Table(0);
        LuaValue key = call[1];
        if (!table.TryNext(ref key, out LuaValue value)) { throw call.Thread.Error("invalid key to 'next'"); }
        return key.Object is null ? call.Return(key) : call.Return(key, value);
    }

    private static int NextOfList(LuaCall call)
    {
        double index = call.Whole(1) + 1;
        LuaValue value = call.Table(0).Get(index);
        return value.Object is null ? 0 : call.Return(new LuaValue(index), value);
    }

    private static int Load(LuaCall call)
    {
        if (call[0].Object is not LuaFunction) { throw call.TypeError(0, "function"); }
        var source = new List<byte>();
        while (true)
        {
            LuaValue part = call.Thread.Call(call[0], default, default, count: 0);
            if (part.Object is null or LuaString { Bytes.Length: 0 }) { break; }
            if (LuaArithmetic.TextOf(part) is not { } text) { throw call.Error("reader function must return a string"); }
            call.Runtime.TakeBytes(2 * text.Length);
            source.AddRange(text);
        }

        return Compile(call, [.. source], call.Count > 1 ? Encoding.Latin1.GetString(call.Text(1)) : "=(load)");
    }

    private static int LoadString(LuaCall call)
    {
        byte[] source = call.Text(0);
        return Compile(call, source, Encoding.Latin1.GetString(call.Count > 1 && call[1].Object is not null ? call.Text(1) : source));
    }

    // A parser's work is counted by the length of the source.
    private static int Compile(LuaCall call, byte[] source, string name)
    {
        call.Runtime.TakeSteps(10L * source.Length);
        call.Runtime.TakeBytes(1000 + (20L * source.Length));
        try
        {
            Prototype prototype = Parser.Compile(source, name, call.Runtime.NativeCalls);
            return call.Return(new LuaValue((object)new LuaClosure(call.Runtime.NextId(), prototype, [])));
        }
        catch (LuaSyntaxException wrong)
        {
            call.Runtime.TakeSteps(LuaRuntime.StepsOfError);
            return call.Return(default, new LuaValue(Encoding.Latin1.GetBytes(wrong.Message)));
        }
    }

    private static int ProtectedCall(LuaCall call)
    {
        call.NeedValue(0);
        if (call.Thread.TryCall(call.First, call.Count - 1, -1) is { } error) { return call.Return(new LuaValue(false), error.Value); }
        call.Return(true); // In front of the results, which are where the function was.
        return call.Thread.Top - call.First + 1;
    }

    private static int HandledCall(LuaCall call)
    {
        call.NeedValue(1);
        LuaValue handler = call[1];
        if (call.Thread.TryCall(call.First, 0, -1) is not { } error)
        {
            call.Return(true);
            return call.Thread.Top - call.First + 1;
        }

        LuaValue[] stack = call.Thread.Stack;
        (stack[call.First], stack[call.First + 1]) = (handler, error.Value);
        bool isHandled = handler.Object is LuaFunction && call.Thread.TryCall(call.First, 1, 1) is null;
        return call.Return(new LuaValue(false), isHandled ? call.Thread.Stack[call.First] : new LuaValue("error in error handling"));
    }

    private static int RawEqual(LuaCall call)
    {
        call.NeedValue(0);
        call.NeedValue(1);
        return call.Return(call[0].IsSame(call[1]));
    }

    private static int RawGet(LuaCall call)
    {
        LuaTable table = call.Table(0);
        call.NeedValue(1);
        return call.Return(table.Get(call[1]));
    }

    private static int RawSet(LuaCall call)
    {
        LuaTable table = call.Table(0);
        call.NeedValue(1);
        call.NeedValue(2);
        call.Thread.RawSet(table, call[1], call[2]);
        return call.Return(call[0]);
    }

    private static int Select(LuaCall call)
    {
        if (call[0].Is("#"u8)) { return call.Return(call.Count - 1.0); }
        long first = call.Whole(0);
        if (first < 0) { first += call.Count; }
        if (first < 1) { throw call.ArgumentError(0, "index out of range"); }
        int count = (int)Math.Max(call.Count - first, 0);
        call.Thread.Stack.AsSpan(call.First + call.Count - count, count).CopyTo(call.ReturnMany(count));
        return count;
    }

    private static int ToNumber(LuaCall call)
    {
        long numberBase = call.Whole(1, 10);
        if (numberBase == 10)
        {
            call.NeedValue(0);
            return LuaArithmetic.TryNumber(call[0], out double number) ? call.Return(number) : call.Return(default(LuaValue));
        }

        ReadOnlySpan<byte> text = call.Text(0);
        if (!call.Runtime.IsLegacy && text.IndexOf((byte)0) is >= 0 and int end) { text = text[..end]; }
        text = text.Trim(" \t\n\v\f\r"u8);
        if (numberBase is < 2 or > 36) { throw call.ArgumentError(1, "base out of range"); }
        bool isNegative = text.Length > 0 && text[0] == '-';
        if (text.Length > 0 && text[0] is (byte)'-' or (byte)'+') { text = text[1..]; }
        if (numberBase == 16 && text.Length > 2 && text[0] == '0' && text[1] is (byte)'x' or (byte)'X') { text = text[2..]; }
        return ReadWhole(text, (ulong)numberBase) is { } whole ? call.Return((double)unchecked(isNegative && whole != ulong.MaxValue ? 0 - whole : whole)) : call.Return(default(LuaValue));
    }

    // As strtoul: the greatest number stands for all that are greater.
    private static ulong? ReadWhole(ReadOnlySpan<byte> text, ulong numberBase)
    {
        if (text.IsEmpty) { return null; }
        ulong result = 0;
        foreach (byte c in text)
        {
            int digit = c is >= (byte)'0' and <= (byte)'9' ? c - '0' : (c | 0x20) is >= 'a' and <= 'z' ? (c | 0x20) - 'a' + 10 : int.MaxValue;
            if (digit >= (int)numberBase) { return null; }
            UInt128 next = ((UInt128)result * numberBase) + (uint)digit;
            result = next > ulong.MaxValue ? ulong.MaxValue : (ulong)next;
        }

        return result;
    }

    private static int ToText(LuaCall call)
    {
        call.NeedValue(0);
        if (call[0].Object is LuaString) { return call.Return(call[0]); }
        LuaValue handler = call.Thread.Metamethod(call[0], Words.Text);
        if (handler.Object is not null) { return call.Return(call.Thread.Call(handler, call[0], default, count: 1)); }
        byte[] text = TextOf(call[0]);
        call.Runtime.TakeString(text.Length);
        return call.Return(new LuaValue((object)new LuaString(text)));
    }

    private static int TypeOf(LuaCall call)
    {
        call.NeedValue(0);
        return call.Return(TypeNames[(int)call[0].Type]);
    }

    private static readonly LuaValue[] TypeNames = [.. LuaValue.TypeNames.Select(static name => new LuaValue(name))];

    private static int Unpack(LuaCall call)
    {
        LuaTable table = call.Table(0);
        long first = call.Whole(1, 1);
        long last = call.Whole(2, table.Length);
        if (first > last) { return 0; }
        if (last - (double)first >= MostResults - call.Count) { throw call.Error("too many results to unpack"); }
        int count = (int)(last - first + 1);
        Span<LuaValue> results = call.ReturnMany(count);
        for (int i = 0; i < count; i++) { results[i] = table.Get((double)(first + i)); }
        return count;
    }
}
