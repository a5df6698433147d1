using System.Text.RegularExpressions;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Matches whole topic names against a regular expression in RE2's syntax, without backtracking.</summary>
internal static class TopicPattern
{
    private const RegexOptions Options =
        RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant;

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(5);

    // Finds what RE2 writes differently from .NET. It also consumes escapes, so that none is misread.
    private static readonly Regex Dialect =
        new(@"\\Q(.*?)(?:\\E|\z)|\\.|\(\?P<|\[:\^?[a-z]+:\]", RegexOptions.Singleline);

    /// <summary>Compiles a pattern; returns null if it is not valid, or too large.</summary>
    public static Regex? Parse(string pattern)
    {
        // Topic names are ASCII, and each distinct character makes the automaton dearer to build.
        if (!pattern.All(char.IsAscii)) { return null; }
        try
        {
            string translated = Dialect.Replace(pattern, Translate);
            _ = new Regex(translated, RegexOptions.None, MaxTime); // Refuses "a)(b", which is valid in parentheses.
            return new Regex($@"\A(?:{translated})\z", Options, MaxTime);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Returns the names that match; null if the pattern is not valid, or takes too long.</summary>
    public static List<string>? Matches(string pattern, IEnumerable<string> names, TimeProvider time)
    {
        if (Parse(pattern) is not { } regex) { return null; }
        long start = time.GetTimestamp();
        var matches = new List<string>();
        try
        {
            foreach (string name in names)
            {
                if (time.GetElapsedTime(start) > MaxTime) { return null; }
                if (regex.IsMatch(name)) { matches.Add(name); }
            }
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }

        return matches;
    }

    // The POSIX classes list only the characters that topic names can have.
    private static string Translate(Match match) => match.Value switch
    {
        ['\\', 'Q', ..] => Regex.Escape(match.Groups[1].Value),
        @"\_" => "_",
        "(?P<" => "(?<",
        "[:alnum:]" => "0-9A-Za-z",
        "[:alpha:]" => "A-Za-z",
        "[:digit:]" => "0-9",
        "[:lower:]" => "a-z",
        "[:upper:]" => "A-Z",
        "[:xdigit:]" => "0-9A-Fa-f",
        "[:word:]" => @"\w",
        "[:punct:]" => @"\p{P}",
        ['[', ..] => throw new NotSupportedException($"The class {match.Value} is not supported."),
        _ => match.Value,
    };
}
