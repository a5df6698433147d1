using System.Buffers;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>string</c>, which is also what strings have as methods.</summary>
internal static class StringLibrary
{
    private static readonly SearchValues<byte> Specials = SearchValues.Create("^$*+?.([%-"u8);

    public static void AddTo(LuaRuntime runtime)
    {
        LuaTable strings = BaseLibrary.AddTable(
            runtime, "string",
            ("byte", Byte), ("char", Char), ("dump", static call => call.Return(new LuaValue("\x1BLuaQ"))), ("find", static call => Find(call, isFind: true)),
            ("format", StringFormat.Format), ("gfind", static call => throw call.Error("'string.gfind' was renamed to 'string.gmatch'")), ("gmatch", AllMatches), ("gsub", Substitute),
            ("len", static call => call.Return((double)call.Text(0).Length)), ("lower", static call => Map(call, Ascii.ToLower)), ("match", static call => Find(call, isFind: false)),
            ("rep", Repeat), ("reverse", Reverse), ("sub", Sub), ("upper", static call => Map(call, Ascii.ToUpper)));
        runtime.StringMetatable["__index"] = new LuaValue(strings);
    }

    // Places count from 1, or from the end if negative.
    private static long FromStart(long place, int length) => place < 0 ? Math.Max(place + length + 1, 0) : place;

    private static int Byte(LuaCall call)
    {
        byte[] text = call.Text(0);
        long first = FromStart(call.Whole(1, 1), text.Length);
        long last = Math.Min(FromStart(call.Whole(2, first), text.Length), text.Length);
        first = Math.Max(first, 1);
        if (first > last) { return LuaCall.Nothing; }
        int count = (int)(last - first + 1);
        if (count >= 8000) { throw call.Error("stack overflow (string slice too long)"); }
        Span<LuaValue> results = call.ReturnMany(count);
        for (int i = 0; i < count; i++) { results[i] = new LuaValue((double)text[first - 1 + i]); }
        return count;
    }

    private static int Char(LuaCall call)
    {
        byte[] text = new byte[call.Count];
        for (int i = 0; i < text.Length; i++)
        {
            long code = call.Whole(i);
            if (code is < 0 or > byte.MaxValue) { throw call.ArgumentError(i, "invalid value"); }
            text[i] = (byte)code;
        }

        return call.Return(text);
    }

    private static int Sub(LuaCall call)
    {
        byte[] text = call.Text(0);
        long first = Math.Max(FromStart(call.Whole(1), text.Length), 1);
        long last = Math.Min(FromStart(call.Whole(2, -1), text.Length), text.Length);
        return call.Return(first > last ? [] : text.AsSpan((int)first - 1, (int)(last - first + 1)));
    }

    private static int Repeat(LuaCall call)
    {
        byte[] text = call.Text(0);
        long count = Math.Max(call.Whole(1), 0);
        if (text.Length == 0 || count == 0) { return call.Return(ReadOnlySpan<byte>.Empty); }
        call.Runtime.TakeString((long)Math.Min((double)text.Length * count, long.MaxValue / 2));
        byte[] repeated = Core.ByteArrays.Allocate(checked((int)(text.Length * count)));
        text.CopyTo(repeated, 0);
        for (int filled = text.Length; filled < repeated.Length; filled *= 2)
        {
            repeated.AsSpan(0, Math.Min(filled, repeated.Length - filled)).CopyTo(repeated.AsSpan(filled));
            if (filled > repeated.Length / 2) { break; }
        }

        return call.Return(new LuaValue((object)new LuaString(repeated)));
    }

    private static int Reverse(LuaCall call)
    {
        ReadOnlySpan<byte> text = call.Text(0);
        call.Runtime.TakeString(text.Length);
        byte[] reversed = text.ToArray();
        Array.Reverse(reversed);
        return call.Return(new LuaValue((object)new LuaString(reversed)));
    }

    private delegate OperationStatus Mapping(ReadOnlySpan<byte> from, Span<byte> to, out int written);

    // ASCII alone, as in the locale C.
    private static int Map(LuaCall call, Mapping mapping)
    {
        ReadOnlySpan<byte> text = call.Text(0);
        call.Runtime.TakeString(text.Length);
        byte[] mapped = text.ToArray();
        for (int done = 0; done < mapped.Length; done++)
        {
            mapping(text[done..], mapped.AsSpan(done), out int written); // Stops at what is not ASCII.
            done += written;
        }

        return call.Return(new LuaValue((object)new LuaString(mapped)));
    }

    private static int Find(LuaCall call, bool isFind)
    {
        byte[] text = call.Text(0);
        byte[] pattern = call.Text(1);
        int start = (int)Math.Clamp(FromStart(call.Whole(2, 1), text.Length) - 1, 0, text.Length);
        if (isFind && (call[3].IsTrue || IsPlain(pattern)))
        {
            call.Runtime.TakeSteps(text.Length / 16);
            int place = text.AsSpan(start).IndexOf(pattern);
            return place < 0 ? call.Return(default(LuaValue)) : call.Return(new LuaValue(start + place + 1.0), new LuaValue((double)(start + place + pattern.Length)));
        }

        bool isAnchored = pattern.Length > 0 && pattern[0] == '^';
        var match = new PatternMatch(call, text, pattern, stackalloc (int, int)[PatternMatch.MostCaptures]);
        for (; start <= text.Length; start++)
        {
            int end = match.End(start, isAnchored ? 1 : 0);
            if (end >= 0) { return isFind ? Results(call, match, start, end, from: 2) : Results(call, match, start, end, from: 0); }
            if (isAnchored) { break; }
        }

        return call.Return(default(LuaValue));
    }

    private static bool IsPlain(ReadOnlySpan<byte> pattern)
    {
        int end = pattern.IndexOf((byte)0);
        return !(end < 0 ? pattern : pattern[..end]).ContainsAny(Specials);
    }

    // The captures; "find" has the places before them, others the whole match if there are none.
    private static int Results(LuaCall call, in PatternMatch match, int start, int end, int from)
    {
        int captures = match.Captures == 0 && from == 0 ? 1 : match.Captures;
        Span<LuaValue> results = call.ReturnMany(from + captures);
        for (int i = 0; i < captures; i++) { results[from + i] = match.Capture(i, start, end); }
        if (from > 0) { (results[0], results[1]) = (new LuaValue(start + 1.0), new LuaValue((double)end)); }
        return from + captures;
    }

    private static int AllMatches(LuaCall call)
    {
        byte[] text = call.Text(0);
        byte[] pattern = call.Text(1);
        int next = 0;
        return call.Return(call.Runtime.NewFunction(inner =>
        {
            var match = new PatternMatch(inner, text, pattern, stackalloc (int, int)[PatternMatch.MostCaptures]);
            for (int start = next; start <= text.Length; start++)
            {
                int end = match.End(start, 0);
                if (end < 0) { continue; }
                next = end == start ? end + 1 : end;
                return Results(inner, match, start, end, from: 0);
            }

            next = text.Length + 1;
            return LuaCall.Nothing;
        }));
    }

    private static int Substitute(LuaCall call)
    {
        byte[] text = call.Text(0);
        byte[] pattern = call.Text(1);
        LuaValue replacement = call[2];
        long most = call.Whole(3, text.Length + 1);
        if (replacement.Object is not (LuaString or LuaTable or LuaFunction) && !replacement.IsNumber) { throw call.ArgumentError(2, "string/function/table expected"); }
        bool isAnchored = pattern.Length > 0 && pattern[0] == '^';
        var match = new PatternMatch(call, text, pattern, stackalloc (int, int)[PatternMatch.MostCaptures]);
        var result = new ByteWriter(call.Runtime);
        int count = 0;
        int start = 0;
        while (count < most)
        {
            int end = match.End(start, isAnchored ? 1 : 0);
            if (end >= 0)
            {
                count++;
                Replace(call, result, match, replacement, text, start, end);
            }

            if (end > start) { start = end; }
            else if (start < text.Length) { result.Write(text[start++]); }
            else { break; }
            if (isAnchored) { break; }
        }

        result.Write(text.AsSpan(Math.Min(start, text.Length)));
        return call.Return(result.ToValue(), new LuaValue((double)count));
    }

    private static void Replace(LuaCall call, ByteWriter result, in PatternMatch match, in LuaValue replacement, byte[] text, int start, int end)
    {
        LuaValue value;
        if (replacement.Object is LuaTable) { value = call.Thread.Index(replacement, match.Capture(0, start, end)); }
        else if (replacement.Object is LuaFunction) { value = CallFor(call, match, replacement, start, end); }
        else
        {
            Expand(call, result, match, LuaArithmetic.TextOf(replacement)!, start, end);
            return;
        }

        if (!value.IsTrue) { result.Write(text.AsSpan(start, end - start)); }
        else { result.Write(LuaArithmetic.TextOf(value) ?? throw call.Error($"invalid replacement value (a {value.TypeName})")); }
    }

    private static LuaValue CallFor(LuaCall call, in PatternMatch match, in LuaValue function, int start, int end)
    {
        int captures = Math.Max(match.Captures, 1);
        LuaThread thread = call.Thread;
        int slot = thread.Top;
        thread.EnsureStack(slot + captures + 1);
        thread.Stack[slot] = function;
        for (int i = 0; i < captures; i++) { thread.Stack[slot + 1 + i] = match.Capture(i, start, end); }
        thread.Call(slot, captures, 1);
        thread.Top = slot;
        return thread.Stack[slot];
    }

    // %1 in a replacement is the first capture, %0 the whole match.
    private static void Expand(LuaCall call, ByteWriter result, in PatternMatch match, ReadOnlySpan<byte> replacement, int start, int end)
    {
        for (int i = 0; i < replacement.Length; i++)
        {
            if (replacement[i] != '%') { result.Write(replacement[i]); }
            else if (++i >= replacement.Length) { result.Write((byte)0); }
            else if (!char.IsAsciiDigit((char)replacement[i])) { result.Write(replacement[i]); }
            else
            {
                LuaValue capture = replacement[i] == '0' ? match.Whole(start, end) : match.Capture(replacement[i] - '1', start, end);
                result.Write(LuaArithmetic.TextOf(capture)!);
            }
        }
    }
}
