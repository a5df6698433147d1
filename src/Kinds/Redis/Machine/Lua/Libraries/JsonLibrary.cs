using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary>What a script has set of <c>cjson</c>. Gone with the script.</summary>
internal sealed class JsonSettings
{
    public bool ConvertsSparse;
    public int SparseRatio = 2;
    public int SparseSafe = 10;
    public int EncodeDepth = 1000;
    public int DecodeDepth = 1000;
    public int Precision = 14;
    public bool KeepsBuffer = true;
    public int EncodeInvalid; // 0: an error, 1: as it is, 2: null.
    public int DecodeInvalid = 1;
    public int MarksArrays; // 1: decode marks arrays with a metatable, so that an empty one is encoded as [].
}

/// <summary><c>cjson</c>, as Redis has it.</summary>
internal static class JsonLibrary
{
    private const string ArrayMark = "__is_cjson_array";

    public static void AddTo(LuaRuntime runtime) => runtime.SetGlobal("cjson", new LuaValue(Make(runtime, null)));

    // settings: null are those of the running script.
    private static LuaTable Make(LuaRuntime runtime, JsonSettings? settings)
    {
        JsonSettings Own(LuaCall call) => settings ?? call.Runtime.Json;
        (string Name, LuaBody Body)[] functions =
        [
            ("encode", call => Encode(call, Own(call))),
            ("decode", call => Decode(call, Own(call))),
            ("encode_sparse_array", call => SetSparse(call, Own(call))),
            ("encode_max_depth", call => SetNumber(call, ref Own(call).EncodeDepth, int.MaxValue)),
            ("decode_max_depth", call => SetNumber(call, ref Own(call).DecodeDepth, int.MaxValue)),
            ("encode_number_precision", call => SetNumber(call, ref Own(call).Precision, 14)),
            ("encode_keep_buffer", call => call.Return(Own(call).KeepsBuffer = call.Count > 0 && call[0].Object is not null ? call[0].IsTrue : Own(call).KeepsBuffer)),
            ("encode_invalid_numbers", call => SetWord(call, ref Own(call).EncodeInvalid, "off", "on", "null")),
            ("decode_invalid_numbers", call => SetWord(call, ref Own(call).DecodeInvalid, "off", "on")),
            ("new", static call => call.Return(new LuaValue(Make(call.Runtime, new JsonSettings())))),
        ];
        LuaTable table = runtime.NewTable(0, functions.Length + 3);
        foreach ((string name, LuaBody body) in functions) { table[name] = runtime.NewFunction(body); }
        if (!runtime.IsLegacy)
        {
            table["decode_array_with_array_mt"] =
                runtime.NewFunction(call => SetWord(call, ref Own(call).MarksArrays, "off", "on"));
        }

        table["null"] = LuaValue.Null;
        table["_NAME"] = new LuaValue("cjson");
        table["_VERSION"] = new LuaValue("2.1.0");
        return table;
    }

    private static int SetNumber(LuaCall call, ref int setting, int most)
    {
        setting = NumberFrom(call, 0, setting, 1, most);
        return call.Return((double)setting);
    }

    private static int NumberFrom(LuaCall call, int index, int current, int least, int most)
    {
        if (call[index].Object is null) { return current; }
        long number = call.Whole(index);
        return number >= least && number <= most ? (int)number
            : throw call.ArgumentError(index, string.Create(CultureInfo.InvariantCulture, $"expected integer between {least} and {most}"));
    }

    private static int SetWord(LuaCall call, ref int setting, params string[] words)
    {
        if (call[0].Type == LuaType.Boolean) { setting = call[0].IsTrue ? 1 : 0; }
        else if (call[0].Object is not null)
        {
            string word = Encoding.Latin1.GetString(call.Text(0));
            int chosen = Array.IndexOf(words, word);
            setting = chosen >= 0 ? chosen : throw call.ArgumentError(0, $"invalid option '{word}'");
        }

        return setting == 2 ? call.Return(new LuaValue(words[2])) : call.Return(setting == 1);
    }

    private static int SetSparse(LuaCall call, JsonSettings settings)
    {
        if (call[0].Object is not null) { settings.ConvertsSparse = call[0].IsTrue; }
        settings.SparseRatio = NumberFrom(call, 1, settings.SparseRatio, 0, int.MaxValue);
        settings.SparseSafe = NumberFrom(call, 2, settings.SparseSafe, 0, int.MaxValue);
        Span<LuaValue> results = call.ReturnMany(3);
        (results[0], results[1], results[2]) = (new LuaValue(settings.ConvertsSparse), new LuaValue((double)settings.SparseRatio), new LuaValue((double)settings.SparseSafe));
        return 3;
    }

    private static int Encode(LuaCall call, JsonSettings settings)
    {
        if (call.Count != 1) { throw call.ArgumentError(0, "expected 1 argument"); }
        var text = new ByteWriter(call.Runtime);
        new Writer(call, settings, text).Write(call[0], 0);
        return call.Return(text.ToValue());
    }

    private static int Decode(LuaCall call, JsonSettings settings)
    {
        if (call.Count != 1) { throw call.ArgumentError(0, "expected 1 argument"); }
        byte[] text = call.Text(0);
        if (text.Length >= 2 && (text[0] == 0 || text[1] == 0)) { throw call.Error("JSON parser does not support UTF-16 or UTF-32"); }
        call.Runtime.TakeSteps(text.Length / 8);
        return call.Return(new Reader(call, settings, text).ReadAll());
    }

    private readonly ref struct Writer(LuaCall call, JsonSettings settings, ByteWriter text)
    {
        private readonly LuaCall _call = call;

        public void Write(in LuaValue value, int depth)
        {
            _call.Runtime.TakeSteps(1);
            switch (value.Type)
            {
                case LuaType.Nil or LuaType.UserData: text.Write("null"u8); break;
                case LuaType.Boolean: text.Write(value.IsTrue ? "true"u8 : "false"u8); break;
                case LuaType.Number: WriteNumber(value.Double); break;
                case LuaType.Text: WriteText(value.Bytes.Span); break;
                case LuaType.Table: WriteTable(value.Table!, depth + 1); break;
                default: throw _call.Error($"Cannot serialise {value.TypeName}: type not supported");
            }
        }

        private void WriteNumber(double number)
        {
            if (double.IsFinite(number)) { text.Write(number, settings.Precision); }
            else if (settings.EncodeInvalid == 0) { throw _call.Error("Cannot serialise number: must not be NaN or Inf"); }
            else { text.Write(settings.EncodeInvalid == 2 ? "null"u8 : double.IsNaN(number) ? "nan"u8 : number > 0 ? "inf"u8 : "-inf"u8); }
        }

        private void WriteText(ReadOnlySpan<byte> own)
        {
            text.Write((byte)'"');
            foreach (byte c in own)
            {
                int named = c < 32 ? "\b\t\n\f\r"u8.IndexOf(c) : -1;
                if (named >= 0) { text.Write([(byte)'\\', "btnfr"u8[named]]); }
                else if (c is (byte)'"' or (byte)'\\' or (byte)'/') { text.Write([(byte)'\\', c]); }
                else if (c is < 32 or 127) { text.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}"))); }
                else { text.Write(c); }
            }

            text.Write((byte)'"');
        }

        private void WriteTable(LuaTable table, int depth)
        {
            if (depth > Math.Min(settings.EncodeDepth, _call.Runtime.MostNested)) { throw _call.Error(string.Create(CultureInfo.InvariantCulture, $"Cannot serialise, excessive nesting ({depth})")); }
            bool isMarked = !_call.Runtime.IsLegacy && table.Metatable?[ArrayMark].IsTrue == true;
            int length = isMarked ? table.Length : LengthOf(table);
            bool isArray = isMarked || length > 0;
            text.Write(isArray ? (byte)'[' : (byte)'{');
            for (int i = 1; i <= length; i++)
            {
                if (i > 1) { text.Write((byte)','); }
                Write(table.Get((double)i), depth);
            }

            LuaValue key = default;
            bool isFirst = true;
            while (!isArray && table.TryNext(ref key, out LuaValue value) && key.Object is not null)
            {
                if (!isFirst) { text.Write((byte)','); }
                isFirst = false;
                WriteKey(key);
                text.Write((byte)':');
                Write(value, depth);
            }

            text.Write(isArray ? (byte)']' : (byte)'}');
        }

        private void WriteKey(in LuaValue key)
        {
            if (key.Object is LuaString own) { WriteText(own.Bytes); }
            else if (key.IsNumber)
            {
                text.Write((byte)'"');
                WriteNumber(key.Double);
                text.Write((byte)'"');
            }
            else { throw _call.Error($"Cannot serialise {key.TypeName}: table key must be a number or string"); }
        }

        // The greatest key, if all are places of a list; else 0 or less.
        private int LengthOf(LuaTable table)
        {
            double greatest = 0;
            int count = 0;
            LuaValue key = default;
            while (table.TryNext(ref key, out _) && key.Object is not null)
            {
                _call.Runtime.TakeSteps(1);
                if (!key.IsNumber || key.Double < 1 || key.Double != Math.Floor(key.Double)) { return -1; }
                greatest = Math.Max(greatest, key.Double);
                count++;
            }

            if (settings.SparseRatio > 0 && greatest > (double)count * settings.SparseRatio && greatest > settings.SparseSafe)
            {
                return settings.ConvertsSparse ? -1 : throw _call.Error("Cannot serialise table: excessively sparse array");
            }

            return (int)Math.Min(greatest, int.MaxValue);
        }
    }

    private enum Token
    {
        T_OBJ_BEGIN, T_OBJ_END, T_ARR_BEGIN, T_ARR_END, T_STRING, T_NUMBER, T_BOOLEAN, T_NULL, T_COLON, T_COMMA, T_END, T_ERROR,
    }

    private ref struct Reader(LuaCall call, JsonSettings settings, byte[] text)
    {
        private readonly LuaCall _call = call;
        private int _next;
        private int _start; // Of the current token, or where it is wrong.
        private Token _token;
        private LuaValue _value;
        private string _problem = "";

        public LuaValue ReadAll()
        {
            Advance();
            LuaValue value = Value(0);
            Advance();
            return _token == Token.T_END ? value : throw Expected("the end");
        }

        private readonly LuaErrorException Expected(string what) => _call.Error(string.Create(
            CultureInfo.InvariantCulture, $"Expected {what} but found {(_token == Token.T_ERROR ? _problem : _token.ToString())} at character {_start + 1}"));

        private LuaValue Value(int depth)
        {
            switch (_token)
            {
                case Token.T_STRING or Token.T_NUMBER or Token.T_BOOLEAN or Token.T_NULL: return _value;
                case Token.T_OBJ_BEGIN or Token.T_ARR_BEGIN:
                    if (++depth > Math.Min(settings.DecodeDepth, _call.Runtime.MostNested))
                    {
                        throw _call.Error(string.Create(CultureInfo.InvariantCulture, $"Found too many nested data structures ({depth}) at character {_next}"));
                    }

                    return _token == Token.T_OBJ_BEGIN ? Map(depth) : List(depth);
                default: throw Expected("value");
            }
        }

        private LuaValue Map(int depth)
        {
            LuaTable table = _call.Runtime.NewTable();
            Advance();
            if (_token == Token.T_OBJ_END) { return new LuaValue(table); }
            while (true)
            {
                if (_token != Token.T_STRING) { throw Expected("object key string"); }
                LuaValue key = _value;
                Advance();
                if (_token != Token.T_COLON) { throw Expected("colon"); }
                Advance();
                table.Set(key, Value(depth));
                Advance();
                if (_token == Token.T_OBJ_END) { return new LuaValue(table); }
                if (_token != Token.T_COMMA) { throw Expected("comma or object end"); }
                Advance();
            }
        }

        private LuaValue List(int depth)
        {
            LuaTable table = _call.Runtime.NewTable();
            if (settings.MarksArrays == 1)
            {
                table.Metatable = _call.Runtime.NewTable(0, 1);
                table.Metatable[ArrayMark] = new LuaValue(true);
            }

            Advance();
            if (_token == Token.T_ARR_END) { return new LuaValue(table); }
            for (int i = 1; ; i++)
            {
                table.Set(new LuaValue((double)i), Value(depth));
                Advance();
                if (_token == Token.T_ARR_END) { return new LuaValue(table); }
                if (_token != Token.T_COMMA) { throw Expected("comma or array end"); }
                Advance();
            }
        }

        private readonly int At(int position) => position < text.Length ? text[position] : 0;

        private void Advance()
        {
            while (At(_next) is ' ' or '\t' or '\n' or '\r') { _next++; }
            _start = _next;
            int sign = "{}[]:,"u8.IndexOf((byte)At(_next));
            if (At(_next) == 0) { _token = Token.T_END; }
            else if (sign >= 0)
            {
                ReadOnlySpan<Token> signs = [Token.T_OBJ_BEGIN, Token.T_OBJ_END, Token.T_ARR_BEGIN, Token.T_ARR_END, Token.T_COLON, Token.T_COMMA];
                _token = signs[sign];
                _next++;
            }
            else if (At(_next) == '"') { ReadText(); }
            else if (!TryWord("true"u8, Token.T_BOOLEAN, new LuaValue(true)) && !TryWord("false"u8, Token.T_BOOLEAN, new LuaValue(false)) && !TryWord("null"u8, Token.T_NULL, LuaValue.Null))
            {
                ReadNumber();
            }
        }

        private bool TryWord(ReadOnlySpan<byte> word, Token token, LuaValue value)
        {
            if (!text.AsSpan(_next).StartsWith(word)) { return false; }
            (_token, _value) = (token, value);
            _next += word.Length;
            return true;
        }

        private void Fail(string problem, int position) => (_token, _problem, _start) = (Token.T_ERROR, problem, position);

        // Also what JSON does not know, unless the script forbids it: +1, 01, 0x10, inf, nan.
        private void ReadNumber()
        {
            int at = At(_next) == '-' ? _next + 1 : _next;
            bool isWord = (At(at) | 0x20, At(at + 1) | 0x20, At(at + 2) | 0x20) is ('i', 'n', 'f') or ('n', 'a', 'n');
            bool isInvalid = At(_next) == '+' || isWord || (At(at) == '0' && ((At(at + 1) | 0x20) == 'x' || char.IsAsciiDigit((char)At(at + 1))));
            if (isInvalid ? settings.DecodeInvalid == 0 : !char.IsAsciiDigit((char)At(_next)) && At(_next) != '-')
            {
                Fail(isInvalid && At(_next) is '-' or (>= '0' and <= '9') ? "invalid number" : "invalid token", _next);
                return;
            }

            int length = NumberLength();
            if (length == 0 || !NumberText.TryRead(text.AsSpan(_next, length), out double number))
            {
                Fail("invalid number", _next);
                return;
            }

            (_token, _value) = (Token.T_NUMBER, new LuaValue(number));
            _next += length;
        }

        // As much as C's strtod would read.
        private readonly int NumberLength()
        {
            int i = At(_next) is '-' or '+' ? _next + 1 : _next;
            if ((At(i) | 0x20) is 'i' or 'n')
            {
                return text.AsSpan(i).Length >= 8 && Ascii.EqualsIgnoreCase(text.AsSpan(i, 8), "infinity"u8) ? i + 8 - _next : i + 3 <= text.Length ? i + 3 - _next : 0;
            }

            bool isHexadecimal = At(i) == '0' && (At(i + 1) | 0x20) == 'x' && char.IsAsciiHexDigit((char)At(i + 2));
            int first = isHexadecimal ? i += 2 : i;
            while (isHexadecimal ? char.IsAsciiHexDigit((char)At(i)) : char.IsAsciiDigit((char)At(i))) { i++; }
            if (At(i) == '.')
            {
                i++;
                while (isHexadecimal ? char.IsAsciiHexDigit((char)At(i)) : char.IsAsciiDigit((char)At(i))) { i++; }
            }

            if (i == first || (i == first + 1 && At(first) == '.')) { return 0; }
            int exponent = i + 1;
            if (At(exponent) is '-' or '+') { exponent++; }
            if ((At(i) | 0x20) != (isHexadecimal ? 'p' : 'e') || !char.IsAsciiDigit((char)At(exponent))) { return i - _next; }
            while (char.IsAsciiDigit((char)At(exponent))) { exponent++; }
            return exponent - _next;
        }

        private void ReadText()
        {
            int end = text.AsSpan(_next + 1).IndexOfAny((byte)'"', (byte)'\\', (byte)0);
            if (end >= 0 && text[_next + 1 + end] == '"')
            {
                (_token, _value) = (Token.T_STRING, _call.Runtime.NewString(text.AsSpan(_next + 1, end)));
                _next += end + 2;
                return;
            }

            var own = new ByteWriter(_call.Runtime);
            int i = _next + 1;
            while (At(i) != '"')
            {
                if (At(i) == 0)
                {
                    Fail("unexpected end of string", i);
                    return;
                }

                if (At(i) != '\\')
                {
                    own.Write(text[i++]);
                    continue;
                }

                int named = "\"\\/bfnrt"u8.IndexOf((byte)At(i + 1));
                if (named >= 0 && At(i + 1) != 0)
                {
                    own.Write("\"\\/\b\f\n\r\t"u8[named]);
                    i += 2;
                }
                else if (At(i + 1) != 'u' || !TryRune(ref i, own))
                {
                    Fail(At(i + 1) == 'u' ? "invalid unicode escape code" : "invalid escape code", i);
                    return;
                }
            }

            (_token, _value) = (Token.T_STRING, own.ToValue());
            _next = i + 1;
        }

        private readonly bool TryRune(ref int i, ByteWriter own)
        {
            int code = Hexadecimal(i);
            int used = 6;
            if (code is >= 0xD800 and <= 0xDBFF)
            {
                int second = Hexadecimal(i + 6);
                if (second is < 0xDC00 or > 0xDFFF) { return false; }
                code = 0x10000 + ((code - 0xD800) << 10) + second - 0xDC00;
                used = 12;
            }

            if (!Rune.TryCreate(code, out Rune rune)) { return false; }
            rune.EncodeToUtf8(own.Take(rune.Utf8SequenceLength));
            i += used;
            return true;
        }

        // Of \u and four digits; below 0 if it is something else.
        private readonly int Hexadecimal(int at)
        {
            if (At(at) != '\\' || At(at + 1) != 'u') { return -1; }
            int code = 0;
            for (int i = at + 2; i < at + 6; i++)
            {
                if (!char.IsAsciiHexDigit((char)At(i))) { return -1; }
                code = (code << 4) | ((At(i) & 0xF) + (At(i) > '9' ? 9 : 0));
            }

            return code;
        }
    }
}
