namespace Quorate.Redis.Machine.Lua;

/// <summary>Lua's own patterns: <c>%a * + - ? ^ $ () %1 %b() %f[]</c>, with backtracking.</summary>
/// <remarks>
/// The pattern ends at its first zero byte, as 5.1 reads it. Each look at a character is a step of the script, so a pattern that takes for ever is ended with it;
/// memory is that of the captures. The recursion is as deep as the pattern has repetitions and captures, at most <see cref="MostLevels"/>.
/// </remarks>
internal ref struct PatternMatch
{
    public const int MostCaptures = 32;
    private const int MostLevels = 200;
    private const int StepsAtOnce = 256;
    private const int Position = -2; // The length of a capture () of the place itself,
    private const int Open = -1; // and of one whose end was not reached yet.

    private readonly LuaCall _call;
    private readonly ReadOnlySpan<byte> _text;
    private readonly ReadOnlySpan<byte> _pattern;
    private readonly Span<(int Start, int Length)> _captures;
    private int _level;
    private int _steps;

    public PatternMatch(LuaCall call, ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern, Span<(int Start, int Length)> captures)
    {
        int end = pattern.IndexOf((byte)0);
        _call = call;
        _text = text;
        _pattern = end < 0 ? pattern : pattern[..end];
        _captures = captures;
    }

    public int Captures { get; private set; }

    /// <summary>Where the match that begins here ends; below 0 if there is none.</summary>
    /// <param name="start">Of the text.</param>
    /// <param name="from">Of the pattern: 1 behind a <c>^</c>.</param>
    public int End(int start, int from)
    {
        Captures = 0;
        int end = Match(start, from);
        _call.Runtime.TakeSteps(_steps + 1);
        _steps = 0;
        return end;
    }

    /// <summary>What was captured, from 0; the whole match if there are no captures.</summary>
    public readonly LuaValue Capture(int index, int start, int end)
    {
        if (index >= Captures)
        {
            return index == 0 ? Whole(start, end) : throw _call.Error("invalid capture index");
        }

        (int from, int length) = _captures[index];
        return length switch
        {
            Open => throw _call.Error("unfinished capture"),
            Position => new LuaValue(from + 1.0),
            _ => _call.Runtime.NewString(_text.Slice(from, length)),
        };
    }

    public readonly LuaValue Whole(int start, int end) => _call.Runtime.NewString(_text[start..end]);

    private int Match(int at, int p)
    {
        if (++_level > MostLevels) { throw _call.Error("pattern too complex"); }
        int end = MatchHere(at, p);
        _level--;
        return end;
    }

    private int MatchHere(int at, int p)
    {
        while (p < _pattern.Length)
        {
            switch (_pattern[p])
            {
                case (byte)'(':
                    return p + 1 < _pattern.Length && _pattern[p + 1] == ')' ? StartCapture(at, p + 2, Position) : StartCapture(at, p + 1, Open);
                case (byte)')': return EndCapture(at, p + 1);
                case (byte)'$' when p + 1 == _pattern.Length: return at == _text.Length ? at : -1;
                case (byte)'%' when p + 1 < _pattern.Length && _pattern[p + 1] is (byte)'b' or (byte)'f' or (>= (byte)'0' and <= (byte)'9'):
                    byte kind = _pattern[p + 1];
                    p += 2;
                    at = kind == 'b' ? Balanced(at, ref p) : kind == 'f' ? Frontier(at, ref p) : Again(at, kind);
                    if (at < 0) { return -1; }
                    continue;
            }

            int next = EndOfClass(p);
            byte repetition = next < _pattern.Length ? _pattern[next] : (byte)0;
            switch (repetition)
            {
                case (byte)'?':
                    if (IsOne(at, p, next) && Match(at + 1, next + 1) is >= 0 and int end) { return end; }
                    p = next + 1;
                    continue;
                case (byte)'*': return Most(at, p, next);
                case (byte)'+': return IsOne(at, p, next) ? Most(at + 1, p, next) : -1;
                case (byte)'-': return Fewest(at, p, next);
                default:
                    if (!IsOne(at, p, next)) { return -1; }
                    at++;
                    p = next;
                    continue;
            }
        }

        return at;
    }

    private int Most(int at, int p, int next)
    {
        int last = at;
        while (IsOne(last, p, next)) { last++; }
        for (; last >= at; last--)
        {
            if (Match(last, next + 1) is >= 0 and int end) { return end; }
        }

        return -1;
    }

    private int Fewest(int at, int p, int next)
    {
        while (true)
        {
            if (Match(at, next + 1) is >= 0 and int end) { return end; }
            if (!IsOne(at, p, next)) { return -1; }
            at++;
        }
    }

    private int StartCapture(int at, int p, int length)
    {
        if (Captures >= MostCaptures) { throw _call.Error("too many captures"); }
        _captures[Captures++] = (at, length);
        int end = Match(at, p);
        if (end < 0) { Captures--; }
        return end;
    }

    private int EndCapture(int at, int p)
    {
        int index = Captures - 1;
        while (index >= 0 && _captures[index].Length != Open) { index--; }
        if (index < 0) { throw _call.Error("invalid pattern capture"); }
        _captures[index].Length = at - _captures[index].Start;
        int end = Match(at, p);
        if (end < 0) { _captures[index].Length = Open; }
        return end;
    }

    // %1: the text of a capture once more.
    private readonly int Again(int at, byte digit)
    {
        int index = digit - '1';
        if (index < 0 || index >= Captures || _captures[index].Length == Open) { throw _call.Error("invalid capture index"); }
        (int start, int length) = _captures[index];
        return length >= 0 && _text[at..].StartsWith(_text.Slice(start, length)) ? at + length : -1;
    }

    private int Balanced(int at, ref int p)
    {
        if (p + 1 >= _pattern.Length) { throw _call.Error("unbalanced pattern"); }
        (byte open, byte close) = (_pattern[p], _pattern[p + 1]);
        p += 2;
        if (at >= _text.Length || _text[at] != open) { return -1; }
        int depth = 1;
        for (int i = at + 1; i < _text.Length; i++)
        {
            Count();
            if (_text[i] == close)
            {
                if (--depth == 0) { return i + 1; }
            }
            else if (_text[i] == open) { depth++; }
        }

        return -1;
    }

    // %f[set]: between a character that is not of the set and one that is. Beyond the ends are zeros.
    private readonly int Frontier(int at, ref int p)
    {
        if (p >= _pattern.Length || _pattern[p] != '[') { throw _call.Error("missing '[' after '%f' in pattern"); }
        int next = EndOfClass(p);
        byte before = at == 0 ? (byte)0 : _text[at - 1];
        byte behind = at < _text.Length ? _text[at] : (byte)0;
        bool isFrontier = !IsInSet(before, p, next - 1) && IsInSet(behind, p, next - 1);
        p = next;
        return isFrontier ? at : -1;
    }

    private readonly int EndOfClass(int p)
    {
        byte first = _pattern[p++];
        if (first == '%')
        {
            return p < _pattern.Length ? p + 1 : throw _call.Error("malformed pattern (ends with '%')");
        }

        if (first != '[') { return p; }
        if (p < _pattern.Length && _pattern[p] == '^') { p++; }
        do
        {
            if (p >= _pattern.Length) { throw _call.Error("malformed pattern (missing ']')"); }
            if (_pattern[p++] == '%' && p < _pattern.Length) { p++; }
        }
        while (p >= _pattern.Length || _pattern[p] != ']');

        return p + 1;
    }

    private void Count()
    {
        if (++_steps < StepsAtOnce) { return; }
        _call.Runtime.TakeSteps(_steps);
        _steps = 0;
    }

    private bool IsOne(int at, int p, int next)
    {
        Count();
        if (at >= _text.Length) { return false; }
        byte c = _text[at];
        return _pattern[p] switch
        {
            (byte)'.' => true,
            (byte)'%' => IsInClass(c, _pattern[p + 1]),
            (byte)'[' => IsInSet(c, p, next - 1),
            byte own => own == c,
        };
    }

    private readonly bool IsInSet(byte c, int p, int last)
    {
        bool found = true;
        if (_pattern[++p] == '^')
        {
            found = false;
            p++;
        }

        for (; p < last; p++)
        {
            if (_pattern[p] == '%')
            {
                if (IsInClass(c, _pattern[++p])) { return found; }
            }
            else if (p + 2 < last && _pattern[p + 1] == '-')
            {
                if (_pattern[p] <= c && c <= _pattern[p + 2]) { return found; }
                p += 2;
            }
            else if (_pattern[p] == c) { return found; }
        }

        return !found;
    }

    // As ctype.h with the locale C.
    private static bool IsInClass(byte c, byte name)
    {
        bool isLetter = char.IsAsciiLetter((char)c);
        bool isDigit = char.IsAsciiDigit((char)c);
        bool? isIn = (char)(name | 0x20) switch
        {
            'a' => isLetter,
            'd' => isDigit,
            'l' => char.IsAsciiLetterLower((char)c),
            'u' => char.IsAsciiLetterUpper((char)c),
            's' => c is (byte)' ' or (>= 9 and <= 13),
            'c' => c is < 32 or 127,
            'p' => c is > 32 and < 127 && !isLetter && !isDigit,
            'w' => isLetter || isDigit,
            'x' => char.IsAsciiHexDigit((char)c),
            'z' => c == 0,
            _ => null,
        };
        if (isIn is not { } result || !char.IsAsciiLetter((char)name)) { return name == c; }
        return char.IsAsciiLetterLower((char)name) ? result : !result;
    }
}
