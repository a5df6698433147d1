using System.Net;
using System.Text;
using Quorate.Simulation;

namespace Quorate.S3.Simulation;

/// <summary>The S3 response that a simulated client received. It shares no parser with the door.</summary>
internal sealed record SimResponse : SimHttpResponse
{
    public SimResponse(SimHttpResponse response)
        : base(response)
    {
    }

    /// <summary>True if a fault kept the request from being served, or its result from the client.</summary>
    public bool IsFailure => IsUnknown || Status is -1 or 503 or 507 || Code == "RequestTimeout";

    /// <summary>The code of an S3 error, or null.</summary>
    public string? Code => Status >= 400 ? Value(Text, "Code") : null;

    public string Text => Encoding.Latin1.GetString(Body);

    /// <summary>The content of each XML element with this name.</summary>
    public static IEnumerable<string> Elements(string xml, string name) =>
        xml.Split($"<{name}>").Skip(1).Select(rest => rest[..rest.IndexOf($"</{name}>", StringComparison.Ordinal)]);

    /// <summary>The text of the first XML element with this name, or null.</summary>
    public static string? Value(string xml, string name) => WebUtility.HtmlDecode(Elements(xml, name).FirstOrDefault());

    public override string ToString() => Code is null ? $"{Status}" : $"{Status} {Code}: {Value(Text, "Message")}";
}
