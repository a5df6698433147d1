using System.Buffers;
using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>The key or channel patterns of a selector. Exact names are found without a scan.</summary>
internal sealed class AccessPatterns
{
    private static readonly SearchValues<char> Special = SearchValues.Create(@"*?[]\");

    private readonly List<Pattern> _all = [];
    private readonly List<Pattern> _scanned = [];
    private readonly Dictionary<string, Pattern> _byText = new(StringComparer.Ordinal);
    private int _longestExact = -1;

    /// <summary>All patterns, in the order in which they were added.</summary>
    public IReadOnlyList<Pattern> All => _all;

    /// <summary>The maximum number of patterns that <see cref="Match"/> tries one by one.</summary>
    public int ScannedCount => _scanned.Count;

    /// <summary>Returns the pattern that matches only this name.</summary>
    public static string Escape(string name) => name.AsSpan().ContainsAny(Special)
        ? string.Concat(name.Select(static c => Special.Contains(c) ? $"\\{c}" : $"{c}"))
        : name;

    /// <summary>Adds a pattern, or adds the permissions to an equal one.</summary>
    public Pattern Add(string text, bool isRead = false, bool isWritten = false)
    {
        if (!_byText.TryGetValue(text, out Pattern? pattern))
        {
            pattern = new(text);
            _byText.Add(text, pattern);
            _all.Add(pattern);
            if (IsExact(text)) { _longestExact = Math.Max(_longestExact, text.Length); }
            else { _scanned.Add(pattern); }
        }

        pattern.IsRead |= isRead;
        pattern.IsWritten |= isWritten;
        return pattern;
    }

    /// <summary>Returns the pattern with this text, or null.</summary>
    public Pattern? Find(string text) => _byText.GetValueOrDefault(text);

    /// <summary>True if one pattern matches the name and has all of the permissions.</summary>
    public bool Match(ReadOnlySpan<byte> name, bool isRead = false, bool isWritten = false)
    {
        if (name.Length <= _longestExact
            && Find(Escape(Encoding.Latin1.GetString(name)))?.Permits(isRead, isWritten) == true)
        {
            return true;
        }

        foreach (Pattern pattern in _scanned)
        {
            if (pattern.Permits(isRead, isWritten) && Glob.Matches(pattern.Bytes, name)) { return true; }
        }

        return false;
    }

    /// <summary>Removes all patterns.</summary>
    public void Clear()
    {
        _all.Clear();
        _scanned.Clear();
        _byText.Clear();
        _longestExact = -1;
    }

    // True if Escape returns this text for some name.
    private static bool IsExact(string text)
    {
        for (int i = 0; i < text.Length; i++)
        {
            if (!Special.Contains(text[i])) { continue; }
            if (text[i] != '\\' || i + 1 == text.Length || !Special.Contains(text[i + 1])) { return false; }
            i++;
        }

        return true;
    }

    /// <summary>A pattern and, for keys, its permissions.</summary>
    /// <param name="text">Its bytes as characters.</param>
    internal sealed class Pattern(string text)
    {
        /// <summary>Its bytes as characters.</summary>
        public string Text { get; } = text;

        /// <summary>Its bytes.</summary>
        public byte[] Bytes { get; } = Encoding.Latin1.GetBytes(text);

        /// <summary>True if the keys may be read.</summary>
        public bool IsRead { get; set; }

        /// <summary>True if the keys may be written.</summary>
        public bool IsWritten { get; set; }

        /// <summary>True if it has all of the permissions.</summary>
        public bool Permits(bool isRead, bool isWritten) => (IsRead || !isRead) && (IsWritten || !isWritten);
    }
}
