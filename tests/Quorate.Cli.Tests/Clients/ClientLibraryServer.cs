using System.Text;
using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.Clients;

/// <summary>
/// One member with what clients/cases.md asks for. It also has a TLS port, and the keyspace <c>vault</c>, which
/// requires a login.
/// </summary>
public sealed class ClientLibraryServer : IAsyncLifetime
{
    private const string Password = "pä:ss";

    private readonly TestAuthority _authority = new();
    private readonly int[] _ports = ServerProcess.FreePorts(7);
    private readonly ServerProcess _server;

    public ClientLibraryServer()
    {
        _authority.Issue("server", hosts: ["127.0.0.1"]);
        _authority.Issue("root");
        _server = new(
            "clients", _ports[0], _ports[1],
            "start", "--data-dir", Path.Combine(_authority.Where, "data"), "--bcrypt-cost", "4",
            "--listen-client-urls", $"{Endpoint},{TlsEndpoint}", "--advertise-client-urls", Endpoint,
            "--listen-peer-urls", $"http://127.0.0.1:{_ports[1]}",
            "--initial-advertise-peer-urls", $"http://127.0.0.1:{_ports[1]}",
            "--redis-listen", $"127.0.0.1:{_ports[3]}", "--kafka-listen", $"127.0.0.1:{_ports[4]}",
            "--dynamodb-listen", $"127.0.0.1:{_ports[5]}", "--amqp-listen", $"127.0.0.1:{_ports[6]}",
            "--cert-file", _authority.CertFile("server"), "--key-file", _authority.KeyFile("server"),
            "--trusted-ca-file", _authority.CaFile, "--client-cert-auth");
    }

    public string Endpoint => $"http://127.0.0.1:{_ports[0]}";

    private string TlsEndpoint => $"https://127.0.0.1:{_ports[2]}";

    /// <summary>Sends JSON, and returns the answer, which must have the status 200.</summary>
    internal static async Task<JsonNode> PostAsync(string url, string json, string? awsAction = null)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        using var body = new StringContent(
            json, Encoding.UTF8, awsAction is null ? "application/json" : "application/x-amz-json-1.0");
        if (awsAction is not null) { body.Headers.Add("X-Amz-Target", awsAction); }
        using HttpResponseMessage response = await http.PostAsync(new Uri(url), body);
        string answer = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, answer);
        return JsonNode.Parse(answer)!;
    }

    /// <summary>Runs a command of <c>quorate</c>, which must succeed.</summary>
    internal static async Task RunAsync(string command)
    {
        using var output = new StringWriter();
        int code = await CommandLine.RunAsync([.. command.Split(' '), "--timeout", "120"], output, output);
        Assert.True(code == 0, $"{command}: {output}");
    }

    /// <summary>Returns the environment variables of the clients' own tests.</summary>
    public async Task<string[]> VariablesAsync()
    {
        JsonNode login = await VaultAsync("authenticate", $$"""{"name":"root","password":"{{Password}}"}""");
        return
        [
            $"TEST_ENDPOINT={Endpoint}", $"TEST_TLS_ENDPOINT={TlsEndpoint}", $"TEST_CERTIFICATES={_authority.Where}",
            $"TEST_TOKEN={login["token"]}", $"TEST_CASES={Repository.Path("clients", "cases.json")}",
            $"TEST_BINARY={ServerProcess.Binary}", $"TEST_CLIENTS={Repository.Path("clients")}",
        ];
    }

    public async ValueTask InitializeAsync()
    {
        ServerProcess.StartAll([_server]);
        foreach (string topic in (string[])["events", "orders", "python", "typescript"])
        {
            await RunAsync($"stream create {topic} -e 127.0.0.1:{_ports[4]}");
        }

        string records = string.Join(',', Enumerable.Repeat("""["produce","events",null,"old"]""", 10));
        await PostAsync($"{Endpoint}/v1/transactions", $$"""{"parts":[{"keyspace":"kafka","then":[{{records}}]}]}""");

        foreach ((string table, string type) in ((string, string)[])[("items", "S"), ("numbers", "N")])
        {
            await PostAsync(
                $"http://127.0.0.1:{_ports[5]}",
                $$"""
                {"TableName":"{{table}}","BillingMode":"PAY_PER_REQUEST",
                 "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
                 "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"{{type}}"}]}
                """,
                "DynamoDB_20120810.CreateTable");
        }

        foreach (string queue in (string[])["jobs", "jobs.fifo"])
        {
            string attributes = queue == "jobs.fifo" ? """{"FifoQueue":"true"}""" : "{}";
            await PostAsync(
                $"http://127.0.0.1:{_ports[6]}", $$"""{"QueueName":"{{queue}}","Attributes":{{attributes}}}""",
                "AmazonSQS.CreateQueue");
        }

        await SnsForms.SendAsync(_ports[6], SnsForms.FanOut("news", "jobs", """{"n":[1],"to":["b"]}"""));

        // Unlike an SQS queue, an AMQP queue takes binary messages.
        string definitions = Path.Combine(_authority.Where, "definitions.json");
        await File.WriteAllTextAsync(definitions, """
            {"queues":[{"name":"python","vhost":"/","durable":true},{"name":"typescript","vhost":"/","durable":true}]}
            """);
        await RunAsync($"queue import {definitions} -e {Endpoint}");

        await RunAsync($"keyspace create vault -e {Endpoint}");
        await VaultAsync("user/add", $$"""{"name":"root","password":"{{Password}}"}""");
        await VaultAsync("user/grant", """{"user":"root","role":"root"}""");
        await VaultAsync("enable", "{}");
    }

    public ValueTask DisposeAsync()
    {
        _server.Dispose();
        _authority.Dispose();
        return ValueTask.CompletedTask;
    }

    private Task<JsonNode> VaultAsync(string call, string json) =>
        PostAsync($"{Endpoint}/keyspaces/vault/v3/auth/{call}", json);
}
