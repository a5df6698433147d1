using System.Globalization;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Parses JSONPath and the legacy path syntax. The grammar is in DESIGN.md.</summary>
internal sealed class JsonPathParser
{
    private const int MaxBytes = 64 * 1024;
    private const int MaxNesting = 32;
    private const int MemoryPerByte = 128;

    private static readonly string[] Operators = ["==", "!=", "<=", ">=", "=~", "<", ">"];

    private readonly string _text; // One character for each byte.
    private readonly WorkBudget _budget;
    private int _at;
    private int _nesting;

    private JsonPathParser(string text, WorkBudget budget) => (_text, _budget) = (text, budget);

    private delegate bool Condition(JsonItem item, JsonItem root);

    /// <summary>Parses a path.</summary>
    public static JsonPath Parse(ReadOnlySpan<byte> path, WorkBudget budget)
    {
        if (path.Length > MaxBytes) { throw new CommandLimitException("ERR a JSON path can have at most 64 KiB"); }
        if (!System.Text.Unicode.Utf8.IsValid(path)) { throw new JsonRefusalException("ERR the path is not UTF-8"); }
        budget.Take(path.Length * MemoryPerByte);
        budget.Step(path.Length);
        string text = Encoding.Latin1.GetString(path);
        bool isSingle = text is not ("$" or ['$', '.' or '[', ..]);
        string rest = !isSingle || text == "." ? text[1..] : text.StartsWith('.') ? text : "." + text;
        var parser = new JsonPathParser(rest, budget);
        List<JsonStep> steps = parser.ReadSteps();
        return parser._at == rest.Length ? new JsonPath(steps, isSingle, budget) : throw parser.Expected("'.' or '['");
    }

    private static bool IsInName(char next) =>
        char.IsAsciiLetterOrDigit(next) || next > 127 || "-_`~+#%$^/:".Contains(next, StringComparison.Ordinal);

    private List<JsonStep> ReadSteps()
    {
        var steps = new List<JsonStep>();
        while (Peek() is '.' or '[')
        {
            if (Take("..")) { steps.Add(JsonStep.Descend(_budget)); }
            else { Take("."); }

            if (Take("[")) { steps.Add(ReadBracket()); }
            else if (Take("*")) { steps.Add(JsonStep.All); }
            else if (ReadWhile(IsInName) is [_, ..] name) { steps.Add(JsonStep.Member(JsonText.Quote(name))); }
            else { throw Expected("a name"); }
        }

        return steps;
    }

    private JsonStep ReadBracket()
    {
        List<JsonStep> union = [ReadSelector()];
        while (Take(",")) { union.Add(ReadSelector()); }
        Demand("]");
        return union.Count == 1 ? union[0] : new JsonStep((item, root) =>
        {
            _budget.Step(union.Count);
            return union.SelectMany(step => step.Select(item, root));
        });
    }

    private JsonStep ReadSelector()
    {
        if (Take("*")) { return JsonStep.All; }
        if (Peek() is '"' or '\'') { return JsonStep.Member(ReadString()); }
        if (Take("?"))
        {
            Condition holds = ReadOr();
            return new JsonStep((item, root) => item.Children.Where(child => holds(child, root)));
        }

        long? start = ReadInteger();
        if (!Take(":")) { return JsonStep.Element(start ?? throw Expected("an index, a quoted name or a filter")); }
        long end = ReadInteger() ?? long.MaxValue;
        long stride = Take(":") ? ReadInteger() ?? 1 : 1;
        return stride > 0
            ? JsonStep.Slice(start ?? 0, end, int.CreateSaturating(stride))
            : throw Expected("a positive step");
    }

    private Condition ReadOr()
    {
        if (++_nesting > MaxNesting) { throw new CommandLimitException("ERR the JSON path is nested too deeply"); }
        List<Condition> any = [ReadAnd()];
        while (Take("||")) { any.Add(ReadAnd()); }
        _nesting--;
        return (item, root) => any.Exists(holds => holds(item, root));
    }

    private Condition ReadAnd()
    {
        List<(bool IsNegated, Condition Holds)> all = [(Take("!"), ReadTest())];
        while (Take("&&")) { all.Add((Take("!"), ReadTest())); }
        return (item, root) =>
        {
            _budget.Step(all.Count);
            return all.TrueForAll(test => test.Holds(item, root) != test.IsNegated);
        };
    }

    private Condition ReadTest()
    {
        if (Take("("))
        {
            Condition inner = ReadOr();
            Demand(")");
            return inner;
        }

        Func<JsonItem, JsonItem, List<JsonItem>> left = ReadOperand();
        if (Array.Find(Operators, Take) is not { } relation) { return (item, root) => left(item, root).Count > 0; }
        Func<JsonItem, JsonItem, List<JsonItem>> right = ReadOperand();
        var comparison = new JsonComparison(relation, _budget);
        return (item, root) => comparison.Holds(left(item, root), right(item, root));
    }

    private Func<JsonItem, JsonItem, List<JsonItem>> ReadOperand()
    {
        if (Take("@")) { return new JsonPath(ReadSteps(), IsSingle: false, _budget).Select; }
        if (Take("$"))
        {
            var path = new JsonPath(ReadSteps(), IsSingle: false, _budget);
            return (_, root) => path.Select(root, root);
        }

        List<JsonItem> literal = [Peek() is '"' or '\'' ? new JsonItem(ReadString(), _budget) : ReadLiteral()];
        return (_, _) => literal;
    }

    private JsonItem ReadLiteral()
    {
        byte[] word = ReadWhile(static next => char.IsAsciiLetterOrDigit(next) || next is '-' or '+' or '.');
        try
        {
            return JsonText.Parse(word, _budget);
        }
        catch (JsonRefusalException)
        {
            throw Expected("a path, a string, a number, true, false or null");
        }
    }

    private ReadOnlyMemory<byte> ReadString()
    {
        char quote = _text[_at++];
        var text = new List<byte>();
        for (; _at < _text.Length && _text[_at] != quote; _at++)
        {
            if (_text.AsSpan(_at) is ['\\', '\\' or '"' or '\'', ..]) { _at++; }
            text.Add((byte)_text[_at]);
        }

        Demand(quote.ToString());
        return JsonText.Quote([.. text]);
    }

    private long? ReadInteger()
    {
        byte[] digits = ReadWhile(static next => char.IsAsciiDigit(next) || next == '-');
        if (digits.Length == 0) { return null; }
        return long.TryParse(digits, CultureInfo.InvariantCulture, out long value) ? value : throw Expected("an index");
    }

    private byte[] ReadWhile(Func<char, bool> belongs)
    {
        Peek();
        int start = _at;
        while (_at < _text.Length && belongs(_text[_at])) { _at++; }
        return Encoding.Latin1.GetBytes(_text, start, _at - start);
    }

    // Skips spaces.
    private char Peek()
    {
        while (_at < _text.Length && _text[_at] == ' ') { _at++; }
        return _at < _text.Length ? _text[_at] : '\0';
    }

    private bool Take(string token)
    {
        if (Peek() != token[0] || !_text.AsSpan(_at).StartsWith(token, StringComparison.Ordinal)) { return false; }
        _at += token.Length;
        return true;
    }

    private void Demand(string token)
    {
        if (!Take(token)) { throw Expected($"'{token}'"); }
    }

    private JsonRefusalException Expected(string what) =>
        new($"ERR invalid JSON path: expected {what} at position {_at + 1}");
}
