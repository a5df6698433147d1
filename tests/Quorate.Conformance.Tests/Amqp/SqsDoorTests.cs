using System.Security.Cryptography;
using System.Text;
using Amazon.SQS;
using Amazon.SQS.Model;
using RabbitMQ.Client;
using Xunit;
using static Quorate.Conformance.Tests.Amqp.SqsCluster;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>The .NET SDK on three members, with authentication on.</summary>
[Trait("Category", "Long")]
public sealed class SqsDoorTests(SqsCluster queues) : IClassFixture<SqsCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Messages_cross_between_AMQP_and_SQS()
    {
        using AmazonSQSClient client = Connect(queues.Ports[0]);
        string url = (await client.CreateQueueAsync("both", Stop)).QueueUrl;
        var factory = new ConnectionFactory { Uri = new($"amqp://root:password@127.0.0.1:{queues.Ports[1]}") };
        await using IConnection connection = await factory.CreateConnectionAsync(Stop);
        await using IChannel channel = await connection.CreateChannelAsync(new(true, true), Stop);
        await channel.QueueDeclareAsync("both", true, false, false, cancellationToken: Stop);

        var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["n"] = 7 } };
        await channel.BasicPublishAsync("", "both", mandatory: true, properties, new byte[] { 0, 0xFF }, Stop);
        Message message = Assert.Single(await ReceiveAsync(client, url));
        Assert.Equal("data:application/octet-stream;base64,AP8=", message.Body);
        Assert.Equal(
            ["Quorate.BodyEncoding", "n", "x-dotnet-pub-seq-no"], // RabbitMQ.Client adds the last header.
            message.MessageAttributes.Keys.Order(StringComparer.Ordinal));

        var number = new MessageAttributeValue { DataType = "Number", StringValue = "8" };
        string id = (await client.SendMessageAsync(
            new(url, "hello") { MessageAttributes = new() { ["n"] = number } }, Stop)).MessageId;
        BasicGetResult got = (await channel.BasicGetAsync("both", autoAck: true, Stop))!;
        Assert.Equal("hello"u8, got.Body.Span);
        Assert.Equal((id, 8L), (got.BasicProperties.MessageId, (long)got.BasicProperties.Headers!["n"]!));
    }

    [Fact]
    public async Task A_wrong_secret_is_refused()
    {
        using AmazonSQSClient client = Connect(queues.Ports[0], secret: "wrong");
        Assert.Equal("SignatureDoesNotMatch", await CodeAsync(() => client.CreateQueueAsync("forged", Stop)));
    }

    [Theory]
    [InlineData(1800, 3600, "", "<ListQueuesResponse")]
    [InlineData(120, 60, "", "Signature expired")]
    [InlineData(-1800, 3600, "", "Signature not yet current")]
    [InlineData(0, 3600, "&QueueNamePrefix=added", "SignatureDoesNotMatch")]
    public async Task A_presigned_URL_works_unchanged_until_it_expires(int age, int life, string added, string expected)
    {
        string time = $"{DateTimeOffset.UtcNow.AddSeconds(-age):yyyyMMdd'T'HHmmss'Z'}";
        (string host, string scope) = ($"127.0.0.1:{queues.Ports[0]}", $"{time[..8]}/us-east-1/sqs/aws4_request");
        string query = "Action=ListQueues&X-Amz-Algorithm=AWS4-HMAC-SHA256"
            + $"&X-Amz-Credential={Uri.EscapeDataString($"{SignedCluster.KeyId}/{scope}")}&X-Amz-Date={time}"
            + $"&X-Amz-Expires={life}&X-Amz-SignedHeaders=host";
        string request = Hash($"GET\n/\n{query}\nhost:{host}\n\nhost\n{Hash("")}");
        byte[] signature = scope.Split('/').Append($"AWS4-HMAC-SHA256\n{time}\n{scope}\n{request}").Aggregate(
            Encoding.UTF8.GetBytes($"AWS4{SignedCluster.Secret}"),
            static (key, text) => HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage response = await http.GetAsync(
            new Uri($"http://{host}/?{query}&X-Amz-Signature={Convert.ToHexStringLower(signature)}{added}"), Stop);
        Assert.Contains(expected, await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);

        static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    [Fact]
    public async Task Each_waiting_client_gets_one_of_the_messages_and_a_delete_ends_the_wait()
    {
        using AmazonSQSClient sender = Connect(queues.Ports[0]), receiver = Connect(queues.Ports[1]);
        string url = (await sender.CreateQueueAsync("polled", Stop)).QueueUrl;
        string[] bodies = [.. Enumerable.Range(10, 20).Select(static n => $"{n}")];
        Task<ReceiveMessageResponse>[] polls = [.. bodies.Select(_ => PollAsync())];
        await sender.SendMessageBatchAsync(
            url, [.. bodies[..10].Select(static body => new SendMessageBatchRequestEntry(body, body))], Stop);
        foreach (string body in bodies[10..]) { await sender.SendMessageAsync(url, body, Stop); }
        IEnumerable<string> got = (await Task.WhenAll(polls)).Select(static one => Assert.Single(one.Messages).Body);
        Assert.Equal(bodies, got.Order(StringComparer.Ordinal));

        Task[] late = [PollAsync(), PollAsync()];
        await sender.DeleteQueueAsync(url, Stop);
        foreach (Task poll in late) { await Assert.ThrowsAsync<QueueDoesNotExistException>(() => poll); }

        Task<ReceiveMessageResponse> PollAsync() =>
            receiver.ReceiveMessageAsync(new ReceiveMessageRequest(url) { WaitTimeSeconds = 20 }, Stop);
    }

    [Fact]
    public async Task A_key_has_the_grants_of_its_user_until_it_is_deleted()
    {
        using AmazonSQSClient root = Connect(queues.Ports[0]), reader = Connect(queues.Ports[0], "reader");
        string open = (await root.CreateQueueAsync("shop-open", Stop)).QueueUrl;
        string secret = (await root.CreateQueueAsync("secret", Stop)).QueueUrl;
        await root.SendMessageAsync(open, "a", Stop);
        Administer("role add reader");
        Administer("role grant-permission reader read --prefix //shop-");
        Administer("user add reader:password");
        Administer("user grant-role reader reader");
        Administer("sqs key create reader --id reader", SignedCluster.Secret);

        Assert.Equal([open], (await reader.ListQueuesAsync("", Stop)).QueueUrls);
        Assert.Equal(open, (await reader.CreateQueueAsync("shop-open", Stop)).QueueUrl);
        string receipt = Assert.Single(await ReceiveAsync(reader, open)).ReceiptHandle;
        await Assert.ThrowsAsync<ReceiptHandleIsInvalidException>(() => root.DeleteMessageAsync(secret, receipt, Stop));
        await reader.DeleteMessageAsync(open, receipt, Stop);
        const string Arn = "arn:aws:sqs:us-east-1:000000000000:";
        Func<Task>[] forbidden =
        [
            () => reader.SendMessageAsync(open, "b", Stop), () => reader.PurgeQueueAsync(open, Stop),
            () => reader.DeleteQueueAsync(open, Stop), () => reader.CreateQueueAsync("shop-new", Stop),
            () => reader.SetQueueAttributesAsync(open, new() { ["DelaySeconds"] = "1" }, Stop),
            () => reader.UntagQueueAsync(new() { QueueUrl = open, TagKeys = ["a"] }, Stop),
            () => reader.StartMessageMoveTaskAsync(
                new() { SourceArn = Arn + "shop-open", DestinationArn = Arn + "secret" }, Stop),
            () => ReceiveAsync(reader, secret), () => reader.GetQueueUrlAsync("secret", Stop),
            () => reader.GetQueueAttributesAsync(secret, ["All"], Stop),
            () => reader.ListQueueTagsAsync(new() { QueueUrl = secret }, Stop),
            () => reader.ListMessageMoveTasksAsync(new() { SourceArn = Arn + "secret" }, Stop),
            () => reader.ListDeadLetterSourceQueuesAsync(new() { QueueUrl = secret }, Stop),
            () => reader.DeleteMessageAsync(secret, receipt, Stop),
        ];
        foreach (Func<Task> call in forbidden) { Assert.Equal("AccessDenied", await CodeAsync(call)); }

        Task<List<Message>> waiting = ReceiveAsync(reader, open);
        Administer("sqs key delete reader");
        await root.SendMessageAsync(open, "c", Stop);
        Assert.Equal("InvalidClientTokenId", await CodeAsync(() => waiting));
        Assert.Equal("InvalidClientTokenId", await CodeAsync(() => reader.ListQueuesAsync("", Stop)));
    }

    private static async Task<string> CodeAsync(Func<Task> call) =>
        (await Assert.ThrowsAsync<AmazonSQSException>(call)).ErrorCode;

    // The commands go to the member that serves the clients, whose replica therefore has each change at once.
    private void Administer(string command, string? input = null) => Tool.Run(
        ServerProcess.Binary,
        [
            .. $"{command} --keyspace amqp --user root:password".Split(' '),
            "--endpoints", queues.Cluster.Endpoints.Split(',')[0],
        ],
        input).Succeeded();
}
