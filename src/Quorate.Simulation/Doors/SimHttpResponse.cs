using System.Globalization;
using System.Text;

namespace Quorate.Simulation;

/// <summary>The HTTP response that a simulated client received. It shares no parser with the doors.</summary>
internal record SimHttpResponse(int Status, string Head, byte[] Body)
{
    /// <summary>The connection ended before the response was complete.</summary>
    public static SimHttpResponse Lost { get; } = new(0, "", []);

    /// <summary>The client could not connect.</summary>
    public static SimHttpResponse NotSent { get; } = new(-1, "", []);

    public bool IsSent => Status != NotSent.Status;

    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>True if the request may have taken effect, or may still do so.</summary>
    public bool IsUnknown => Status is 0 or 500;

    /// <summary>Returns the response that the bytes hold, or null if it is incomplete.</summary>
    public static SimHttpResponse? Parse(ReadOnlySpan<byte> bytes)
    {
        int end = bytes.IndexOf("\r\n\r\n"u8);
        if (end < 0) { return null; }
        var head = new SimHttpResponse(
            int.Parse(bytes[9..12], CultureInfo.InvariantCulture), Encoding.Latin1.GetString(bytes[..(end + 2)]), []);
        int length = int.Parse(head.Header("Content-Length") ?? "0", CultureInfo.InvariantCulture);
        return bytes.Length - end - 4 < length ? null : head with { Body = bytes[(end + 4)..].ToArray() };
    }

    public string? Header(string name)
    {
        int start = Head.IndexOf($"\r\n{name}:", StringComparison.OrdinalIgnoreCase);
        return start < 0 ? null : Head[(start + name.Length + 3)..Head.IndexOf('\r', start + 2)].Trim();
    }
}
