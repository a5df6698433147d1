using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.Doors.AccessKeys;

namespace Quorate.StreamLoad;

/// <summary>S3's PUT or DynamoDB's PutItem, one at a time, signed with the access key of the environment.</summary>
/// <param name="port">The server's port on this machine.</param>
/// <param name="service"><c>s3</c> or <c>dynamodb</c>.</param>
/// <param name="payload">The keys and values.</param>
internal sealed class AwsPeer(int port, string service, Payload payload) : StreamPeer(port)
{
    private const string LengthHeader = "content-length:";

    private readonly string _host = $"127.0.0.1:{port}";
    private readonly string _keyId = Environment.GetEnvironmentVariable("AWS_ACCESS_KEY_ID") ?? "bench";
    private readonly string _secret = Environment.GetEnvironmentVariable("AWS_SECRET_ACCESS_KEY") ?? "bench";
    private readonly ByteWriter _output = new();
    private SigningKey? _key;

    /// <inheritdoc/>
    public override void Prepare(int connections)
    {
        (int status, string body) = service == "s3" ? Request("PUT", "/bench", []) : Call("CreateTable", """
            "BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
            "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}]
            """);
        if (status is not (200 or 409) && !body.Contains("ResourceInUseException", StringComparison.Ordinal))
        {
            throw new InvalidDataException($"status {status}: {body}");
        }
    }

    /// <inheritdoc/>
    public override int Step()
    {
        string key = payload.NextKey();
        ReadOnlySpan<byte> value = payload.NextValue().Span;

        // MinIO keeps each prefix in a directory, so the objects are spread over 256 of them.
        (int status, string body) = service == "s3"
            ? Request("PUT", $"/bench/{key[^2..]}/{key}", value)
            : Call("PutItem", $$$"""
                "Item":{"id":{"S":"{{{key}}}"},"v":{"S":"{{{Encoding.ASCII.GetString(value)}}}"}}
                """);
        return status == 200 ? 1 : throw new InvalidDataException($"status {status}: {body}");
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _key?.Dispose();
        base.Dispose();
    }

    private (int Status, string Body) Call(string operation, string fields) => Request(
        "POST", "/", Encoding.ASCII.GetBytes($$"""{"TableName":"bench",{{fields}}}"""), operation);

    private (int Status, string Body) Request(
        string method, string path, ReadOnlySpan<byte> body, string? operation = null)
    {
        _output.Clear();
        _output.Raw(Encoding.ASCII.GetBytes(Head(method, path, body, operation)));
        _output.Raw(body);
        Send(_output.Written);
        int status = int.Parse(ReceiveLine().AsSpan("HTTP/1.1 ".Length, 3), CultureInfo.InvariantCulture);
        int? length = null;
        for (string line = ReceiveLine(); line.Length > 0; line = ReceiveLine())
        {
            if (!line.StartsWith(LengthHeader, StringComparison.OrdinalIgnoreCase)) { continue; }
            length = int.Parse(line.AsSpan(LengthHeader.Length), CultureInfo.InvariantCulture);
        }

        return length is { } count
            ? (status, Encoding.UTF8.GetString(Receive(count)))
            : throw new InvalidDataException($"a response with status {status} has no Content-Length");
    }

    private string Head(string method, string path, ReadOnlySpan<byte> body, string? operation)
    {
        string time = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        string scope = $"{time[..8]}/us-east-1/{service}/aws4_request";
        if (_key?.IsFor(_secret, scope) != true)
        {
            _key?.Dispose();
            _key = new SigningKey(_secret, scope);
        }

        string hash = operation is null ? "UNSIGNED-PAYLOAD" : _key.Hash(Encoding.ASCII.GetString(body));
        (string names, string headers) = operation is null
            ? ("host;x-amz-content-sha256;x-amz-date",
                $"host:{_host}\nx-amz-content-sha256:{hash}\nx-amz-date:{time}\n")
            : ("content-type;host;x-amz-date;x-amz-target",
                $"content-type:application/x-amz-json-1.0\nhost:{_host}\nx-amz-date:{time}\n"
                + $"x-amz-target:DynamoDB_20120810.{operation}\n");
        string request = _key.Hash($"{method}\n{path}\n\n{headers}\n{names}\n{hash}");
        string signature = _key.Sign($"AWS4-HMAC-SHA256\n{time}\n{scope}\n{request}");
        return $"{method} {path} HTTP/1.1\r\n{headers.ReplaceLineEndings("\r\n")}{LengthHeader} {body.Length}\r\n"
            + $"authorization: AWS4-HMAC-SHA256 Credential={_keyId}/{scope}, "
            + $"SignedHeaders={names}, Signature={signature}\r\n\r\n";
    }
}
