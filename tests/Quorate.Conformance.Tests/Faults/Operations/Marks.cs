using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Amazon.SQS;
using Amazon.SQS.Model;
using Quorate.Aws;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Xunit;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>
/// Numbered writes that need every keyspace. A mark is one transaction with many keys in each kind of keyspace, and
/// then an S3 object. No client of the round reads or writes these keys.
/// </summary>
internal sealed class Marks(FaultCluster cluster)
{
    /// <summary>The name of the etcd keyspace, the table, the topic, the queue and the bucket.</summary>
    public const string Name = "marks";

    private const int Keys = 48; // They reach a shard with an eighth of the slots in all but 0.2 % of the marks.
    private const int Partitions = 12;
    private const int ObjectBytes = 40_000; // An object of this size is stored in chunks, outside the log.

    private static readonly string Seed = $$"""
        s3: {buckets: [{{Name}}]}
        dynamodb: {tables: [{name: {{Name}}, partitionKey: k}]}
        sqs: {queues: [{{Name}}]}
        kafka: {topics: [{name: {{Name}}, partitions: {{Partitions}}}]}
        keyspaces: [{name: {{Name}}}]
        """;

    private int _last;

    /// <summary>The keyspaces whose marks <see cref="ReadAsync"/> finds.</summary>
    public static string[] KeyValueKeyspaces { get; } = [Name, "redis", "dynamodb"];

    /// <summary>The most recent reason why a mark was not acknowledged.</summary>
    public string LastFailure { get; private set; } = "";

    public async Task PrepareAsync()
    {
        string file = Path.Combine(cluster.Directory, "marks.yaml");
        await File.WriteAllTextAsync(file, Seed);
        await cluster.Commands.DemandAsync(["apply", file]);
    }

    /// <summary>
    /// Writes a new mark through one member. Returns its number, and whether all of it was acknowledged.
    /// </summary>
    public async Task<(int Number, bool IsAcknowledged)> WriteAsync(int node)
    {
        int number = Interlocked.Increment(ref _last);
        string text = $"{number}";
        object[] parts =
        [
            Part(Name, KeysOf(number, Name).Select(key => new object[] { "put", key, text })),
            Part("redis", KeysOf(number, "redis").Select(key => new object[] { "SET", key, text })),
            Part("dynamodb", KeysOf(number, "dynamodb").Select(key => new object[] { "put", Item("Item", key) })),
            Part("kafka", Enumerable.Range(0, Partitions)
                .Select(partition => new object[] { "produce", Name, text, text, new { partition } })),
            Part("amqp", [["publish", "", Name, text]]),
        ];
        try
        {
            if (await TransactAsync(node, parts) is null) { return (number, false); }
            using AmazonS3Client s3 = new(Credentials, Configure(new AmazonS3Config(), node, ServedProtocol.S3));
            await s3.PutObjectAsync(new() { BucketName = Name, Key = text, ContentBody = text.PadRight(ObjectBytes) });

            // This delete goes through the log, but creates no revision that the clients' histories would lack.
            foreach (string keyspace in (string[])["default", cluster.KeyspaceOf(ServedProtocol.Etcd)])
            {
                using RpcClient etcd = cluster.Connect([AdminOf(node)], keyspace: keyspace);
                var nothing = new DeleteRangeRequest { Key = KeyValues.One(Name).Key };
                await etcd.CallAsync(Rpcs.DeleteRange, nothing, cluster.Http.Timeout);
            }

            return (number, true);
        }
        catch (Exception e) when (e is AmazonServiceException or AmazonClientException or HttpRequestException
            or IOException or OperationCanceledException or TimeoutException or RpcFailure)
        {
            LastFailure = $"n{node}: {e.Message}";
            return (number, false);
        }
    }

    /// <summary>Demands that one of these members acknowledges a mark.</summary>
    public async Task DemandAsync(int[] nodes, string when)
    {
        using var patience = new CancellationTokenSource(Liveness.Bound);
        for (int i = 0; !(await WriteAsync(nodes[i % nodes.Length])).IsAcknowledged; i++)
        {
            if (patience.IsCancellationRequested)
            {
                throw new LivenessException($"The cluster does not serve {when}. The last error is {LastFailure}");
            }

            await RealTime.PassAsync(200);
        }
    }

    /// <summary>The share of a mark's keys that a keyspace has, or null if the member does not answer.</summary>
    /// <param name="node">The member to ask.</param>
    /// <param name="number">The mark.</param>
    /// <param name="source">One of <see cref="KeyValueKeyspaces"/>.</param>
    /// <param name="keyspace">That keyspace, or a restored copy of it.</param>
    public async Task<double?> ReadAsync(int node, int number, string source, string keyspace)
    {
        IEnumerable<object[]> reads = KeysOf(number, source).Select(key => source switch
        {
            "redis" => ["GET", key],
            "dynamodb" => ["get", Item("Key", key)],
            _ => new object[] { "get", key },
        });
        JsonNode? answer = await TransactAsync(node, [Part(keyspace, reads)]);
        return answer?["parts"]![0]!["results"]!.AsArray().Average(static result => result is null ? 0 : 1);
    }

    /// <summary>The share of each mark's records that the topic has. It needs a cluster without faults.</summary>
    public async Task<Func<int, double>> ReadTopicAsync()
    {
        string[] user = cluster.Login is { } login ? ["--user", $"{login.User}:{login.Password}"] : [];
        Tool.Result result = await cluster.Commands.RunAsync(
            ["stream", "consume", Name, "--from-beginning", "--until-end", "--timeout", "60", .. user]);
        string[] values = result.Succeeded().Split('\n');
        return number => values.Count(value => value == $"{number}") / (double)Partitions;
    }

    /// <summary>The number of each mark's messages that the queue has. It hides them, and needs the same.</summary>
    public async Task<Func<int, double>> ReadQueueAsync()
    {
        using AmazonSQSClient sqs = new(Credentials, Configure(new AmazonSQSConfig(), 0, ServedProtocol.Sqs));
        var request = new ReceiveMessageRequest((await sqs.GetQueueUrlAsync(Name)).QueueUrl)
        {
            MaxNumberOfMessages = 10,
            VisibilityTimeout = 3600,
        };
        List<Message> all = [];
        while ((await sqs.ReceiveMessageAsync(request)).Messages is [_, ..] messages) { all.AddRange(messages); }
        return number => all.Count(message => message.Body == $"{number}");
    }

    /// <summary>Demands that the bucket has a mark's object. It needs a cluster without faults.</summary>
    public async Task DemandObjectAsync(int number)
    {
        using AmazonS3Client s3 = new(Credentials, Configure(new AmazonS3Config(), 0, ServedProtocol.S3));
        using GetObjectResponse response = await s3.GetObjectAsync(Name, $"{number}");
        using var reader = new StreamReader(response.ResponseStream);
        Assert.Equal($"{number}".PadRight(ObjectBytes), await reader.ReadToEndAsync());
    }

    private BasicAWSCredentials Credentials =>
        new(cluster.Login?.AccessKeyId ?? "any", cluster.Login?.SecretAccessKey ?? "any");

    private static IEnumerable<string> KeysOf(int number, string keyspace) =>
        Enumerable.Range(0, keyspace == Name ? 1 : Keys).Select(i => $"mark/{number}/{i}");

    private static object Part(string keyspace, IEnumerable<object[]> then) => new { keyspace, then };

    private static JsonObject Item(string field, string key) =>
        new() { ["TableName"] = Name, [field] = new JsonObject { ["k"] = new JsonObject { ["S"] = key } } };

    private Uri AdminOf(int node) => cluster.AddressOf(node, ServedProtocol.Transactions);

    private T Configure<T>(T config, int node, ServedProtocol protocol)
        where T : ClientConfig
    {
        (config.Timeout, config.MaxErrorRetry) = (cluster.Http.Timeout, 0);
        return config.UseQuorate(cluster.AddressOf(node, protocol).AbsoluteUri, new() { CaFile = cluster.CaFile });
    }

    private async Task<JsonNode?> TransactAsync(int node, object[] parts)
    {
        try
        {
            using HttpResponseMessage response =
                await cluster.Http.PostAsJsonAsync(new Uri(AdminOf(node), "/v1/transactions"), new { parts });
            string body = await response.Content.ReadAsStringAsync();
            if (response.StatusCode == HttpStatusCode.OK) { return JsonNode.Parse(body); }
            Assert.True(response.StatusCode != HttpStatusCode.BadRequest, body);
            LastFailure = $"n{node}: {(int)response.StatusCode} {body}";
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            LastFailure = $"n{node}: {e.Message}";
        }

        return null;
    }
}
