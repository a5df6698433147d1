using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Quorate.Doors.Http1;

/// <summary>The encoding of text in URLs (RFC 3986, section 2).</summary>
internal static class PercentEncoding
{
    /// <summary>Encodes all characters but <c>A-Za-z0-9-._~</c>, and optionally the slash.</summary>
    public static string Encode(string text, bool keepsSlash = false)
    {
        string encoded = Uri.EscapeDataString(text);
        return keepsSlash ? encoded.Replace("%2F", "/", StringComparison.Ordinal) : encoded;
    }

    /// <summary>Decodes a text once. A plus sign stays as it is.</summary>
    /// <exception cref="HttpException">An escape is malformed, or the result is not UTF-8.</exception>
    public static string Decode(string text)
    {
        if (!text.Contains('%')) { return text; }
        Span<byte> bytes = Encoding.UTF8.GetBytes(text);
        Span<byte> escaped = stackalloc byte[1];
        int length = 0;
        for (int i = 0; i < bytes.Length; i++)
        {
            byte next = bytes[i];
            if (next == '%')
            {
                bool isValid = i + 2 < bytes.Length
                    && Convert.FromHexString(bytes.Slice(i + 1, 2), escaped, out _, out _) == OperationStatus.Done;
                next = isValid ? escaped[0] : throw Invalid();
                i += 2;
            }

            bytes[length++] = next;
        }

        return Utf8.IsValid(bytes[..length]) ? Encoding.UTF8.GetString(bytes[..length]) : throw Invalid();
    }

    private static HttpException Invalid() => new(HttpFault.BadUrl, "The URL is not valid percent-encoded UTF-8.");
}
