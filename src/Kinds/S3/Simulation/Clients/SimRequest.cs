using System.Collections.Immutable;
using System.Text;

namespace Quorate.S3.Simulation;

/// <summary>The HTTP request of a simulated client. It is unsigned, since authentication is off.</summary>
/// <param name="Method">The method.</param>
/// <param name="Target">The encoded path and query.</param>
/// <param name="Headers">Header lines beside those that every request has.</param>
internal sealed record SimRequest(string Method, string Target, params ImmutableArray<string> Headers)
{
    public byte[] Body { get; init; } = [];

    public SimRequest WithXml(string xml) => this with { Body = Encoding.ASCII.GetBytes(xml) };

    public byte[] ToBytes()
    {
        string headers = string.Concat(Headers.Select(static line => line + "\r\n"));
        string head = $"{Method} {Target} HTTP/1.1\r\nHost: s3\r\n{headers}Content-Length: {Body.Length}\r\n\r\n";
        return [.. Encoding.ASCII.GetBytes(head), .. Body];
    }

    public override string ToString() => $"{Method} {Target} {string.Join(", ", Headers)}";
}
