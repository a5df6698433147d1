using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Writes numbered S3 objects or DynamoDB items through one port.</summary>
internal sealed class HttpWriter : IPortWriter
{
    private const int PauseMilliseconds = 100;

    // A larger object is stored in chunks, outside the log.
    private const int ObjectBytes = 40_000;

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly ConcurrentQueue<string> _acknowledged = new();
    private readonly int _port;
    private readonly bool _isS3;

    private HttpWriter(string keyspace, int port, bool isS3)
    {
        (Keyspace, _port, _isS3) = (keyspace, port, isS3);
    }

    public string Keyspace { get; }

    public int Acknowledged => _acknowledged.Count;

    public static HttpWriter OfObjects(string keyspace, int port) => new(keyspace, port, isS3: true);

    public static HttpWriter OfItems(string keyspace, int port) => new(keyspace, port, isS3: false);

    public async Task RunAsync(CancellationToken stop)
    {
        for (int number = 0; !stop.IsCancellationRequested; number++)
        {
            await TryWriteAsync($"{_port}-{number}-end");
            await RealTime.PassAsync(PauseMilliseconds, CancellationToken.None);
        }
    }

    /// <summary>Waits until one write is acknowledged, and reads it back.</summary>
    public async Task WriteOnceAsync()
    {
        await Eventually.HoldsAsync(async () => Assert.Equal(HttpStatusCode.OK, await TryWriteAsync("once")));
        DemandWrites(_port);
    }

    public void DemandWrites(int memberPort)
    {
        foreach (string key in _acknowledged)
        {
            // A member may be unavailable during an election. Any other answer is final.
            string answer = "";
            Eventually.True(
                () =>
                {
                    using HttpRequestMessage request = _isS3
                        ? new(HttpMethod.Get, $"http://127.0.0.1:{memberPort}/written/{key}")
                        : Call(memberPort, "GetItem", $"'ConsistentRead': true, 'Key': {ItemOf(key)}");
                    using HttpResponseMessage response = Http.Send(request);
                    using var reader = new StreamReader(response.Content.ReadAsStream());
                    answer = reader.ReadToEnd();
                    return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.NotFound;
                },
                detail: () => answer);
            Assert.Contains(_isS3 ? key.PadRight(ObjectBytes) : key, answer, StringComparison.Ordinal);
        }
    }

    private static string ItemOf(string key) => "{'k': {'S': '" + key + "'}}";

    private static HttpRequestMessage Call(int port, string operation, string fields)
    {
        var content = new StringContent(("{'TableName': 'written', " + fields + "}").Replace('\'', '"'));
        content.Headers.ContentType = new("application/x-amz-json-1.0");
        var request = new HttpRequestMessage(HttpMethod.Post, $"http://127.0.0.1:{port}/") { Content = content };
        request.Headers.Add("X-Amz-Target", $"DynamoDB_20120810.{operation}");
        return request;
    }

    // Null if the member is down. HttpClient does not wrap the error if it goes down just after the connect.
    private static async Task<HttpStatusCode?> SendAsync(HttpRequestMessage request)
    {
        try
        {
            using HttpResponseMessage response = await Http.SendAsync(request);
            return response.StatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return null;
        }
        finally
        {
            request.Dispose();
        }
    }

    private async Task<HttpStatusCode?> TryWriteAsync(string key)
    {
        string bucket = $"http://127.0.0.1:{_port}/written";
        if (_acknowledged.IsEmpty)
        {
            // This fails if another writer was first.
            await SendAsync(_isS3 ? new(HttpMethod.Put, bucket) : Call(_port, "CreateTable", """
                'BillingMode': 'PAY_PER_REQUEST', 'KeySchema': [{'AttributeName': 'k', 'KeyType': 'HASH'}],
                'AttributeDefinitions': [{'AttributeName': 'k', 'AttributeType': 'S'}]
                """));
        }

        HttpStatusCode? status = await SendAsync(_isS3
            ? new(HttpMethod.Put, $"{bucket}/{key}") { Content = new StringContent(key.PadRight(ObjectBytes)) }
            : Call(_port, "PutItem", $"'Item': {ItemOf(key)}"));
        if (status == HttpStatusCode.OK) { _acknowledged.Enqueue(key); }
        return status;
    }
}
