using System.Globalization;
using Amazon.SQS;
using Amazon.SQS.Model;
using Quorate.Conformance.Tests.S3;
using Xunit;
using static Quorate.Conformance.Tests.Amqp.SqsCluster;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>
/// Unchanged clients work through HAProxy, with authentication on. Each sends and receives in rounds until the test
/// tags its queue as done. Meanwhile the member that serves it, and leads, is killed.
/// </summary>
[Trait("Category", "Long")]
public sealed class SqsClientTests(SqsCluster queues) : IClassFixture<SqsCluster>, IDisposable
{
    private const string NodeModules = "/usr/local/lib/sqs-clients/node_modules";

    private readonly string _home = Directory.CreateTempSubdirectory("quorate-sqs-client-").FullName;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("boto3", "python", "boto3_work.py")]
    [InlineData("forms", "/usr/bin/python3", "boto3_work.py")]
    [InlineData("consumer", "node", "consumer_work.cjs")]
    public Task A_client_loses_no_message_while_its_member_is_killed(string name, string program, string script)
    {
        S3ClientTests.RequireClients();
        Assert.SkipUnless(Directory.Exists(NodeModules), "the SQS clients are not installed; .ci/soak installs them");
        return WithKillAsync(name, port => Task.Run(() => Tool.Run(
            Tool.Find("env"),
            [
                "-i", $"PATH={S3ClientTests.Clients}:{Environment.GetEnvironmentVariable("PATH")}", $"HOME={_home}",
                $"NODE_PATH={NodeModules}", "LANG=C.UTF-8", $"AWS_ENDPOINT_URL=http://127.0.0.1:{port}",
                $"AWS_ACCESS_KEY_ID={SignedCluster.KeyId}", $"AWS_SECRET_ACCESS_KEY={SignedCluster.Secret}",
                "AWS_REGION=eu-west-1", "AWS_DEFAULT_REGION=eu-west-1", "AWS_EC2_METADATA_DISABLED=true",
                program, Path.Combine(Sources.Directory, "tests", "sqs-clients", script), name,
            ],
            seconds: 120).Succeeded()));
    }

    // The SDK verifies the checksums of bodies and attributes.
    [Fact]
    public Task The_dotnet_SDK_receives_each_message_once_and_in_order() => WithKillAsync("dotnet", async port =>
    {
        using AmazonSQSClient client = Connect(port);
        string url = (await client.GetQueueUrlAsync("dotnet.fifo", Stop)).QueueUrl;
        for (int n = 1; !(await TagsAsync(client, url)).ContainsKey("done"); n++)
        {
            await client.SendMessageAsync(
                new(url, $"ü {n}")
                {
                    MessageGroupId = "all",
                    MessageAttributes = new() { ["n"] = new() { DataType = "Number", StringValue = $"{n}" } },
                },
                Stop);
            Message message = Assert.Single(await ReceiveAsync(client, url, attempt: $"{n}"));
            Assert.Equal(($"ü {n}", $"{n}"), (message.Body, message.MessageAttributes["n"].StringValue));
            await client.DeleteMessageAsync(url, message.ReceiptHandle, Stop);
            await client.TagQueueAsync(new() { QueueUrl = url, Tags = new() { ["rounds"] = $"{n}" } }, Stop);
        }

        await Assert.ThrowsAsync<QueueDoesNotExistException>(() => client.GetQueueUrlAsync("missing", Stop));
    });

    public void Dispose() => Directory.Delete(_home, recursive: true);

    private static async Task<Dictionary<string, string>> TagsAsync(AmazonSQSClient client, string url) =>
        (await client.ListQueueTagsAsync(new() { QueueUrl = url }, Stop)).Tags ?? [];

    private async Task WithKillAsync(string name, Func<int, Task> work)
    {
        ServerProcess victim = await queues.Cluster.LeaderOfAsync("amqp");
        int port = ServerProcess.FreePorts(1)[0];
        using RunningTool proxy = await queues.StartProxyAsync(port, victim);
        using AmazonSQSClient observer = Connect(queues.Ports[(queues.Cluster.Servers.IndexOf(victim) + 1) % 3]);
        var create = new CreateQueueRequest($"{name}.fifo")
        {
            Attributes = new()
            {
                ["FifoQueue"] = "true",
                ["ContentBasedDeduplication"] = "true",
                ["VisibilityTimeout"] = "3600", // A receipt must outlast the failover.
            },
        };
        string url = (await observer.CreateQueueAsync(create, Stop)).QueueUrl;

        Task working = work(port);
        await ExceedsAsync(0);
        victim.Kill();
        try
        {
            await ExceedsAsync(await RoundsAsync() + 1);
            await observer.TagQueueAsync(new() { QueueUrl = url, Tags = new() { ["done"] = "" } }, Stop);
            await working;
            Assert.InRange(await RoundsAsync(), 3, int.MaxValue);
        }
        finally
        {
            victim.Start();
            victim.WaitUntilReady();
        }

        Task ExceedsAsync(int n) => Eventually.TrueAsync(async () => working.IsCompleted || await RoundsAsync() > n);

        async Task<int> RoundsAsync() =>
            int.Parse((await TagsAsync(observer, url)).GetValueOrDefault("rounds", "0"), CultureInfo.InvariantCulture);
    }
}
