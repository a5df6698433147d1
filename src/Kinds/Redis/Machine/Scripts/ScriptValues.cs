using System.Globalization;
using Quorate.Redis.Machine.Lua;

namespace Quorate.Redis.Machine;

/// <summary>Replies as Lua sees them, and what Lua returns as a reply.</summary>
internal static class ScriptValues
{
    private const int MostDepth = 100;
    private const int MostValues = 2_000_000;
    private const long MostBytes = 256 * 1024 * 1024; // More than any reply may have.

    /// <summary>Reads a reply of RESP2 or RESP3 that was written here.</summary>
    public static LuaValue Read(LuaRuntime runtime, ReadOnlySpan<byte> reply, ref int at)
    {
        byte kind = reply[at];
        int end = at + reply[at..].IndexOf("\r\n"u8);
        ReadOnlySpan<byte> line = reply[(at + 1)..end];
        at = end + 2;
        switch (kind)
        {
            case (byte)'+':
                return Table(runtime, "ok", runtime.NewString(line));
            case (byte)'-':
                return Table(runtime, "err", runtime.NewString(line));
            case (byte)':':
                return new LuaValue(Integer(line));
            case (byte)'_':
                return default;
            case (byte)'#':
                return new LuaValue(line[0] == (byte)'t');
            case (byte)',':
                Numbers.TryFloat(line, out double number);
                return Table(runtime, "double", new LuaValue(number));
            case (byte)'(':
                return Table(runtime, "big_number", runtime.NewString(line));
            case (byte)'$' or (byte)'=':
                return ReadText(runtime, kind, Integer(line), reply, ref at);
            default:
                return ReadCollection(runtime, kind, Integer(line), reply, ref at);
        }
    }

    /// <summary>Writes what a script has returned.</summary>
    /// <param name="reply">Gets it.</param>
    /// <param name="value">What the script has returned.</param>
    /// <param name="protocol">The protocol that the script has chosen, which decides what a boolean means.</param>
    public static void Write(ReplyWriter reply, in LuaValue value, int protocol)
    {
        int left = MostValues;
        Write(reply, value, protocol, depth: 0, ref left);
    }

    private static void Write(ReplyWriter reply, in LuaValue value, int protocol, int depth, ref int left)
    {
        // A table may hold itself, more than once. A full reply does not end the walk: every replica measures it.
        if (--left < 0 || reply.Size > MostBytes)
        {
            reply.Cut();
            left = 0;
            return;
        }

        switch (value.Type)
        {
            case LuaType.Number:
                double number = value.Number;
                reply.Integer(number is >= -9223372036854775808.0 and < 9223372036854775808.0 ? (long)number : long.MinValue);
                break;
            case LuaType.Text:
                reply.Bulk(value.Bytes.Span);
                break;
            case LuaType.Boolean when protocol == 3:
                reply.Boolean(value.IsTrue);
                break;
            case LuaType.Boolean when value.IsTrue:
                reply.Integer(1);
                break;
            case LuaType.Table when depth > MostDepth:
                reply.Error("ERR reached lua stack limit");
                break;
            case LuaType.Table:
                WriteTable(reply, value.Table!, protocol, depth, ref left);
                break;
            default:
                reply.Null();
                break;
        }
    }

    private static byte[] OneLine(ReadOnlySpan<byte> text) =>
        Array.ConvertAll(text.ToArray(), static b => b is (byte)'\r' or (byte)'\n' ? (byte)' ' : b);

    // RESP3 has room for exactly three bytes of a verbatim string's format.
    private static byte[] ThreeLetters(ReadOnlySpan<byte> format) =>
        ((byte[])[.. FloatText.UpToZeroByte(format[..Math.Min(3, format.Length)]), .. "   "u8])[..3];

    private static long Integer(ReadOnlySpan<byte> text) => long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private static LuaValue Table(LuaRuntime runtime, string name, in LuaValue value)
    {
        LuaTable table = runtime.NewTable(0, 1);
        table[name] = value;
        return new LuaValue(table);
    }

    private static LuaValue ReadText(LuaRuntime runtime, byte kind, long length, ReadOnlySpan<byte> reply, ref int at)
    {
        if (length < 0) { return new LuaValue(false); }
        ReadOnlySpan<byte> text = reply.Slice(at, (int)length);
        at += (int)length + 2;
        if (kind == (byte)'$') { return runtime.NewString(text); }
        LuaTable verbatim = runtime.NewTable(0, 2);
        verbatim["format"] = runtime.NewString(text[..3]);
        verbatim["string"] = runtime.NewString(text[4..]);
        return Table(runtime, "verbatim_string", new LuaValue(verbatim));
    }

    private static LuaValue ReadCollection(LuaRuntime runtime, byte kind, long count, ReadOnlySpan<byte> reply, ref int at)
    {
        if (count < 0) { return new LuaValue(false); }
        LuaTable table = runtime.NewTable(kind == (byte)'*' ? (int)count : 0);
        for (int i = 1; i <= count; i++)
        {
            LuaValue value = Read(runtime, reply, ref at);
            if (kind == (byte)'*') { table[i] = value; }
            else if (kind == (byte)'%') { table[value] = Read(runtime, reply, ref at); }
            else { table[value] = new LuaValue(true); }
        }

        return kind switch
        {
            (byte)'%' => Table(runtime, "map", new LuaValue(table)),
            (byte)'~' => Table(runtime, "set", new LuaValue(table)),
            _ => new LuaValue(table),
        };
    }

    private static void WriteTable(ReplyWriter reply, LuaTable table, int protocol, int depth, ref int left)
    {
        if (table["err"] is { Type: LuaType.Text } error)
        {
            ReadOnlySpan<byte> whole = reply.IsLegacy ? error.Bytes.Span : FloatText.UpToZeroByte(error.Bytes.Span);
            ReadOnlySpan<byte> trimmed = reply.IsLegacy ? whole : whole.TrimEnd("\r\n"u8);
            left -= whole.Length - trimmed.Length; // Skipping takes time, and the reply's size does not count it.
            reply.Error(trimmed);
        }
        else if (table["ok"] is { Type: LuaType.Text } status)
        {
            reply.Simple(reply.IsLegacy ? status.Bytes.Span : FloatText.UpToZeroByte(status.Bytes.Span));
        }
        else if (table["double"] is { IsNumber: true } number) { reply.Double(number.Number); }
        else if (table["big_number"] is { Type: LuaType.Text } digits)
        {
            reply.BigNumber(reply.IsLegacy ? digits.Bytes.Span : OneLine(digits.Bytes.Span));
        }
        else if (table["verbatim_string"].Table is { } verbatim && verbatim["string"] is { Type: LuaType.Text } text && verbatim["format"] is { Type: LuaType.Text } format)
        {
            reply.Verbatim(reply.IsLegacy ? format.Bytes.Span : ThreeLetters(format.Bytes.Span), text.Bytes.Span);
        }
        else if (table["map"].Table is { } map) { WriteEntries(reply, map, protocol, depth, ref left, withValues: true); }
        else if (table["set"].Table is { } set) { WriteEntries(reply, set, protocol, depth, ref left, withValues: false); }
        else
        {
            int begin = reply.BeginArray();
            int count = 0;
            for (int i = 1; !table[i].IsNil; i++, count++) { Write(reply, table[i], protocol, depth + 1, ref left); }
            reply.EndArray(begin, count);
        }
    }

    private static void WriteEntries(
        ReplyWriter reply, LuaTable table, int protocol, int depth, ref int left, bool withValues)
    {
        int begin = reply.BeginArray();
        int count = 0;
        LuaValue key = default;
        for (; table.TryNext(ref key, out LuaValue value) && !key.IsNil; count++)
        {
            Write(reply, key, protocol, depth + 1, ref left);
            if (withValues) { Write(reply, value, protocol, depth + 1, ref left); }
        }

        if (withValues) { reply.EndMap(begin, count); }
        else { reply.EndSet(begin, count); }
    }
}
