using System.Globalization;
using System.Net;
using System.Text;

namespace Quorate.S3.Simulation;

/// <summary>The HTTP response that a simulated client received. It shares no parser with the door.</summary>
internal sealed record SimResponse(int Status, string Head, byte[] Body)
{
    /// <summary>The connection ended before the response was complete.</summary>
    public static SimResponse Lost { get; } = new(0, "", []);

    /// <summary>The client could not connect.</summary>
    public static SimResponse NotSent { get; } = new(-1, "", []);

    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>True if the request may have taken effect, or may still do so.</summary>
    public bool IsUnknown => Status is 0 or 500;

    /// <summary>True if a fault kept the request from being served, or its result from the client.</summary>
    public bool IsFailure => IsUnknown || Status is -1 or 503 or 507 || Code == "RequestTimeout";

    /// <summary>The code of an S3 error, or null.</summary>
    public string? Code => Status >= 400 ? Value(Text, "Code") : null;

    public string Text => Encoding.Latin1.GetString(Body);

    /// <summary>Returns the response that the bytes hold, or null if it is incomplete.</summary>
    public static SimResponse? Parse(ReadOnlySpan<byte> bytes)
    {
        int end = bytes.IndexOf("\r\n\r\n"u8);
        if (end < 0) { return null; }
        var head = new SimResponse(
            int.Parse(bytes[9..12], CultureInfo.InvariantCulture), Encoding.Latin1.GetString(bytes[..(end + 2)]), []);
        int length = int.Parse(head.Header("Content-Length") ?? "0", CultureInfo.InvariantCulture);
        return bytes.Length - end - 4 < length ? null : head with { Body = bytes[(end + 4)..].ToArray() };
    }

    /// <summary>The content of each XML element with this name.</summary>
    public static IEnumerable<string> Elements(string xml, string name) =>
        xml.Split($"<{name}>").Skip(1).Select(rest => rest[..rest.IndexOf($"</{name}>", StringComparison.Ordinal)]);

    /// <summary>The text of the first XML element with this name, or null.</summary>
    public static string? Value(string xml, string name) => WebUtility.HtmlDecode(Elements(xml, name).FirstOrDefault());

    public string? Header(string name)
    {
        int start = Head.IndexOf($"\r\n{name}:", StringComparison.OrdinalIgnoreCase);
        return start < 0 ? null : Head[(start + name.Length + 3)..Head.IndexOf('\r', start + 2)].Trim();
    }

    public override string ToString() => Code is null ? $"{Status}" : $"{Status} {Code}: {Value(Text, "Message")}";
}
