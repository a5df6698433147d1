using System.Buffers;
using System.Text;

namespace Quorate.Doors.Http1;

/// <summary>The encoding of text in XML.</summary>
internal static class XmlText
{
    private static readonly SearchValues<char> Special =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(static code => (char)code), .. "<>&\"\uFFFE\uFFFF"]);

    /// <summary>Replaces markup and control characters by references.</summary>
    public static ReadOnlySpan<char> Escape(ReadOnlySpan<char> text)
    {
        StringBuilder? escaped = null;
        for (int at; (at = text.IndexOfAny(Special)) >= 0; text = text[(at + 1)..])
        {
            (escaped ??= new()).Append(text[..at]).Append(text[at] switch
            {
                '<' => "&lt;",
                '>' => "&gt;",
                '&' => "&amp;",
                '"' => "&quot;",
                var other => $"&#x{(int)other:x};",
            });
        }

        return escaped is null ? text : escaped.Append(text).ToString();
    }
}
