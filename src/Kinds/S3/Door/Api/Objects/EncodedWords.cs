using System.Buffers;
using System.Globalization;
using System.Text;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Presents user metadata as S3 does: in ASCII if that is possible, and otherwise by RFC 2047.</summary>
internal static class EncodedWords
{
    private const string Start = "=?UTF-8?";
    private const string End = "?=";

    private static readonly SearchValues<char> Printable =
        SearchValues.Create([.. Enumerable.Range(' ', '~' - ' ' + 1).Select(static code => (char)code), '\t']);

    /// <summary>Returns the header for a stored value, which the client may have encoded itself.</summary>
    public static string Present(string stored)
    {
        string text = Decode(stored) ?? stored;
        if (!text.AsSpan().ContainsAnyExcept(Printable)) { return text; }
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        return text.Any(static one => char.IsControl(one) || one == '\uFFFD')
            ? $"{Start}B?{Convert.ToBase64String(bytes)}{End}"
            : $"{Start}Q?{string.Concat(bytes.Select(Quote))}{End}";
    }

    /// <summary>Returns what to store for a value that must not be decoded, such as that of a form.</summary>
    public static string Literal(string value) =>
        Decode(value) is null ? value : $"{Start}B?{Convert.ToBase64String(Encoding.UTF8.GetBytes(value))}{End}";

    private static string Quote(byte code) => code switch
    {
        (byte)' ' => "_",
        < (byte)' ' or > (byte)'~' or (byte)'=' or (byte)'?' or (byte)'_' => $"={code:X2}",
        _ => $"{(char)code}",
    };

    // Returns null unless the text is one valid word in UTF-8.
    private static string? Decode(string text)
    {
        if (!text.StartsWith(Start, StringComparison.OrdinalIgnoreCase)
            || text[Start.Length..].Split('?') is not [var form, var content, "="] || !Ascii.IsValid(content))
        {
            return null;
        }

        byte[]? bytes = form switch
        {
            "B" or "b" when System.Buffers.Text.Base64.IsValid(content) => Convert.FromBase64String(content),
            "Q" or "q" => Unquote(content),
            _ => null,
        };
        return bytes is not null && System.Text.Unicode.Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;
    }

    private static byte[]? Unquote(ReadOnlySpan<char> text)
    {
        List<byte> bytes = [];
        for (; !text.IsEmpty; text = text[(text[0] == '=' ? 3 : 1)..])
        {
            byte code = (byte)(text[0] == '_' ? ' ' : text[0]);
            if (text[0] == '=' && (text.Length < 3
                || !byte.TryParse(text[1..3], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out code)))
            {
                return null;
            }

            bytes.Add(code);
        }

        return [.. bytes];
    }
}
