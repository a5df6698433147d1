namespace Quorate.Settings;

/// <summary>Compares names that a user may have mistyped.</summary>
internal static class Spelling
{
    /// <summary>Returns " Did you mean X?" if a candidate is at most two letters away, or else an empty text.</summary>
    public static string Hint(string text, IEnumerable<string> candidates)
    {
        string? best = null;
        int distance = 3;
        foreach (string candidate in candidates)
        {
            int d = Distance(Letters(text), Letters(candidate), distance);
            if (d < distance) { (best, distance) = (candidate, d); }
        }

        return best is null ? "" : $" Did you mean {best}?";
    }

    /// <summary>Whether two names differ only in style, as data_dir, data-dir and dataDir do.</summary>
    public static bool IsSameWord(string a, string b) =>
        Letters(a).Equals(Letters(b), StringComparison.OrdinalIgnoreCase);

    private static string Letters(string text) => string.Concat(text.Where(char.IsLetterOrDigit));

    // Levenshtein's distance, given up at a bound.
    private static int Distance(string a, string b, int bound)
    {
        if (Math.Abs(a.Length - b.Length) >= bound) { return bound; }
        int[] row = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                bool isSame = char.ToLowerInvariant(a[i - 1]) == char.ToLowerInvariant(b[j - 1]);
                int substituted = diagonal + (isSame ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(substituted, 1 + Math.Min(row[j], row[j - 1]));
            }
        }

        return row[b.Length];
    }
}
