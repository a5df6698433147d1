using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>Writes marked keys and values to every kind of keyspace, reads them, and looks for them in files.</summary>
internal sealed class MarkedLoad(ServerProcess server, KindPorts ports)
{
    private const string Secret = "secret-of-an-access-key";

    // The log has "s3-large-key" as it was sent. The index of S3 adds 1 to each byte.
    private const string StoredObjectKey = "t4.mbshf.lfz";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    // An object of this size is stored in chunk files.
    private static readonly string LargeObject = string.Concat(Enumerable.Repeat("s3-chunk ", 40_000));

    /// <summary>Every mark, in ordinal order.</summary>
    public static string[] Marks { get; } =
    [
        "dynamodb-key", "dynamodb-value", "etcd-key", "etcd-value", "kafka-value", "queue-value", "redis-key",
        "redis-value", "s3-chunk", "s3-large-key", "s3-small-value", Secret, StoredObjectKey,
    ];

    /// <summary>Ports for the keyspaces that it uses.</summary>
    public static KindPorts NewPorts() => new(("s3", "s3"), ("dynamodb", "dynamodb"), ("amqp", "amqp"));

    /// <summary>The marks that occur in some file below a directory.</summary>
    public static string[] FindIn(string directory)
    {
        byte[][] files =
        [
            .. Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories)
                .Where(static path => Path.GetFileName(path) != "RESERVE") // It has only zeros, and is large.
                .Select(File.ReadAllBytes),
        ];
        return [.. Marks.Where(mark => files.Any(file => file.AsSpan().IndexOf(Encoding.ASCII.GetBytes(mark)) >= 0))];
    }

    public async Task WriteAsync()
    {
        using var etcd = new KeyValues(server);
        await etcd.PutAsync("etcd-key", "etcd-value");
        await Eventually.HoldsAsync(() => Assert.Equal("OK", Redis("SET redis-key redis-value")));
        await ObjectAsync(HttpMethod.Put, "");
        await ObjectAsync(HttpMethod.Put, "/small", "s3-small-value");
        await ObjectAsync(HttpMethod.Put, "/s3-large-key", LargeObject);
        await TableAsync("CreateTable", """
            'BillingMode': 'PAY_PER_REQUEST', 'KeySchema': [{'AttributeName': 'k', 'KeyType': 'HASH'}],
            'AttributeDefinitions': [{'AttributeName': 'k', 'AttributeType': 'S'}]
            """);
        await TableAsync("PutItem", "'Item': {'k': {'S': 'dynamodb-key'}, 'v': {'S': 'dynamodb-value'}}");
        await QueueAsync("CreateQueue", "'QueueName': 'marked'");
        await QueueAsync("SendMessage", $"'QueueUrl': '{await QueueUrlAsync()}', 'MessageBody': 'queue-value'");
        Run($"stream produce marked --endpoints {ports.Address("kafka")}", "kafka-value\n");
        string keyspace = $"--keyspace s3 --endpoints {server.Endpoint}";
        Run($"user add app:password {keyspace}");
        Run($"s3 key create app --id marked --timeout 60 {keyspace}", Secret);
    }

    public async Task ReadAsync()
    {
        using var etcd = new KeyValues(server);
        await Eventually.HoldsAsync(async () => Assert.Equal("etcd-value", await etcd.GetAsync("etcd-key")));
        await Eventually.HoldsAsync(() => Shows("redis-value", Redis("GET redis-key")));
        Assert.Equal("s3-small-value", await ObjectAsync(HttpMethod.Get, "/small"));
        Assert.Equal(LargeObject, await ObjectAsync(HttpMethod.Get, "/s3-large-key"));
        string item = await TableAsync("GetItem", "'ConsistentRead': true, 'Key': {'k': {'S': 'dynamodb-key'}}");
        Shows("dynamodb-value", item);
        string receive = $"'QueueUrl': '{await QueueUrlAsync()}', 'VisibilityTimeout': 0, 'WaitTimeSeconds': 20";
        Shows("queue-value", await QueueAsync("ReceiveMessage", receive));
        string topic = $"marked --endpoints {ports.Address("kafka")}";
        Shows("kafka-value", Run($"stream consume {topic} --from-beginning --count 1"));
    }

    private static void Shows(string mark, string answer) => Assert.Contains(mark, answer, StringComparison.Ordinal);

    private static string Run(string command, string? input = null) =>
        Tool.Run(ServerProcess.Binary, command.Split(' '), input).Succeeded();

    // A keyspace is unavailable until it has a leader.
    private static async Task<string> SendAsync(Func<HttpRequestMessage> create)
    {
        (HttpStatusCode status, string answer) = (default, "");
        await Eventually.TrueAsync(
            async () =>
            {
                using HttpRequestMessage request = create();
                using HttpResponseMessage response = await Http.SendAsync(request);
                (status, answer) = (response.StatusCode, await response.Content.ReadAsStringAsync());
                return status < HttpStatusCode.InternalServerError;
            },
            "an answer");
        Assert.True(status == HttpStatusCode.OK, answer);
        return answer;
    }

    private string Redis(string command)
    {
        using var redis = new RedisClient(ports["redis"]);
        return redis.Do(command);
    }

    private Task<string> ObjectAsync(HttpMethod method, string path, string? body = null) => SendAsync(
        () => new(method, $"http://{ports.Address("s3")}/marked{path}")
        {
            Content = body is null ? null : new StringContent(body),
        });

    private Task<string> TableAsync(string operation, string fields) =>
        CallAsync("dynamodb", $"DynamoDB_20120810.{operation}", $"'TableName': 'marked', {fields}");

    private Task<string> QueueAsync(string operation, string fields) =>
        CallAsync("amqp", $"AmazonSQS.{operation}", fields);

    private async Task<string> QueueUrlAsync() =>
        (string)JsonNode.Parse(await QueueAsync("GetQueueUrl", "'QueueName': 'marked'"))!["QueueUrl"]!;

    private Task<string> CallAsync(string keyspace, string target, string fields) => SendAsync(() =>
    {
        var content = new StringContent(("{" + fields + "}").Replace('\'', '"'));
        content.Headers.ContentType = new("application/x-amz-json-1.0");
        var request = new HttpRequestMessage(HttpMethod.Post, $"http://{ports.Address(keyspace)}/");
        request.Headers.Add("X-Amz-Target", target);
        request.Content = content;
        return request;
    });
}
