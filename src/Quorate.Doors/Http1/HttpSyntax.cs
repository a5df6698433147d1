using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Quorate.Doors.Http1;

/// <summary>The lexical rules of HTTP (RFC 9110, section 5, and RFC 9112).</summary>
internal static class HttpSyntax
{
    private const int MaxNameBytes = 2560;

    private static readonly SearchValues<char> TokenCharacters =
        SearchValues.Create("!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");

    /// <summary>The bytes that a header's value must not contain: all control characters but the tab.</summary>
    public static SearchValues<byte> Controls { get; } = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Where(static code => code != '\t').Select(static code => (byte)code), 0x7F]);

    /// <summary>True for a valid method or header name.</summary>
    public static bool IsToken(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExcept(TokenCharacters);

    /// <summary>True if a comma-separated list has an item, in any case.</summary>
    public static bool Lists(ReadOnlySpan<char> list, string item)
    {
        foreach (Range range in list.Split(','))
        {
            if (list[range].Trim().Equals(item, StringComparison.OrdinalIgnoreCase)) { return true; }
        }

        return false;
    }

    /// <summary>Parses a number that consists of digits only.</summary>
    public static long? Number(ReadOnlySpan<char> text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    /// <summary>Returns a line without its CRLF. Proxies disagree about other line ends, so they are refused.</summary>
    public static ReadOnlySpan<byte> Content(ReadOnlySpan<byte> line)
    {
        if (line is not [.., (byte)'\n']) { throw HttpException.Incomplete(); }
        return line is [.. var content, (byte)'\r', _] && !content.ContainsAny(Controls)
            ? content
            : throw HttpException.Malformed("A line has a control character, or does not end with CRLF.");
    }

    /// <summary>Splits the content of a header line. The name is returned in lower case.</summary>
    public static (string Name, string Value) Field(ReadOnlySpan<byte> content)
    {
        int colon = content.IndexOf((byte)':');
        Span<char> name = stackalloc char[colon is > 0 and <= MaxNameBytes ? colon : 0];
        if (Ascii.ToLower(content[..name.Length], name, out _) != OperationStatus.Done || !IsToken(name))
        {
            throw HttpException.Malformed("A header has no valid name.");
        }

        return (new string(name), Text(content[(colon + 1)..].Trim(" \t"u8)));
    }

    /// <summary>Decodes a value. Most clients send UTF-8, and Python's standard library sends Latin-1.</summary>
    public static string Text(ReadOnlySpan<byte> value) =>
        Utf8.IsValid(value) ? Encoding.UTF8.GetString(value) : Encoding.Latin1.GetString(value);
}
