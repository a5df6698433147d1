using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Fixtures;
using Quorate.Settings;
using Xunit;

namespace Quorate.Cli.Tests.Kinds;

/// <summary>The port that all AWS services share, and requests that reach the port of another service.</summary>
public sealed class AwsPortTests : IAsyncDisposable
{
    private const string Tables = "DynamoDB_20120810.ListTables";
    private const string Queues = "AmazonSQS.ListQueues";

    private static readonly (string, string) Form = ("content-type", "application/x-www-form-urlencoded");
    private static readonly byte[] Empty = Bytes("{}");
    private static readonly byte[] Identity = Bytes("Action=GetCallerIdentity&Version=2011-06-15");

    private readonly HostedServers _servers = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task One_connection_serves_all_services()
    {
        using KindConnection client = await StartAsync();
        await client.SucceedAsync("PUT /api");
        await client.SucceedAsync("PUT /overview", Bytes("Action=ListQueues"), Form, ("host", "api.localhost"));
        Assert.Equal(
            ["http://proxy:1/000000000000/jobs"],
            (await client.SucceedAsync("POST /", Bytes("Action=CreateQueue&QueueName=jobs"), Form, ("host", "proxy:1")))
                .All("QueueUrl"));
        Assert.NotNull((await client.DemandAsync("ListStreams", "{}"))["Streams"]);
        await client.SucceedAsync("POST /000000000000/jobs", Bytes("Action=SendMessage&MessageBody=a"), Form);
        Assert.Equal("Action=ListQueues", (await client.CallAsync("GET /api/overview?Action=ListQueues")).Text);
        Assert.Equal("UnsupportedService", (await client.AskAsync("TrentService.ListKeys", "{}")).Code);
        Assert.Equal(["000000000000"], (await client.CallAsync("POST /", Identity, Form)).All("Account"));
        Assert.Equal(
            ["InvalidAction"],
            (await client.CallAsync("POST /", Bytes("Action=ListQueues"), Form, Scope("sts"))).All("Code"));
        Assert.Single((await client.SucceedAsync("POST /", Bytes("Action=CreateTopic&Name=news"), Form, Scope("sns")))
            .All("TopicArn"));

        // The rules of a bucket let a page upload a form, but not call another service.
        (string, string) page = ("origin", "http://page");
        await client.SucceedAsync("PUT /api?cors", Bytes(
            "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>POST</AllowedMethod>"
            + "<AllowedHeader>*</AllowedHeader></CORSRule></CORSConfiguration>"));
        await client.SucceedAsync("OPTIONS /api", null, page, ("access-control-request-method", "POST"));
        await client.DemandAsync(Tables, "{}");
        Assert.Equal(403, (await client.CallAsync("POST /api", Empty, page, RawDynamoDb.Target(Tables))).Status);
        const string Part = "--b\r\nContent-Disposition: form-data; name=";
        await client.SucceedAsync(
            "POST /", Bytes($"{Part}'key'\r\n\r\nposted\r\n{Part}'file'; filename='f'\r\n\r\nhello\r\n--b--\r\n"),
            page, ("host", "api.localhost"), ("content-type", "multipart/form-data; boundary=b"));
        Assert.Equal("hello", (await client.CallAsync("GET /api/posted")).Text);
        Assert.Equal(1, client.Connects);

        client.Close();
        await client.SendAsync(Bytes("GET / HTTP/1.1\r\nno header\r\n\r\n"));
        Assert.Equal(["BadRequest"], (await client.ReceiveAsync()).All("Code"));
    }

    [Fact]
    public async Task Every_port_refuses_other_services_in_their_own_format()
    {
        string[] kinds = ["s3", "dynamodb", "amqp"];
        (await StartAsync([.. kinds.Select(kind => (SettingKeys.KindListens[kind], Address(kind)))])).Dispose();
        const string Wrapped = "<ErrorResponse><Error>", Json = "{\"__type\":";
        (string Line, (string, string)[] Headers, string Kind, string Start)[] requests =
        [
            ("GET /box/key", [Scope("s3")], "s3", "<Error>"), ("GET /box/key", [], "s3", "<Error>"),
            ("GET /", [("amz-sdk-invocation-id", "1")], "s3", "<Error>"),
            ("GET /api/overview?X-Amz-Credential=k%2Fd%2Fr%2Fs3%2Faws4_request", [], "s3", "<Error>"),
            ("HEAD /", [("authorization", "AWS key:signature")], "s3", ""),
            ("POST /", [RawDynamoDb.Target(Tables)], "dynamodb", Json),
            ("POST /", [RawDynamoDb.Target(Queues)], "amqp", Json),
            ("GET /?Action=ListQueues", [], "amqp", Wrapped), ("POST /", [Scope("sns"), Form], "amqp", Wrapped),
            ("POST /", [Scope("iam"), Form], "iam", Wrapped), ("POST /", [Scope("ec2"), Form], "ec2", "<Response>"),
            ("GET /2015-03-31/functions", [Scope("lambda")], "lambda", Json),
            ("GET /2013-04-01/hostedzone", [Scope("route53")], "route53", Wrapped),
            ("GET /v20180820/tags/arn", [Scope("s3"), ("x-amz-account-id", "0")], "s3control", Wrapped),
            ("POST /service/a", [Scope("monitoring"), ("smithy-protocol", "rpc-v2-cbor")], "monitoring", "\uFFFDy"),
        ];
        foreach (string port in kinds.Append("aws"))
        {
            using var client = new KindConnection(_servers.Port(port));
            foreach ((string line, (string, string)[] headers, string kind, string start) in requests)
            {
                if (kind == port || (port == "aws" && kinds.Contains(kind))) { continue; }
                RawS3Response response = await client.CallAsync(line, Empty, headers);
                Assert.Equal((port, line, kind == "s3control" ? 405 : 400), (port, line, response.Status));
                Assert.StartsWith(start, response.Text, StringComparison.Ordinal);
                Assert.Matches(
                    kinds.Contains(kind) ? $"http://{Address(kind)} or http://{Address("aws")}" : $"service {kind}",
                    start == "" ? response.Headers["x-amzn-errormessage"] : response.Text);
            }
        }
    }

    [Fact]
    public async Task The_lock_the_limits_and_the_audit_log_apply()
    {
        string audit = _servers.DirectoryOf("audit.jsonl");
        using KindConnection client = await StartAsync((SettingKeys.AuditLog, audit), (SettingKeys.BcryptCost, "4"));
        using var other = new KindConnection(_servers.Port("aws"));
        await RunAsync("keyspace update dynamodb --max-connections 1");
        await client.DemandAsync(Tables, "{}");
        await Eventually.HoldsAsync(async () =>
        {
            other.Close();
            Assert.Equal(503, (await other.AskAsync(Tables, "{}")).Status);
        });
        await other.SucceedAsync("GET /");

        await RunAsync("user add root:secret", "user grant-role root root", "auth lock");
        string[] key = (await RunAsync("s3 key create --user root:secret")).Split('\n', '=');
        Assert.Equal(403, (await client.CallAsync("PUT /box")).Status);
        Assert.Equal("MissingAuthenticationTokenException", (await client.AskAsync(Tables, "{}")).Code);
        Assert.Equal(403, (await client.AskAsync(Queues, "{}")).Status);
        Assert.Equal(403, (await client.CallAsync("POST /", Identity, Form)).Status);
        client.User = new(ValueOf("AWS_ACCESS_KEY_ID"), ValueOf("AWS_SECRET_ACCESS_KEY"));
        await client.SucceedAsync("PUT /box");
        await client.DemandAsync(Tables, "{}");
        await client.DemandAsync("AmazonSQS.CreateQueue", "{'QueueName':'jobs'}");
        await Eventually.HoldsAsync(async () =>
            Assert.Matches("(?s)create-bucket.*create-queue", await File.ReadAllTextAsync(audit, Stop)));

        string ValueOf(string name) => key[Array.IndexOf(key, name) + 1].Trim();
    }

    [Fact]
    public async Task A_port_serves_only_the_keyspaces_that_name_it()
    {
        string url = $"aws://{Address("team")}";
        using KindConnection usual = await StartAsync((SettingKeys.KeyspaceListen, $"one={url},two={url},three={url}"));
        using var team = new KindConnection(_servers.Port("team"));
        Assert.Equal(503, (await team.CallAsync("GET /")).Status);
        await RunAsync(
            "keyspace create one --kind s3", "keyspace create two --kind amqp", "keyspace create three --kind amqp");
        await team.SucceedAsync("PUT /box");
        Assert.Equal(404, (await usual.CallAsync("HEAD /box")).Status);
        Assert.Contains(
            "does not sign", (await usual.CallAsync("GET /SimpleNotificationService-unsigned.pem")).Text,
            StringComparison.Ordinal);
        Assert.Equal("WrongEndpoint", (await team.AskAsync(Tables, "{}")).Code);
        Assert.Matches("several keyspaces", $"{(await team.AskAsync(Queues, "{}")).Json}");
    }

    // Each keyspace has one replica, so the three members cover all changes between local and forwarded requests.
    [Fact]
    [Trait("Category", "Long")]
    public async Task Requests_reach_other_members_once_and_in_order_with_and_without_TLS()
    {
        using var authority = new TestAuthority();
        authority.Issue("server", hosts: ["localhost"]);
        string[] members = ["a", "b", "c"], kinds = ["s3", "dynamodb", "amqp"];
        await Task.WhenAll(members.Select(member => _servers.Start(
            member, _servers.Founders(members), (SettingKeys.CertFile, authority.CertFile("server")),
            (SettingKeys.KeyFile, authority.KeyFile("server")),
            (SettingKeys.KeyspaceListen, string.Join(',', kinds.Select(kind =>
                $"{kind}=aws://{Address($"{member} http")},{kind}=awss://{Address($"{member} https")}"))))
            .ReadyAsync()));
        await RunAsync([.. kinds.Select(static kind => $"keyspace create {kind} --kind {kind} --replicas 1")]);
        foreach (string member in members)
        {
            using var client = new KindConnection(_servers.Port($"{member} http"));
            await client.SucceedAsync($"PUT /box-{member}");
            await client.DemandAsync("AmazonSQS.CreateQueue", "{'QueueName':'jobs'}");
            await client.SucceedAsync($"PUT /box-{member}/large", new byte[6_000_000]);
            await client.DemandAsync(Tables, "{}");
            Assert.Equal(6_000_000, (await client.CallAsync($"GET /box-{member}/large")).Body.Length);
            await PipelineAsync(member, "http");
            await PipelineAsync(member, "https");
        }

        async Task PipelineAsync(string member, string scheme)
        {
            using var socket = new TcpClient { NoDelay = true };
            await socket.ConnectAsync(IPAddress.Loopback, _servers.Port($"{member} {scheme}"), Stop);
            await using Stream stream = scheme == "http" ? socket.GetStream() : new SslStream(socket.GetStream());
            SslClientAuthenticationOptions options = authority.Client(null);
            options.TargetHost = "localhost";
            if (stream is SslStream tls) { await tls.AuthenticateAsClientAsync(options, Stop); }
            byte[] round =
            [
                .. RawDynamoDb.Request(Tables, Empty), .. RawS3.Request($"PUT /box-{member}/key", new byte[20_000]),
                .. RawDynamoDb.Request(Queues, Empty), .. RawDynamoDb.Request("Other.Call", Empty),
            ];
            byte[] all = [.. round, .. round, .. round, .. RawS3.Request("GET /", null, null, ("connection", "close"))];
            foreach (byte[] piece in all.Chunk(97)) { await stream.WriteAsync(piece, Stop); }
            using var reader = new StreamReader(stream, Encoding.UTF8);
            string[] marks = ["TableNames", "ETag", $"{scheme}://127.0.0.1/", "Type: UnsupportedService"];
            string responses = await reader.ReadToEndAsync(Stop).WaitAsync(Eventually.Deadline, Stop);
            Assert.Equal(
                [.. marks, .. marks, .. marks],
                Regex.Matches(responses, string.Join('|', marks)).Select(static match => match.Value));
        }
    }

    private static byte[] Bytes(string text) => RawDynamoDb.Bytes(text);

    private static (string, string) Scope(string service) =>
        ("authorization", $"AWS4-HMAC-SHA256 Credential=key/20260101/us-east-1/{service}/aws4_request, Signature=0");

    private string Address(string port) => $"127.0.0.1:{_servers.Port(port)}";

    private async Task<KindConnection> StartAsync(params (SettingKey, string)[] settings)
    {
        await _servers.Start("a", [(SettingKeys.AwsListen, Address("aws")), .. settings]).ReadyAsync();
        return new(_servers.Port("aws"));
    }

    private async Task<string> RunAsync(params string[] commands)
    {
        using var output = new StringWriter();
        foreach (string command in commands)
        {
            string[] arguments = [.. command.Split(' '), "--endpoints", _servers.ClientUrl("a"), "--timeout", "120"];
            Assert.True(await CommandLine.RunAsync(arguments, output, output) == 0, $"{command}: {output}");
        }

        return output.ToString();
    }
}
