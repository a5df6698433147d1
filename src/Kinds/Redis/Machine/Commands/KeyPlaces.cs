using System.Collections.Immutable;
using System.Globalization;

namespace Quorate.Redis.Machine;

/// <summary>
/// Where some of a command's keys are: <c>@1:0/1 RW</c> from word 1 to the one at +0, step 1, read and written; <c>@1:-1/2</c> to the end, each second;
/// <c>@2:n0+1</c> word 2 is the number of keys, the first is behind it; <c>STREAMS:-1/1/2</c> behind that word, the first half of the rest; <c>?</c> not to be known.
/// What is done with the values may follow: <c>RW access delete</c>, <c>RO none</c>; else it is what the two letters say.
/// </summary>
/// <param name="Keyword">The word that they are behind; null: they are at a fixed place.</param>
/// <param name="Begin">The place; of a keyword: where the search for it begins, negative: from the end backwards.</param>
/// <param name="IsCounted">True if a number of keys stands first.</param>
/// <param name="Last">The last key: so many words behind the first; negative: so many from the end, -1 the last word. If counted: where the number stands behind the place.</param>
/// <param name="Step">Words from one key to the next.</param>
/// <param name="Limit">Only the first 1/n of the words; 0 and 1: all.</param>
/// <param name="Access">RO, RW, OW or RM; empty: it is no key, such as a channel.</param>
/// <param name="Uses">What is done with the value, in Redis' words: access, insert, update, delete. None: the command only asks what is there.</param>
public sealed record KeyPlaces(string? Keyword, int Begin, bool IsCounted, int Last, int Step, int Limit, string Access, ImmutableArray<string> Uses)
{
    /// <summary>True if the client gets to know something of the value: takes the right to read.</summary>
    public bool IsRead { get; } = Uses.Contains("access");

    /// <summary>True if the value is changed: takes the right to write.</summary>
    public bool IsWritten { get; } = Uses.Contains("insert") || Uses.Contains("update") || Uses.Contains("delete");

    /// <summary>True if nobody knows before the command runs.</summary>
    public bool IsUnknown => Keyword == "?";

    /// <summary>Reads a cell of the table: places separated by semicolons, <c>-</c> for none.</summary>
    public static ImmutableArray<KeyPlaces> Parse(string cell) => cell == "-" ? [] : [.. cell.Split("; ").Select(ParseOne)];

    /// <summary>Adds the indexes of the keys among a command's words. Nothing that the words do not hold.</summary>
    public void Find(Arguments words, ICollection<int> found) => Find(words, Keyword is null ? Begin : FindKeyword(words), found);

    /// <summary>The same, from a known place on.</summary>
    internal void Find(Arguments words, int first, ICollection<int> found)
    {
        if (IsUnknown || first < 0 || first >= words.Count) { return; }
        if (IsCounted)
        {
            if (first + Last >= words.Count || !Numbers.TryInteger(words[first + Last], out long count) || count < 0) { return; }
            int begin = first + Last + 1;
            if (count > (words.Count - begin) / Step) { return; } // It will be refused.
            for (int i = 0; i < count; i++) { found.Add(begin + (i * Step)); }
            return;
        }

        int last = Last >= 0 ? first + Last : words.Count + Last;
        if (Limit > 1) { last = first + ((last - first + 1) / Limit) - 1; }
        for (int i = first; i <= last && i < words.Count; i += Step) { found.Add(i); }
    }

    private int FindKeyword(Arguments words)
    {
        int step = Begin < 0 ? -1 : 1;
        for (int i = Begin < 0 ? words.Count + Begin : Math.Max(1, Begin); i > 0 && i < words.Count; i += step)
        {
            if (System.Text.Ascii.EqualsIgnoreCase(words[i], Keyword)) { return i + 1; }
        }

        return -1;
    }

    private static KeyPlaces ParseOne(string text)
    {
        string[] parts = text.Split(' ');
        string access = parts.Length > 1 ? parts[1] : "";
        ImmutableArray<string> uses = parts.Length > 2 ? [.. parts[2..].Where(static use => use != "none")] : access switch
        {
            "RO" => ["access"],
            "RW" => ["access", "update"],
            "OW" => ["update"],
            "RM" => ["delete"],
            _ => [],
        };
        if (parts[0] == "?") { return new("?", 0, IsCounted: false, 0, 1, 0, access, uses); }
        (string place, string rest) = (parts[0].Split(':')[0], parts[0].Split(':')[1]);
        string? keyword = null;
        int begin = 1;
        if (place[0] == '@') { begin = Number(place[1..]); }
        else if (place.Split('(') is [var word, var from]) { (keyword, begin) = (word, Number(from.TrimEnd(')'))); }
        else { keyword = place; }

        if (rest[0] == 'n')
        {
            string[] numbers = rest[1..].Split('+', '/'); // The offsets of the number and the first key, and the step.
            int step = numbers.Length > 2 ? Number(numbers[2]) : 1;
            return new(keyword, begin, IsCounted: true, Number(numbers[0]), step, 0, access, uses);
        }

        string[] range = rest.Split('/');
        return new(keyword, begin, IsCounted: false, Number(range[0]), Number(range[1]), range.Length > 2 ? Number(range[2]) : 0, access, uses);
    }

    private static int Number(string text) => int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
}
