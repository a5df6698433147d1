using System.Globalization;
using System.Text;

namespace Quorate.Amqp.Machine;

/// <summary>The regular expression of a policy. Like RabbitMQ, it matches the bytes of a name.</summary>
/// <remarks>
/// Replicas must agree on its result and its cost, so it cannot be a library's expression with a timeout. A match
/// visits each instruction at most once for each position.
/// </remarks>
internal sealed class NamePattern
{
    public const string Syntax =
        @"a pattern can have about 1,000 characters, with classes, groups, alternatives, repeats, ^, $, \d, \s and \w, "
        + "and with lookaheads directly after ^";

    private const int MaxSize = 1024;
    private const int MaxDepth = 16;

    private readonly Instruction[] _program;

    private NamePattern(Instruction[] program) => _program = program;

    private enum Code
    {
        Take,
        Fork,
        Jump,
        Start,
        End,
        Look,
        Accept,
    }

    public int Size => _program.Length;

    /// <summary>Returns null for a pattern that is invalid, or that <see cref="Syntax"/> does not allow.</summary>
    public static NamePattern? Parse(string text) =>
        text.Length <= 2 * MaxSize && new Parser(BytesOf(text)).Read() is { } program ? new(program) : null;

    /// <summary>True if a part of the name matches. It adds its work to a count.</summary>
    public bool IsMatch(string name, ref int steps)
    {
        string bytes = BytesOf(name);
        return Run(bytes, 0, lastStart: _program[0].Code == Code.Start ? 0 : bytes.Length, ref steps);
    }

    private static string BytesOf(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    private bool Run(string name, int first, int lastStart, ref int steps)
    {
        Span<int> seenAt = stackalloc int[Size];
        seenAt.Fill(-1);
        (Stack<int> now, Stack<int> next) = (new(), new());
        for (int at = 0; at <= lastStart || now.Count > 0; at++, (now, next) = (next, now))
        {
            if (at <= lastStart) { now.Push(first); }
            while (now.TryPop(out int place))
            {
                if (seenAt[place] == at) { continue; }
                seenAt[place] = at;
                steps++;
                Instruction one = _program[place];
                if (one.Code == Code.Accept) { return true; }
                if (one.Code == Code.Fork) { now.Push(place + 1); }
                bool passes = one.Code switch
                {
                    Code.Take => at < name.Length && one.Has(name[at]),
                    Code.Start => at == 0,
                    Code.End => at == name.Length,
                    Code.Look => Run(name, place + 1, lastStart: 0, ref steps) != one.IsNegated,
                    _ => true,
                };
                if (passes) { (one.Code == Code.Take ? next : now).Push(place + one.Offset); }
            }
        }

        return false;
    }

    // The ranges are pairs of a first and a last byte.
    private readonly record struct Instruction(Code Code, int Offset = 1, string Ranges = "", bool IsNegated = false)
    {
        public bool Has(char letter)
        {
            for (int i = 0; i < Ranges.Length; i += 2)
            {
                if (letter >= Ranges[i] && letter <= Ranges[i + 1]) { return !IsNegated; }
            }

            return IsNegated;
        }
    }

    private sealed class Parser(string text)
    {
        private const int MaxRanges = 64;

        private int _at;
        private bool _isValid = true;

        private bool HasMore => _isValid && _at < text.Length;

        public Instruction[]? Read()
        {
            List<Instruction> program = Alternatives(depth: 0);
            return _isValid && !HasMore ? [.. program, new(Code.Accept)] : null;
        }

        private List<Instruction> Alternatives(int depth)
        {
            _isValid &= depth <= MaxDepth;
            List<Instruction> all = Sequence(depth);
            while (Skip("|"))
            {
                List<Instruction> other = Sequence(depth);
                all = [new(Code.Fork, all.Count + 2), .. all, new(Code.Jump, other.Count + 1), .. other];
                _isValid &= all.Count <= MaxSize;
            }

            return all;
        }

        private List<Instruction> Sequence(int depth)
        {
            List<Instruction> all = [];
            while (HasMore && text[_at] is not ('|' or ')'))
            {
                all.AddRange(Skip("^") ? Start(depth) : Skip("$") ? [new(Code.End)] : Repeat(Atom(depth)));
                _isValid &= all.Count <= MaxSize;
            }

            return all;
        }

        private List<Instruction> Start(int depth)
        {
            List<Instruction> all = [new(Code.Start)];
            while (Skip("(?!") || Skip("(?="))
            {
                (bool isNegated, List<Instruction> inner) = (text[_at - 1] == '!', Group(depth));
                all = [.. all, new(Code.Look, inner.Count + 2, IsNegated: isNegated), .. inner, new(Code.Accept)];
                _isValid &= all.Count <= MaxSize;
            }

            return all;
        }

        private List<Instruction> Group(int depth)
        {
            List<Instruction> inner = Alternatives(depth + 1);
            _isValid = Skip(")");
            return inner;
        }

        private List<Instruction> Atom(int depth)
        {
            _isValid &= text[_at] is not ('*' or '+' or '?' or '{');
            return Skip("(?:") || Skip("(") ? Group(depth)
                : Skip(".") ? [new(Code.Take, IsNegated: true)]
                : Skip("[") ? [Class()]
                : [new(Code.Take, Ranges: Letter())];
        }

        private Instruction Class()
        {
            (bool isNegated, string ranges) = (Skip("^"), "");
            do
            {
                if (Skip("[:") || Skip("[.") || Skip("[=")) { _isValid = false; }
                string one = Letter();
                if (!text.AsSpan(_at).StartsWith("-]", StringComparison.Ordinal) && Skip("-"))
                {
                    string last = Letter();
                    _isValid &= one[0] == one[^1] && last[0] == last[^1] && one[0] <= last[0];
                    one = $"{one[0]}{last[0]}";
                }

                ranges += one;
                _isValid &= ranges.Length <= 2 * MaxRanges;
            }
            while (_isValid && !Skip("]"));

            return new(Code.Take, Ranges: ranges, IsNegated: isNegated);
        }

        private string Letter()
        {
            bool isEscaped = Skip(@"\");
            _isValid = HasMore;
            char letter = _isValid ? text[_at++] : '\0';
            string? ranges = !isEscaped || !char.IsAsciiLetterOrDigit(letter) ? new(letter, 2) : letter switch
            {
                'd' => "09",
                'D' => "\0/:\u00FF",
                's' => "\t\r  ",
                'S' => "\0\b\u000E\u001F!\u00FF",
                'w' => "09AZ__az",
                'W' => "\0/:@[^``{\u00FF",
                _ => null,
            };
            _isValid &= ranges is not null;
            return ranges ?? "\0\0";
        }

        private List<Instruction> Repeat(List<Instruction> atom)
        {
            (int Min, int? Max)? times =
                Skip("*") ? (0, null) : Skip("+") ? (1, null) : Skip("?") ? (0, 1) : Skip("{") ? Bounds() : null;
            if (times is not var (min, max)) { return atom; }
            Skip("?"); // A lazy repeat matches the same names.
            List<Instruction> all = [];
            for (int i = 0; i < (max ?? min) && all.Count <= MaxSize; i++)
            {
                if (i >= min) { all.Add(new(Code.Fork, atom.Count + 1)); }
                all.AddRange(atom);
            }

            if (max is not null) { return all; }
            return [.. all, new(Code.Fork, atom.Count + 2), .. atom, new(Code.Jump, -atom.Count - 1)];
        }

        private (int Min, int? Max) Bounds()
        {
            int min = Number();
            if (Skip(",}")) { return (min, null); }
            int max = Skip(",") ? Number() : min;
            _isValid = Skip("}") && min <= max;
            return (min, max);
        }

        private int Number()
        {
            int start = _at;
            while (HasMore && char.IsAsciiDigit(text[_at])) { _at++; }
            _isValid &= byte.TryParse(text.AsSpan(start.._at), CultureInfo.InvariantCulture, out byte number);
            return number;
        }

        private bool Skip(string expected)
        {
            bool isNext = _isValid && text.AsSpan(_at).StartsWith(expected, StringComparison.Ordinal);
            if (isNext) { _at += expected.Length; }
            return isNext;
        }
    }
}
