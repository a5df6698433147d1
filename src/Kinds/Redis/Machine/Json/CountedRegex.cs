using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>
/// A regular expression whose work is counted. The library's engines can only be stopped by a clock, which would give
/// replicas different results. Each part maps the positions where it may begin to those where it can end.
/// </summary>
internal sealed class CountedRegex
{
    private const int MaxNesting = 32;
    private const int BytesPerPosition = 64;

    private readonly string _pattern;
    private readonly WorkBudget _budget;
    private readonly Part _whole;
    private Rune[] _text = [];
    private string _flags = "";
    private int _at;
    private int _deepest;

    private CountedRegex(string pattern, WorkBudget budget)
    {
        (_pattern, _budget) = (pattern, budget);
        _whole = ReadChoice(1);
        if (_at < pattern.Length) { throw new FormatException(); }
    }

    private delegate HashSet<int> Part(HashSet<int> starts);

    /// <summary>Returns null for a malformed pattern, which matches nothing in Redis.</summary>
    public static CountedRegex? Parse(ReadOnlySpan<byte> pattern, WorkBudget budget)
    {
        const int StepsPerException = 256;
        budget.Take(4L * BytesPerPosition * pattern.Length);
        budget.Step(pattern.Length);
        try
        {
            return new CountedRegex(Encoding.UTF8.GetString(pattern), budget);
        }
        catch (FormatException)
        {
            budget.Step(StepsPerException);
            return null;
        }
    }

    /// <summary>Returns true if any part of a text matches.</summary>
    public bool IsMatch(ReadOnlySpan<byte> text)
    {
        long held = (long)text.Length * BytesPerPosition * _deepest;
        _budget.Take(held);
        _text = [.. Encoding.UTF8.GetString(text).EnumerateRunes()];
        bool isMatch = Run(_whole, [.. Enumerable.Range(0, _text.Length + 1)]).Count > 0;
        _text = [];
        _budget.Release(held);
        return isMatch;
    }

    private static bool IsWord(Rune next) => Rune.IsLetterOrDigit(next) || next.Value == '_';

    private static JsonRefusalException Unsupported(string what) =>
        new($"ERR regular expressions in JSON paths do not support {what}");

    private HashSet<int> Run(Part part, HashSet<int> starts)
    {
        _budget.Step(1 + starts.Count);
        return starts.Count == 0 ? starts : part(starts);
    }

    private Part ReadChoice(int depth)
    {
        if (depth > MaxNesting) { throw Unsupported($"{MaxNesting} nested groups"); }
        _deepest = Math.Max(_deepest, depth);
        List<List<Part>> choices = [[]];
        while (_at < _pattern.Length && _pattern[_at] != ')')
        {
            if (Take("|")) { choices.Add([]); }
            else { choices[^1].Add(ReadRepeat(ReadAtom(depth))); }
        }

        return starts =>
        {
            _budget.Step((long)choices.Count * starts.Count);
            return [.. choices.SelectMany(parts => parts.Aggregate(starts, (at, part) => Run(part, at)))];
        };
    }

    private Part ReadRepeat(Part atom)
    {
        (int min, int max) = (0, int.MaxValue);
        if (Take("+")) { min = 1; }
        else if (Take("?")) { max = 1; }
        else if (Take("{"))
        {
            min = ReadCount() ?? throw new FormatException();
            max = Take(",") ? ReadCount() ?? max : min;
            if (!Take("}") || max < min) { throw new FormatException(); }
        }
        else if (!Take("*")) { return atom; }

        Take("?"); // A lazy repeat matches the same texts.
        return starts =>
        {
            for (int i = 0; i < min && starts.Count > 0; i++) { starts = Run(atom, starts); }
            HashSet<int> ends = [.. starts];
            for (int i = min; i < max && starts.Count > 0; i++) { starts = [.. Run(atom, starts).Where(ends.Add)]; }
            return ends;
        };
    }

    private Part ReadAtom(int depth)
    {
        (bool hasLines, bool hasAnyDot) = (HasFlag('m'), HasFlag('s'));
        if (Take("(")) { return ReadGroup(depth); }
        if (Take("^")) { return Anchor(at => at == 0 || (hasLines && _text[at - 1].Value == '\n')); }
        if (Take("$")) { return Anchor(at => at == _text.Length || (hasLines && _text[at].Value == '\n')); }
        if (Take(@"\b")) { return Anchor(at => IsWordAt(at - 1) != IsWordAt(at)); }
        if (Take(".")) { return OneOf([next => hasAnyDot || next.Value != '\n']); }
        if (_pattern[_at] is '*' or '+' or '?' or '{') { throw new FormatException(); }
        if (!Take("[")) { return OneOf([ReadCharacters(isInClass: false)]); }
        bool isNegated = Take("^");
        List<Predicate<Rune>> members = [ReadCharacters(isInClass: true)];
        while (!Take("]")) { members.Add(ReadCharacters(isInClass: true)); }
        return OneOf(members, isNegated);

        static Part Anchor(Func<int, bool> holds) => starts => [.. starts.Where(holds)];
    }

    private Part ReadGroup(int depth)
    {
        string outer = _flags;
        if (Take("?"))
        {
            while (Take("i") || Take("m") || Take("s")) { _flags = string.Concat(_flags.Union([_pattern[_at - 1]])); }
            if (Take(")")) { return static starts => starts; }
            if (!Take(":")) { throw Unsupported("this kind of group"); }
        }

        Part inner = ReadChoice(depth + 1);
        _flags = outer;
        return Take(")") ? inner : throw new FormatException();
    }

    private Part OneOf(List<Predicate<Rune>> members, bool isNegated = false)
    {
        bool ignoresCase = HasFlag('i');
        return starts =>
        {
            _budget.Step((long)starts.Count * (members.Count / 4));
            return [.. starts.Where(at => at < _text.Length && Has(_text[at]) != isNegated).Select(at => at + 1)];
        };

        bool Has(Rune next) => members.Exists(has =>
            has(next) || (ignoresCase && (has(Rune.ToLowerInvariant(next)) || has(Rune.ToUpperInvariant(next)))));
    }

    private Predicate<Rune> ReadCharacters(bool isInClass)
    {
        if (isInClass && (Take("[") || Take("&&"))) { throw Unsupported("nested classes"); }
        if (Take(@"\d")) { return Rune.IsDigit; }
        if (Take(@"\s")) { return Rune.IsWhiteSpace; }
        if (Take(@"\w")) { return IsWord; }
        if (Take(@"\D")) { return static next => !Rune.IsDigit(next); }
        if (Take(@"\S")) { return static next => !Rune.IsWhiteSpace(next); }
        if (Take(@"\W")) { return static next => !IsWord(next); }
        Rune first = ReadCharacter();
        Rune last = isInClass && _pattern.AsSpan(_at) is not [_, ']', ..] && Take("-") ? ReadCharacter() : first;
        return next => next >= first && next <= last;
    }

    private Rune ReadCharacter()
    {
        bool isEscaped = Take(@"\");
        Rune next = _at < _pattern.Length ? Rune.GetRuneAt(_pattern, _at) : throw new FormatException();
        _at += next.Utf16SequenceLength;
        return !isEscaped || !Rune.IsLetterOrDigit(next) ? next : new Rune(next.Value switch
        {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            _ => throw Unsupported($@"\{next}"),
        });
    }

    private int? ReadCount()
    {
        int start = _at;
        while (_at < _pattern.Length && char.IsAsciiDigit(_pattern[_at])) { _at++; }
        return int.TryParse(_pattern.AsSpan(start.._at), CultureInfo.InvariantCulture, out int count) ? count : null;
    }

    private bool HasFlag(char flag) => _flags.Contains(flag, StringComparison.Ordinal);

    private bool IsWordAt(int at) => at >= 0 && at < _text.Length && IsWord(_text[at]);

    private bool Take(string token)
    {
        if (!_pattern.AsSpan(_at).StartsWith(token, StringComparison.Ordinal)) { return false; }
        _at += token.Length;
        return true;
    }
}
