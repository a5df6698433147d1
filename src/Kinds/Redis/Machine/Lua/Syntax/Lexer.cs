using System.Globalization;
using System.Runtime.InteropServices;

namespace Quorate.Redis.Machine.Lua;

/// <summary>Kinds of tokens; signs of one byte are themselves.</summary>
internal enum Token
{
    And = 256, Break, Do, Else, ElseIf, End, False, For, Function, If, In, Local, Nil, Not, Or, Repeat, Return, Then, True, Until, While,
    Concat, Dots, Equal, GreaterOrEqual, LessOrEqual, NotEqual, Number, Name, String, End_of_file,
}

/// <summary>The source does not compile. Its message is Lua's.</summary>
internal sealed class LuaSyntaxException(string message) : Exception(message);

/// <summary>Cuts Lua's source into tokens, with one token of foresight.</summary>
internal sealed class Lexer
{
    private static readonly string[] Words =
    [
        "and", "break", "do", "else", "elseif", "end", "false", "for", "function", "if", "in", "local", "nil", "not", "or", "repeat", "return", "then", "true", "until", "while",
        "..", "...", "==", ">=", "<=", "~=", "<number>", "<name>", "<string>", "<eof>",
    ];

    private static readonly Dictionary<string, Token> Keywords = Words[..(int)(Token.While - Token.And + 1)]
        .Select(static (word, i) => (word, i)).ToDictionary(static pair => pair.word, static pair => Token.And + pair.i, StringComparer.Ordinal);

    private readonly byte[] _source;
    private readonly string _chunkName;
    private readonly List<byte> _text = []; // Of a string, with its quotes: what errors name.
    private int _position;
    private int _start; // Of the token that is being read.
    private (Token Kind, byte[] Text, double Number)? _next;

    public Lexer(byte[] source, string chunkName)
    {
        _source = source;
        _chunkName = chunkName;
    }

    /// <summary>The current token.</summary>
    public Token Kind { get; private set; }

    /// <summary>The bytes of a string or a name.</summary>
    public byte[] Text { get; private set; } = [];

    /// <summary>The value of a number.</summary>
    public double Number { get; private set; }

    /// <summary>Where the reader is.</summary>
    public int Line { get; private set; } = 1;

    /// <summary>Of the token before the current one.</summary>
    public int LastLine { get; private set; } = 1;

    /// <summary>How a kind is called in errors.</summary>
    public static string NameOf(Token kind) => kind >= Token.And ? Words[kind - Token.And]
        : kind < (Token)32 || kind == (Token)127 ? string.Create(CultureInfo.InvariantCulture, $"char({(int)kind})") : ((char)kind).ToString();

    /// <summary>Goes to the next token.</summary>
    public void Advance()
    {
        LastLine = Line;
        if (_next is { } next)
        {
            (Kind, Text, Number) = next;
            _next = null;
            return;
        }

        Kind = Read();
    }

    /// <summary>The kind of the token behind the current one.</summary>
    public Token Peek()
    {
        (Token Kind, byte[] Text, double Number) current = (Kind, Text, Number);
        _next = (Read(), Text, Number);
        (Kind, Text, Number) = current;
        return _next.Value.Kind;
    }

    /// <summary>An error at the current token.</summary>
    public LuaSyntaxException ErrorHere(string message) =>
        Error(message, Kind is Token.Name or Token.String or Token.Number && _next is null ? TextForErrors(Kind) : NameOf(Kind));

    /// <summary>An error with a line, and the token if there is one to name.</summary>
    public LuaSyntaxException Error(string message, string? near = null) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{_chunkName}:{Line}: {message}{(near is null ? "" : $" near '{near}'")}"));

    private static bool IsDigit(int c) => c is >= '0' and <= '9';

    private static bool IsNamePart(int c) => IsDigit(c) || c is (>= 'a' and <= 'z') or (>= 'A' and <= 'Z') or '_';

    private int At(int offset) => _position + offset < _source.Length ? _source[_position + offset] : -1;

    private string TextForErrors(Token kind)
    {
        string text = System.Text.Encoding.Latin1.GetString(kind == Token.String ? CollectionsMarshal.AsSpan(_text) : _source.AsSpan(_start.._position));
        int end = text.IndexOf('\0', StringComparison.Ordinal); // As C prints it.
        return end < 0 ? text : text[..end];
    }

    private Token Read()
    {
        while (true)
        {
            _start = _position;
            int c = At(0);
            switch (c)
            {
                case -1: return Token.End_of_file;
                case '\n' or '\r': SkipLineBreak(); continue;
                case ' ' or '\t' or '\v' or '\f': _position++; continue;
                case '-' when At(1) == '-': SkipComment(); continue;
                case '[' when At(1) is '[' or '=': return ReadLongBracket();
                case '=': return OneOrTwo(Token.Equal);
                case '<': return OneOrTwo(Token.LessOrEqual);
                case '>': return OneOrTwo(Token.GreaterOrEqual);
                case '~': return OneOrTwo(Token.NotEqual);
                case '"' or '\'': return ReadString(c);
                case '.' when At(1) == '.':
                    int dots = At(2) == '.' ? 3 : 2;
                    _position += dots;
                    return dots == 3 ? Token.Dots : Token.Concat;
                case '.' when IsDigit(At(1)): return ReadNumber();
            }

            if (IsDigit(c)) { return ReadNumber(); }
            if (IsNamePart(c)) { return ReadName(); }
            _position++;
            return (Token)c;
        }
    }

    private Token OneOrTwo(Token two)
    {
        Token one = (Token)At(0);
        bool isTwo = At(1) == '=';
        _position += isTwo ? 2 : 1;
        return isTwo ? two : one;
    }

    private Token ReadName()
    {
        while (IsNamePart(At(0))) { _position++; }
        Text = _source[_start.._position];
        return Text.Length <= 8 && Keywords.TryGetValue(System.Text.Encoding.ASCII.GetString(Text), out Token keyword) ? keyword : Token.Name;
    }

    private Token ReadNumber()
    {
        while (IsDigit(At(0)) || At(0) == '.') { _position++; }
        if (At(0) is 'e' or 'E')
        {
            _position++;
            if (At(0) is '+' or '-') { _position++; }
        }

        while (IsNamePart(At(0))) { _position++; }
        if (!NumberText.TryRead(_source.AsSpan(_start.._position), out double number)) { throw Error("malformed number", TextForErrors(Token.Number)); }
        Number = number;
        return Token.Number;
    }

    // "\r\n" and "\n\r" are one.
    private void SkipLineBreak()
    {
        int first = _source[_position++];
        if (At(0) is '\n' or '\r' && At(0) != first) { _position++; }
        Line++;
    }

    private void SkipComment()
    {
        _position += 2;
        if (At(0) == '[' && BracketLevel() is >= 0 and int level)
        {
            ReadLong(level, "unfinished long comment");
            return;
        }

        while (At(0) is not (-1 or '\n' or '\r')) { _position++; }
    }

    // How many '=' stand in an opening bracket; below 0 if it is none.
    private int BracketLevel()
    {
        int level = 0;
        while (At(level + 1) == '=') { level++; }
        return At(level + 1) == '[' ? level : -level - 1;
    }

    private Token ReadLongBracket()
    {
        int level = BracketLevel();
        if (level >= 0)
        {
            Text = ReadLong(level, "unfinished long string");
            return Token.String;
        }

        _position -= level;
        throw Error("invalid long string delimiter", TextForErrors(Token.Name));
    }

    private byte[] ReadLong(int level, string unfinished)
    {
        _text.Clear();
        AddRaw(level + 2);
        if (At(0) is '\n' or '\r') { SkipLineBreak(); }
        while (true)
        {
            int c = At(0);
            if (c == -1) { throw Error(unfinished, "<eof>"); }
            if (c is '\n' or '\r')
            {
                SkipLineBreak();
                _text.Add((byte)'\n');
                continue;
            }

            if (c == ']' && ClosesLong(level))
            {
                AddRaw(level + 2);
                return [.. _text[(level + 2)..^(level + 2)]];
            }

            _text.Add((byte)c);
            _position++;
        }
    }

    private void AddRaw(int count)
    {
        _text.AddRange(_source.AsSpan(_position, count));
        _position += count;
    }

    private bool ClosesLong(int level)
    {
        for (int i = 1; i <= level; i++)
        {
            if (At(i) != '=') { return false; }
        }

        return At(level + 1) == ']';
    }

    private Token ReadString(int quote)
    {
        _text.Clear();
        AddRaw(1);
        while (At(0) != quote)
        {
            int c = At(0);
            switch (c)
            {
                case -1: throw Error("unfinished string", "<eof>");
                case '\n' or '\r': throw Error("unfinished string", TextForErrors(Token.String));
                case '\\': ReadEscape(); continue;
                default:
                    _text.Add((byte)c);
                    _position++;
                    continue;
            }
        }

        AddRaw(1);
        Text = [.. _text[1..^1]];
        return Token.String;
    }

    private void ReadEscape()
    {
        _position++;
        int c = At(0);
        if (c == -1) { return; }
        if (c is '\n' or '\r')
        {
            SkipLineBreak();
            _text.Add((byte)'\n');
            return;
        }

        if (!IsDigit(c))
        {
            int named = "abfnrtv".IndexOf((char)c, StringComparison.Ordinal);
            _text.Add(named < 0 ? (byte)c : "\a\b\f\n\r\t\v"u8[named]);
            _position++;
            return;
        }

        int code = 0;
        for (int i = 0; i < 3 && IsDigit(At(0)); i++) { code = (code * 10) + _source[_position++] - '0'; }
        if (code > byte.MaxValue) { throw Error("escape sequence too large", TextForErrors(Token.String)); }
        _text.Add((byte)code);
    }
}
