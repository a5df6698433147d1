using System.Text.Json.Nodes;
using Xunit;

namespace Quorate.Browser.Tests;

/// <summary>A server of one member, with a console that allows changes, and S3, DynamoDB and AMQP keyspaces.</summary>
public sealed class OneMember : IDisposable
{
    private readonly int[] _ports = ServerProcess.FreePorts(4);
    private readonly HttpClient _http = new();
    private readonly ClusterProcesses _cluster;

    public OneMember()
    {
        _cluster = new(
            1, "start", Directory.CreateTempSubdirectory("quorate-browser-").FullName,
            "--bcrypt-cost", "4", "--admin-actions", "--listen-admin-urls", Origin,
            "--s3-listen", $"127.0.0.1:{_ports[1]}", "--dynamodb-listen", $"127.0.0.1:{_ports[2]}",
            "--amqp-listen", $"127.0.0.1:{_ports[3]}");
        _cluster.StartAll();
    }

    /// <summary>The console's origin.</summary>
    public string Origin => $"http://127.0.0.1:{_ports[0]}";

    /// <summary>The S3 endpoint.</summary>
    public string S3Url => $"http://127.0.0.1:{_ports[1]}";

    /// <summary>The login link.</summary>
    public string Link =>
        $"{Origin}/login?t={File.ReadAllText(Path.Combine(_cluster.DataDirectoryOf(0), "admin-token")).Trim()}";

    public void Dispose()
    {
        _http.Dispose();
        _cluster.Dispose();
    }

    /// <summary>Runs a command of the command line, and returns its output.</summary>
    public string Run(string line) => Tool.Quorate([.. line.Split(' '), "--endpoints", _cluster.Endpoints]).Succeeded();

    /// <summary>Sends an S3 PUT with headers of the form NAME:VALUE.</summary>
    public async Task PutAsync(string path, byte[] body, params string[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, $"{S3Url}/{path}");
        request.Content = new ByteArrayContent(body);
        foreach (string[] header in headers.Select(static header => header.Split(':', 2)))
        {
            request.Content.Headers.TryAddWithoutValidation(header[0], header[1]);
        }

        await SendAsync(request);
    }

    /// <summary>Calls a DynamoDB operation on a table.</summary>
    public async Task<JsonNode> CallAsync(string operation, string table, string fields)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{_ports[2]}/");
        request.Content = new StringContent($$"""{"TableName":"{{table}}",{{fields}}}""");
        request.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        return JsonNode.Parse(await SendAsync(request))!;
    }

    private async Task<string> SendAsync(HttpRequestMessage request)
    {
        using HttpResponseMessage response = await _http.SendAsync(request);
        string body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return body;
    }
}
