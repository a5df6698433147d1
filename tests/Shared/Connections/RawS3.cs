using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using Quorate.Client.Calls;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>A response of the S3 door. The names of its headers are in lower case.</summary>
internal sealed record RawS3Response(int Status, Dictionary<string, string> Headers, byte[] Body)
{
    public string Text => Encoding.UTF8.GetString(Body);

    /// <summary>Returns the texts of all XML elements with a name.</summary>
    public string[] All(string name) =>
        [.. XDocument.Parse(Text).Descendants().Where(one => one.Name.LocalName == name).Select(one => one.Value)];
}

/// <summary>
/// A small S3 client that sends each request once, and shares no code with the door. It signs with version 4 if the
/// connection has a <see cref="KindConnection.User"/>, which is then an access key and its secret.
/// </summary>
internal static class RawS3
{
    /// <summary>Sends a request such as <c>GET /bucket?uploads</c>, whose target is percent-encoded already.</summary>
    public static async Task<RawS3Response> CallAsync(
        this KindConnection connection, string line, byte[]? body = null, params (string, string)[] headers)
    {
        await connection.SendAsync(Request(line, body, connection.User, headers));
        return await connection.ReceiveAsync(isHead: line.StartsWith("HEAD ", StringComparison.Ordinal));
    }

    /// <summary>Reads the next response.</summary>
    public static async Task<RawS3Response> ReceiveAsync(this KindConnection connection, bool isHead = false)
    {
        int status = int.Parse((await connection.ReadLineAsync()).Split(' ')[1], CultureInfo.InvariantCulture);
        Dictionary<string, string> fields = [];
        while ((await connection.ReadLineAsync()).Split(':', 2) is [var name, var value])
        {
            fields[name.ToLowerInvariant()] = value.Trim();
        }

        int length = isHead
            ? 0
            : int.Parse(fields.GetValueOrDefault("content-length", "0"), CultureInfo.InvariantCulture);
        var response = new RawS3Response(status, fields, await connection.ReadAsync(length));
        if (fields.GetValueOrDefault("connection") == "close") { connection.Close(); }
        return response;
    }

    /// <summary>Repeats a request while the server is unavailable, and asserts that it then succeeds.</summary>
    public static async Task<RawS3Response> SucceedAsync(
        this KindConnection connection, string line, byte[]? body = null, params (string, string)[] headers)
    {
        RawS3Response response = await connection.InsistAsync(line, body, headers);
        if (response.Status >= 300) { Assert.Fail($"{line}: {response.Status} {response.Text}"); }
        return response;
    }

    /// <summary>Repeats a request while the server is unavailable.</summary>
    public static async Task<RawS3Response> InsistAsync(
        this KindConnection connection, string line, byte[]? body = null, params (string, string)[] headers)
    {
        var closed = new RawS3Response(500, [], []);
        RawS3Response last = closed;
        await Eventually.TrueAsync(
            async () => (last = await connection.TryAsync(open => open.CallAsync(line, body, headers), closed))
                .Status is not (500 or 503),
            line,
            () => last.Text);
        return last;
    }

    /// <summary>Returns the bytes of a request. The names of the headers must be in lower case.</summary>
    public static byte[] Request(
        string line, byte[]? body = null, UserLogin? key = null, params (string Name, string Value)[] headers)
    {
        body ??= [];
        var fields = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["host"] = "127.0.0.1" };
        foreach ((string name, string value) in headers) { fields[name] = value; }
        if (key is not null) { Sign(line, fields, body, key); }
        string head = string.Concat(fields.Select(static field => $"{field.Key}: {field.Value}\r\n"));
        return [.. Encoding.UTF8.GetBytes($"{line} HTTP/1.1\r\n{head}content-length: {body.Length}\r\n\r\n"), .. body];
    }

    private static void Sign(string line, SortedDictionary<string, string> fields, byte[] body, UserLogin key)
    {
        string service = body.AsSpan().StartsWith("Action="u8) ? "sns"
            : !fields.TryGetValue("x-amz-target", out string? target) ? "s3"
            : target.StartsWith("AmazonSQS.", StringComparison.Ordinal) ? "sqs"
            : "dynamodb";
        string time = fields.GetValueOrDefault("x-amz-date")
            ?? DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        (fields["x-amz-date"], fields["x-amz-content-sha256"]) = (time, Hash(body));
        string[] parts = line.Split(' ', '?', '&');
        IEnumerable<string> query = parts[2..].Select(static one => one.Split('='))
            .OrderBy(static pair => pair[0], StringComparer.Ordinal)
            .Select(static pair => $"{pair[0]}={pair.ElementAtOrDefault(1)}");
        (string names, string scope) = (string.Join(';', fields.Keys), $"{time[..8]}/us-east-1/{service}/aws4_request");
        string canonical = string.Join(
            '\n', parts[0], parts[1], string.Join('&', query),
            string.Concat(fields.Select(static field => $"{field.Key}:{field.Value}\n")), names, Hash(body));
        byte[] signature = scope.Split('/')
            .Append($"AWS4-HMAC-SHA256\n{time}\n{scope}\n{Hash(Encoding.UTF8.GetBytes(canonical))}")
            .Select(Encoding.UTF8.GetBytes)
            .Aggregate(Encoding.UTF8.GetBytes("AWS4" + key.Password), HMACSHA256.HashData);
        fields["authorization"] = $"AWS4-HMAC-SHA256 Credential={key.Name}/{scope}, SignedHeaders={names}, "
            + $"Signature={Convert.ToHexStringLower(signature)}";
    }

    private static string Hash(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));
}
