using System.Globalization;
using System.Text;

namespace Quorate.Conformance.Tests.Redis.Differential;

/// <summary>A reply in RESP2 or RESP3, with every detail that the wire carries.</summary>
/// <param name="Kind">The first byte.</param>
/// <param name="Text">The value, with one character for each byte. It is null for collections and for nil.</param>
/// <param name="Items">The elements of a collection. Keys and values of a map alternate.</param>
internal sealed record Reply(char Kind, string? Text, Reply[]? Items = null)
{
    public static Reply Read(Stream from)
    {
        var line = new StringBuilder();
        for (int b = from.ReadByte(); b != '\n'; b = from.ReadByte())
        {
            line.Append(b >= 0 ? (char)b : throw new IOException("the server closed the connection"));
        }

        (char kind, string rest) = (line[0], line.ToString(1, line.Length - 2));
        if (kind is not ('$' or '=' or '*' or '%' or '~' or '>')) { return new Reply(kind, rest); }
        int length = int.Parse(rest, CultureInfo.InvariantCulture);
        if (length < 0) { return new Reply(kind, null); }
        if (kind is not ('$' or '='))
        {
            int count = kind == '%' ? 2 * length : length;
            return new Reply(kind, null, [.. Enumerable.Range(0, count).Select(_ => Read(from))]);
        }

        byte[] bytes = new byte[length + 2];
        from.ReadExactly(bytes);
        return new Reply(kind, Encoding.Latin1.GetString(bytes, 0, length));
    }

    /// <summary>Quotes a text so that redis-cli reads it back.</summary>
    public static string Quote(string text) => text.Length > 0 && text.All(IsPlain) ? text
        : $"\"{string.Concat(text.Select(static c => IsPlain(c) || c is ' ' or '\'' ? $"{c}" : $"\\x{(int)c:x2}"))}\"";

    public override string ToString() => Items is not null ? $"{Kind}[{string.Join(", ", Items.AsEnumerable())}]"
        : Text is null ? $"{Kind}-1" : Kind + Quote(Text);

    private static bool IsPlain(char c) => c is > ' ' and <= '~' and not ('"' or '\'' or '\\');
}
