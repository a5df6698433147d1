using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Quorate.Kafka.Schemas.Protobuf;

/// <summary>A word, a number, a sign or a string literal. Only a literal has bytes, and the end has no text.</summary>
internal sealed record ProtoToken(string Text, int Line, byte[]? Bytes = null)
{
    public SchemaException Invalid(string reason) => ProtoFile.Invalid($"line {Line}", reason);

    public SchemaException Expected(string what) =>
        Invalid($"expected {what}, but found {(Text.Length == 0 ? "the end" : $"'{Text}'")}");

    public string AsString() =>
        Bytes is not null && Utf8.IsValid(Bytes) ? Encoding.UTF8.GetString(Bytes) : throw Expected("a UTF-8 string");

    public Int128 AsInteger(Int128 min, Int128 max) => Integer() is { } value && value >= min && value <= max
        ? value
        : throw Expected($"an integer from {min} to {max}");

    public double AsReal() => Text.ToLowerInvariant() switch
    {
        "inf" => double.PositiveInfinity,
        "-inf" => double.NegativeInfinity,
        _ when Integer() is { } whole && whole != 0 => (double)whole,
        var text when double.TryParse(text.TrimEnd('f'), CultureInfo.InvariantCulture, out double real) => real,
        _ => throw Expected("a number"),
    };

    private Int128? Integer()
    {
        string digits = Text.TrimStart('-');
        (int radix, int start) = digits is ['0', 'x' or 'X', ..] ? (16, 2) : (digits is ['0', ..] ? 8 : 10, 0);
        if (digits.Length == start) { return null; }
        Int128 value = 0;
        foreach (int digit in digits.Skip(start).Select(ProtoLexer.Digit))
        {
            value = (value * radix) + digit;
            if (digit >= radix || value > ulong.MaxValue) { return null; }
        }

        return Text[0] == '-' ? -value : value;
    }
}

/// <summary>Splits .proto text into tokens.</summary>
internal sealed class ProtoLexer(string text)
{
    private int _at;
    private int _line = 1;

    public static int Digit(char letter) => char.IsAsciiDigit(letter) ? letter - '0'
        : char.IsAsciiHexDigit(letter) ? (letter | 0x20) - 'a' + 10
        : int.MaxValue;

    public static string Quote(string value) => $"\"{Escape(value, char.MaxValue)}\"";

    public static string Escape(byte[] bytes) => Escape(Encoding.Latin1.GetString(bytes), '~');

    public ProtoToken Next()
    {
        SkipSpace();
        if (_at == text.Length) { return new("", _line); }
        int start = _at, line = _line;
        if (Peek() is '"' or '\'')
        {
            // Adjacent literals are one string.
            List<byte> bytes = [];
            for (; Peek() is '"' or '\''; SkipSpace()) { ReadLiteral(bytes); }
            return new(text[start.._at].TrimEnd(), line, [.. bytes]);
        }

        bool isNumber = char.IsAsciiDigit(Peek(Peek() == '.' ? 1 : 0));

        // Confluent's parser allows hyphens in names.
        while (Names.IsLetter(Peek()) || (!isNumber && _at > start && Peek() == '-')
            || (isNumber && (Peek() == '.' || (Peek() is '+' or '-' && Peek(-1) is 'e' or 'E'))))
        {
            _at++;
        }

        if (_at == start) { _at += char.IsSurrogatePair(Peek(), Peek(1)) ? 2 : 1; }
        return new(text[start.._at], line);
    }

    private static string Escape(string value, char lastPlain) => string.Concat(value.Select(letter => letter switch
    {
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        '"' or '\'' or '\\' => $"\\{letter}",
        _ when letter < ' ' || letter > lastPlain => "\\" + Convert.ToString(letter, 8).PadLeft(3, '0'),
        _ => letter.ToString(),
    }));

    private char Peek(int offset = 0) => _at + offset < text.Length ? text[_at + offset] : '\0';

    private SchemaException Invalid(string reason) => ProtoFile.Invalid($"line {_line}", reason);

    private void SkipSpace()
    {
        while (true)
        {
            int end = (Peek(), Peek(1)) switch
            {
                (' ' or (>= '\t' and <= '\r') or '\uFEFF', _) => _at + 1,
                ('/', '/') => text.IndexOf('\n', _at) is >= 0 and var found ? found : text.Length,
                ('/', '*') => text.IndexOf("*/", _at + 2, StringComparison.Ordinal) is >= 0 and var found
                    ? found + 2
                    : throw Invalid("a comment is not closed"),
                _ => _at,
            };
            if (end == _at) { return; }
            _line += text.AsSpan(_at..end).Count('\n');
            _at = end;
        }
    }

    private void ReadLiteral(List<byte> bytes)
    {
        char quote = text[_at++];
        while (true)
        {
            int length = text.AsSpan(_at).IndexOfAny(quote, '\\', '\n');
            if (length < 0 || Peek(length) == '\n') { throw Invalid("a string is not closed"); }
            bytes.AddRange(Encoding.UTF8.GetBytes(text, _at, length));
            _at += length;
            if (text[_at++] == quote) { return; }
            bytes.AddRange(Digit(Peek()) < 8 ? [(byte)ReadDigits(8, 1, 3)] : ReadEscape());
        }
    }

    private byte[] ReadEscape()
    {
        char letter = Peek();
        _at++;
        if (letter is 'x' or 'X') { return [(byte)ReadDigits(16, 1, 2)]; }
        if (letter is 'u' or 'U')
        {
            int code = letter == 'u' ? ReadDigits(16, 4, 4) : ReadDigits(16, 8, 8);
            if (code is >= 0xD800 and < 0xDC00 && (Peek(), Peek(1)) is ('\\', 'u'))
            {
                _at += 2;
                code = Rune.TryCreate((char)code, (char)ReadDigits(16, 4, 4), out Rune pair) ? pair.Value : -1;
            }

            if (Rune.IsValid(code)) { return Encoding.UTF8.GetBytes(char.ConvertFromUtf32(code)); }
        }

        int index = "abfnrtv\\?'\"".IndexOf(letter, StringComparison.Ordinal);
        return index >= 0 ? ["\a\b\f\n\r\t\v\\?'\""u8[index]] : throw Invalid("a string has an invalid escape");
    }

    private int ReadDigits(int radix, int min, int max)
    {
        int value = 0, count = 0;
        for (; count < max && Digit(Peek()) < radix; count++) { value = (value * radix) + Digit(text[_at++]); }
        return count >= min ? value : throw Invalid("a string has an invalid escape");
    }
}
