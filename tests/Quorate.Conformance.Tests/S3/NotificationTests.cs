using System.Text;
using System.Text.Json.Nodes;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.S3;
using Amazon.S3.Model;
using Quorate.Conformance.Tests.Transactions;
using RabbitMQ.Client;
using Xunit;

namespace Quorate.Conformance.Tests.S3;

/// <summary>The AWS SDK sets rules in a locked cluster. RabbitMQ.Client and kcat receive the events.</summary>
public sealed class NotificationTests : IDisposable
{
    private const string Queue = "arn:aws:sqs:us-east-1:000000000000:images";
    private const string Topic = "arn:aws:kafka:us-east-1:kafka:logs";
    private const string Sent = "quorate_s3_events_sent_total";
    private const string Pending = "quorate_s3_events_pending{keyspace=\"s3\"}";

    private readonly int[] _ports = ServerProcess.FreePorts(3);
    private readonly ClusterProcesses _cluster;

    public NotificationTests() => _cluster = TransactionHttp.Start(
        1, "--bcrypt-cost", "4", "--s3-listen", $"127.0.0.1:{_ports[0]}", "--kafka-listen", $"127.0.0.1:{_ports[1]}",
        "--amqp-listen", $"127.0.0.1:{_ports[2]}");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private ServerProcess Server => _cluster.Servers[0];

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task Events_arrive_once_and_wait_while_their_destination_is_denied_or_missing()
    {
        await SetUpAsync();
        using AmazonS3Client s3 = Connect();
        await s3.PutBucketAsync("box", Stop);
        await OnQueueAsync(DeclareAsync);
        await RefusedAsync(s3, Queue + "2", "images2");
        await RefusedAsync(s3, "arn:aws:kafka:us-east-1:kafka:secrets", "lacks the permission");
        await RefusedAsync(s3, "arn:aws:kafka:us-east-1:amqp:logs", "does not exist, or it grants nothing");
        await s3.PutBucketNotificationAsync(RulesOf(Queue), Stop);
        Assert.Equal(Topic, (await s3.GetBucketNotificationAsync("box", Stop)).TopicConfigurations[0].Topic);
        await PutAsync("images/a b.jpg", "logs/1");
        await MetricAsync(Sent, 2);
        Assert.Equal(["s3:TestEvent", "images/a+b.jpg"], await ReceiveAsync());

        _cluster.Run("user revoke-role app logs --user root:r");
        await PutAsync("logs/2", "images/2");
        Server.WaitForLog("s3-events-blocked");
        await MetricAsync(Sent, 3);
        Assert.Equal(["images/2"], await ReceiveAsync());
        await OnQueueAsync(static queues => queues.QueueDeleteAsync("images", cancellationToken: Stop));
        await PutAsync("images/3");
        Server.WaitForLog("destination=arn:aws:sqs::amqp:images");

        Server.Kill();
        _cluster.StartAll();
        await MetricAsync(Pending, 2);
        _cluster.Run("user grant-role app logs --user root:r");
        await OnQueueAsync(DeclareAsync);
        await MetricAsync(Pending, 0);
        Assert.Equal(["images/3"], await ReceiveAsync());
        string records = Tool.Run(
            Tool.Find("kcat"),
            [
                "-b", $"127.0.0.1:{_ports[1]}", "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN",
                "-X", "sasl.username=app", "-X", "sasl.password=a", "-C", "-t", "logs", "-e", "-q",
            ]).Succeeded();
        Assert.Equal(
            ["logs/1", "logs/2", "s3:TestEvent"],
            records.TrimEnd().Split('\n').Select(Describe).Order(StringComparer.Ordinal));

        async Task PutAsync(params string[] keys)
        {
            foreach (string key in keys)
            {
                await s3.PutObjectAsync(new() { BucketName = "box", Key = key, ContentBody = "x" }, Stop);
            }
        }
    }

    [Fact]
    public async Task Events_reach_the_queues_of_an_SNS_topic()
    {
        await Task.WhenAll(_cluster.LeaderOfAsync("s3"), _cluster.LeaderOfAsync("amqp"));
        using AmazonS3Client s3 = Connect();
        await s3.PutBucketAsync("box", Stop);
        await OnQueueAsync(DeclareAsync);
        await RefusedAsync(s3, SnsForms.Arn("uploads"), "does not exist");
        await SnsForms.SendAsync(_ports[2], SnsForms.FanOut("uploads", "images"));
        var rule = new TopicConfiguration { Topic = SnsForms.Arn("uploads"), Events = [EventType.ObjectCreatedAll] };
        await s3.PutBucketNotificationAsync(new() { BucketName = "box", TopicConfigurations = [rule] }, Stop);
        await s3.PutObjectAsync(new() { BucketName = "box", Key = "a", ContentBody = "x" }, Stop);
        await MetricAsync(Sent, 1);
        Assert.Equal(["s3:TestEvent", "a"], await ReceiveAsync());
    }

    private static Task DeclareAsync(IChannel queues) =>
        queues.QueueDeclareAsync("images", durable: true, exclusive: false, autoDelete: false, cancellationToken: Stop);

    private static string Describe(string message) => JsonNode.Parse(message) is var json && json!["Event"] is { } test
        ? $"{test}"
        : $"{json!["Records"]![0]!["s3"]!["object"]!["key"]}";

    private static PutBucketNotificationRequest RulesOf(string queue)
    {
        return new()
        {
            BucketName = "box",
            QueueConfigurations = [new() { Queue = queue, Events = [EventType.ObjectCreatedAll], Filter = Of("i") }],
            TopicConfigurations = [new() { Topic = Topic, Events = [EventType.ObjectCreatedPut], Filter = Of("l") }],
        };

        static Filter Of(string prefix) => new() { S3KeyFilter = new() { FilterRules = [new("prefix", prefix)] } };
    }

    private static async Task RefusedAsync(AmazonS3Client s3, string arn, string reason)
    {
        PutBucketNotificationRequest rules = RulesOf(arn);
        rules.TopicConfigurations = [];
        AmazonS3Exception refusal =
            await Assert.ThrowsAsync<AmazonS3Exception>(() => s3.PutBucketNotificationAsync(rules, Stop));
        Assert.Equal("InvalidArgument", refusal.ErrorCode);
        string header =
            ((HttpErrorResponseException)refusal.InnerException!).Response.GetHeaderValue("x-quorate-reason");
        Assert.Contains(reason, $"{header}{refusal.Message}".Split($"{arn}. ")[1], StringComparison.Ordinal);
    }

    private AmazonS3Client Connect()
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        return new(
            new BasicAWSCredentials(SignedCluster.KeyId, SignedCluster.Secret),
            new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{_ports[0]}", ForcePathStyle = true });
    }

    private async Task SetUpAsync()
    {
        await Eventually.TrueAsync(() => _cluster.Run("keyspace list") is var list
            && "s3 kafka amqp".Split(' ').All(kind => list.Contains(kind, StringComparison.Ordinal)));
        Tool.Quorate("stream", "create", "logs", "--endpoints", $"127.0.0.1:{_ports[1]}").Succeeded();
        string[] steps =
        [
            "user add root:r", "user grant-role root root", "user add app:a", "role add app", "role add logs",
            "user grant-role app app", "user grant-role app logs", "role grant-keyspace app readwrite s3",
            "role grant-keyspace app readwrite amqp", "role grant-keyspace logs readwrite kafka --prefix logs",
            "auth lock",
        ];
        foreach (string step in steps) { _cluster.Run(step); }
        Tool.Run(
            ServerProcess.Binary,
            $"s3 key create app --id {SignedCluster.KeyId} --user root:r --endpoints {_cluster.Endpoints}".Split(' '),
            SignedCluster.Secret).Succeeded();
    }

    private Task MetricAsync(string name, int value) => Eventually.HoldsAsync(async () =>
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("root:r"u8));
        string page = await http.GetStringAsync(new Uri(Server.Endpoint, "/metrics"), Stop);
        Assert.Contains($"{name} {value}\n", page, StringComparison.Ordinal);
    });

    private async Task OnQueueAsync(Func<IChannel, Task> work)
    {
        var factory = new ConnectionFactory { Uri = new($"amqp://app:a@127.0.0.1:{_ports[2]}") };
        await using IConnection connection = await factory.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(cancellationToken: Stop);
        await work(channel);
    }

    private async Task<List<string>> ReceiveAsync()
    {
        List<string> messages = [];
        await OnQueueAsync(async queues =>
        {
            while (await queues.BasicGetAsync("images", autoAck: true, Stop) is { } message)
            {
                messages.Add(Describe(Encoding.UTF8.GetString(message.Body.Span)));
            }
        });
        return messages;
    }
}
