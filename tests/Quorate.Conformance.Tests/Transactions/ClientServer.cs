using System.Text;
using System.Text.Json.Nodes;
using Quorate.Client;
using Xunit;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>The tests of the .NET client's transactions share one member.</summary>
[CollectionDefinition(nameof(ClientServer))]
public sealed class ClientServerGroup : ICollectionFixture<ClientServer>;

/// <summary>One member with the keyspaces and the contents that clients/cases.md lists.</summary>
public sealed class ClientServer : IAsyncLifetime
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int[] _ports = ServerProcess.FreePorts(4);
    private readonly ClusterProcesses _cluster;
    private int _lastNumber;

    public ClientServer()
    {
        _cluster = TransactionHttp.Start(
            1, "--redis-listen", Address(0), "--kafka-listen", Address(1), "--dynamodb-listen", Address(2),
            "--amqp-listen", Address(3));
        Client = new(Options());
    }

    public QuorateClient Client { get; }

    public Uri Endpoint => _cluster.Servers[0].Endpoint;

    /// <summary>The ports of Redis, Kafka and AMQP.</summary>
    public Uri[] OtherPorts => Array.ConvertAll<int, Uri>([0, 1, 3], protocol => new($"http://{Address(protocol)}"));

    public QuorateClientOptions Options() => new() { Endpoints = { Endpoint }, CallTimeout = Eventually.Deadline };

    /// <summary>Returns a positive number that no other test uses.</summary>
    public string Unique() => $"{Interlocked.Increment(ref _lastNumber)}";

    public async ValueTask InitializeAsync()
    {
        await _cluster.SettledAsync();
        CreateTopic("events");

        // A group cannot commit an offset beyond the end.
        await Client.TransactAsync(async transaction =>
        {
            for (int i = 0; i < 100; i++) { transaction.Kafka("kafka").Produce("events", key: null, "old"); }
        });
        await CreateQueueAsync("jobs");
        await CreateQueueAsync("jobs.fifo", "{'FifoQueue':'true'}");
        await SnsForms.SendAsync(_ports[3], SnsForms.FanOut("news", "jobs", """{"n":[1],"to":["b"]}"""));
        foreach ((string table, string type) in new[] { ("items", "S"), ("numbers", "N") })
        {
            await CallAsync(
                2, "DynamoDB_20120810.CreateTable",
                $"{{'TableName':'{table}','BillingMode':'PAY_PER_REQUEST','KeySchema':[{{'AttributeName':'id',"
                + $"'KeyType':'HASH'}}],'AttributeDefinitions':[{{'AttributeName':'id','AttributeType':'{type}'}}]}}");
        }
    }

    public void CreateTopic(string name, int partitions = 1) =>
        Tool.Quorate("stream", "create", name, "--partitions", $"{partitions}", "--endpoints", Address(1)).Succeeded();

    public Task CreateQueueAsync(string name, string attributes = "{}") =>
        CallAsync(3, "AmazonSQS.CreateQueue", $"{{'QueueName':'{name}','Attributes':{attributes}}}");

    /// <summary>Commits parts without the client.</summary>
    public async Task CommitAsync(IEnumerable<JsonNode?> parts)
    {
        var request = new JsonObject { ["parts"] = new JsonArray([.. parts.Select(static one => one?.DeepClone())]) };
        Answered answer = await TransactionHttp.PostAsync(Endpoint, request.ToJsonString());
        Assert.True(answer.Status == 200, answer.Text);
    }

    public ValueTask DisposeAsync()
    {
        Client.Dispose();
        _http.Dispose();
        _cluster.Dispose();
        return ValueTask.CompletedTask;
    }

    private string Address(int protocol) => $"127.0.0.1:{_ports[protocol]}";

    private async Task CallAsync(int protocol, string target, string json)
    {
        using var body = new StringContent(json.Replace('\'', '"'), Encoding.UTF8, "application/x-amz-json-1.0");
        body.Headers.Add("X-Amz-Target", target);
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{Address(protocol)}"), body);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
