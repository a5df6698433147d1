using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;

namespace Quorate.Redis.Machine.Lua;

/// <summary><c>string.format</c>: C's <c>printf</c>, digit for digit.</summary>
internal static class StringFormat
{
    private const int LongText = 100; // A string from here on is added whole if there is no precision.

    public static int Format(LuaCall call)
    {
        ReadOnlySpan<byte> format = call.Text(0);
        var text = new ByteWriter(call.Runtime);
        int argument = 0;
        for (int i = 0; i < format.Length; i++)
        {
            if (format[i] != '%')
            {
                text.Write(format[i]);
                continue;
            }

            if (++i < format.Length && format[i] == '%')
            {
                text.Write((byte)'%');
                continue;
            }

            if (++argument >= call.Count) { throw call.ArgumentError(argument, "no value"); }
            Directive directive = Directive.Read(call, format, ref i);
            Write(text, call, argument, directive);
        }

        return call.Return(text.ToValue());
    }

    private static void Write(ByteWriter text, LuaCall call, int argument, in Directive directive)
    {
        switch (directive.Kind)
        {
            case 'c': Pad(text, directive, default, [unchecked((byte)call.Whole(argument))], canHaveZeros: false); break;
            case 'd' or 'i': WriteWhole(text, directive, call.Whole(argument)); break;
            case 'o' or 'u' or 'x' or 'X': WriteUnsigned(text, directive, ToUnsigned(call.Number(argument))); break;
            case 'e' or 'E' or 'f' or 'g' or 'G': WriteDouble(text, directive, call.Number(argument)); break;
            case 'q': WriteQuoted(text, call.Text(argument)); break;
            case 's':
                ReadOnlySpan<byte> own = call.Text(argument);
                if (directive.Precision < 0 && own.Length >= LongText)
                {
                    text.Write(own);
                    break;
                }

                int end = own.IndexOf((byte)0); // As C sees it.
                if (end >= 0) { own = own[..end]; }
                Pad(text, directive, default, directive.Precision >= 0 && directive.Precision < own.Length ? own[..directive.Precision] : own, canHaveZeros: false);
                break;
            default: throw call.Error($"invalid option '%{directive.Kind}' to 'format'");
        }
    }

    // As the x86 makes it of a double: negative ones wrap around.
    private static ulong ToUnsigned(double number) =>
        number >= 9223372036854775808.0 ? unchecked((ulong)LuaCall.ToWhole(number - 9223372036854775808.0) ^ (1UL << 63)) : unchecked((ulong)LuaCall.ToWhole(number));

    private static void WriteWhole(ByteWriter text, in Directive directive, long number)
    {
        string digits = (number < 0 ? unchecked(0 - (ulong)number) : (ulong)number).ToString(CultureInfo.InvariantCulture);
        WriteDigits(text, directive, directive.SignOf(number < 0), digits);
    }

    private static void WriteUnsigned(ByteWriter text, in Directive directive, ulong number)
    {
        string digits = directive.Kind switch
        {
            'u' => number.ToString(CultureInfo.InvariantCulture),
            'x' => number.ToString("x", CultureInfo.InvariantCulture),
            'X' => number.ToString("X", CultureInfo.InvariantCulture),
            _ => Octal(number),
        };
        if (directive.IsAlternative && directive.Kind == 'o' && digits[0] != '0' && digits.Length >= directive.Precision) { digits = "0" + digits; }
        string prefix = directive.IsAlternative && number != 0 && directive.Kind is 'x' or 'X' ? "0" + directive.Kind : "";
        WriteDigits(text, directive, prefix, digits);
    }

    private static string Octal(ulong number)
    {
        string digits = "";
        do { digits = (char)('0' + (number & 7)) + digits; }
        while ((number >>= 3) != 0);

        return digits;
    }

    // A precision is the least number of digits, and then the flag 0 counts for nothing.
    private static void WriteDigits(ByteWriter text, in Directive directive, string prefix, string digits)
    {
        if (directive.Precision == 0 && digits == "0" && !(directive.IsAlternative && directive.Kind == 'o')) { digits = ""; }
        Pad(text, directive, Encoding.ASCII.GetBytes(prefix), Encoding.ASCII.GetBytes(digits.PadLeft(Math.Max(directive.Precision, 0), '0')), directive.Precision < 0);
    }

    private static void WriteDouble(ByteWriter text, in Directive directive, double number)
    {
        string sign = directive.SignOf(double.IsNegative(number) || double.IsNaN(number));
        bool isUpper = char.IsAsciiLetterUpper(directive.Kind);
        if (!double.IsFinite(number))
        {
            string word = double.IsNaN(number) ? "nan" : "inf";
            Pad(text, directive, Encoding.ASCII.GetBytes(sign), Encoding.ASCII.GetBytes(isUpper ? word.ToUpperInvariant() : word), canHaveZeros: false);
            return;
        }

        int precision = directive.Precision < 0 ? 6 : directive.Precision;
        string digits = (char)(directive.Kind | 0x20) switch
        {
            'e' => Scientific(Math.Abs(number), precision, directive.IsAlternative),
            'f' => Fixed(Math.Abs(number), precision, directive.IsAlternative),
            _ => General(Math.Abs(number), Math.Max(precision, 1), directive.IsAlternative),
        };
        Pad(text, directive, Encoding.ASCII.GetBytes(sign), Encoding.ASCII.GetBytes(isUpper ? digits.ToUpperInvariant() : digits), canHaveZeros: true);
    }

    private static string Scientific(double number, int precision, bool keepsPoint)
    {
        Span<byte> digits = stackalloc byte[precision + 1];
        return Scientific(digits, NumberText.Digits(number, digits), keepsPoint);
    }

    private static string Scientific(ReadOnlySpan<byte> digits, int exponent, bool keepsPoint)
    {
        Span<byte> tail = stackalloc byte[8];
        int length = NumberText.WriteExponent(tail, exponent);
        string point = digits.Length > 1 || keepsPoint ? "." : "";
        return $"{(char)digits[0]}{point}{Encoding.ASCII.GetString(digits[1..])}{Encoding.ASCII.GetString(tail[..length])}";
    }

    private static string Fixed(double number, int precision, bool keepsPoint)
    {
        BigInteger scaled = NumberText.Scale(number, precision);
        string digits = scaled.ToString(CultureInfo.InvariantCulture).PadLeft(precision + 1, '0');
        return digits[..^precision] + (precision > 0 || keepsPoint ? "." : "") + digits[^precision..];
    }

    private static string General(double number, int precision, bool keepsZeros)
    {
        Span<byte> digits = stackalloc byte[precision];
        int exponent = NumberText.Digits(number, digits);
        int used = keepsZeros ? precision : Math.Max(digits.LastIndexOfAnyExcept((byte)'0') + 1, 1);
        if (exponent < -4 || exponent >= precision) { return Scientific(digits[..used], exponent, keepsZeros); }
        string text = Encoding.ASCII.GetString(digits);
        if (exponent < 0) { return "0." + new string('0', -exponent - 1) + text[..used]; }
        return used <= exponent + 1 ? text[..(exponent + 1)] + (keepsZeros ? "." : "") : text[..(exponent + 1)] + "." + text[(exponent + 1)..used];
    }

    private static void WriteQuoted(ByteWriter text, ReadOnlySpan<byte> own)
    {
        text.Write((byte)'"');
        foreach (byte c in own)
        {
            switch (c)
            {
                case (byte)'"' or (byte)'\\' or (byte)'\n': text.Write([(byte)'\\', c]); break;
                case (byte)'\r': text.Write("\\r"u8); break;
                case 0: text.Write("\\000"u8); break;
                default: text.Write(c); break;
            }
        }

        text.Write((byte)'"');
    }

    private static void Pad(ByteWriter text, in Directive directive, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> body, bool canHaveZeros)
    {
        int missing = Math.Max(directive.Width - prefix.Length - body.Length, 0);
        bool hasZeros = canHaveZeros && directive.HasZeros && !directive.IsLeft;
        if (!hasZeros && !directive.IsLeft) { text.Take(missing).Fill((byte)' '); }
        text.Write(prefix);
        if (hasZeros) { text.Take(missing).Fill((byte)'0'); }
        text.Write(body);
        if (directive.IsLeft) { text.Take(missing).Fill((byte)' '); }
    }

    /// <summary>What stands between a <c>%</c> and its letter.</summary>
    private struct Directive
    {
        private static readonly SearchValues<byte> Flags = SearchValues.Create("-+ #0"u8);

        public char Kind;
        public int Width;
        public int Precision; // Below 0: none.
        public bool IsLeft;
        public bool HasZeros;
        public bool IsAlternative;
        private char _plus; // '+', ' ' or none.

        public readonly string SignOf(bool isNegative) => isNegative ? "-" : _plus == 0 ? "" : _plus.ToString();

        public static Directive Read(LuaCall call, ReadOnlySpan<byte> format, ref int i)
        {
            var directive = new Directive { Precision = -1 };
            int start = i;
            for (; i < format.Length && Flags.Contains(format[i]); i++)
            {
                switch (format[i])
                {
                    case (byte)'-': directive.IsLeft = true; break;
                    case (byte)'+': directive._plus = '+'; break;
                    case (byte)' ' when directive._plus == 0: directive._plus = ' '; break;
                    case (byte)'#': directive.IsAlternative = true; break;
                    case (byte)'0': directive.HasZeros = true; break;
                }
            }

            if (i - start > 5) { throw call.Error("invalid format (repeated flags)"); }
            directive.Width = ReadDigits(format, ref i);
            if (i < format.Length && format[i] == '.')
            {
                i++;
                directive.Precision = ReadDigits(format, ref i);
            }

            if (i < format.Length && char.IsAsciiDigit((char)format[i])) { throw call.Error("invalid format (width or precision too long)"); }
            directive.Kind = i < format.Length ? (char)format[i] : '\0';
            return directive;
        }

        private static int ReadDigits(ReadOnlySpan<byte> format, ref int i)
        {
            int number = 0;
            for (int end = i + 2; i < end && i < format.Length && char.IsAsciiDigit((char)format[i]); i++) { number = (number * 10) + format[i] - '0'; }
            return number;
        }
    }
}
