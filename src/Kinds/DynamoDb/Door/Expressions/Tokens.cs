namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Splits an expression into tokens. An unknown character is a token that no rule accepts.</summary>
internal sealed class Tokens
{
    private readonly string _text;
    private Range _previous;
    private Range _current;

    public Tokens(string text)
    {
        _text = text;
        _previous = _current = After(0..0);
    }

    /// <summary>The token to parse now. It is empty at the end.</summary>
    public ReadOnlySpan<char> Current => _text.AsSpan(_current);

    /// <summary>The token after the current one.</summary>
    public ReadOnlySpan<char> Next => _text.AsSpan(After(_current));

    /// <summary>The current token with its two neighbors, for a syntax error.</summary>
    public string Near => _text[_previous.Start..After(_current).End].TrimEnd();

    /// <summary>Returns where the letters, digits and underscores that begin at a position end.</summary>
    public static int EndOfWord(string text, int at)
    {
        while (at < text.Length && (char.IsAsciiLetterOrDigit(text[at]) || text[at] == '_')) { at++; }
        return at;
    }

    /// <summary>Whether the current token is this keyword or symbol, in any case.</summary>
    public bool Is(string token) => Current.Equals(token, StringComparison.OrdinalIgnoreCase);

    /// <summary>Consumes the current token if it is this keyword or symbol.</summary>
    public bool Skip(string token)
    {
        if (!Is(token)) { return false; }
        Advance();
        return true;
    }

    /// <summary>Consumes and returns the current token.</summary>
    public string Take()
    {
        Advance();
        return _text[_previous];
    }

    private void Advance() => (_previous, _current) = (_current, After(_current));

    private Range After(Range token)
    {
        ReadOnlySpan<char> rest = _text.AsSpan(token.End).TrimStart(" \t\r\n");
        int start = _text.Length - rest.Length;
        int end = rest switch
        {
            [] => start,
            ['<', '=' or '>', ..] or ['>', '=', ..] => start + 2,
            [var first, ..] when first is '#' or ':' || char.IsAsciiLetterOrDigit(first) => EndOfWord(_text, start + 1),
            [var high, var low, ..] when char.IsSurrogatePair(high, low) => start + 2,
            _ => start + 1,
        };
        return start..end;
    }
}
