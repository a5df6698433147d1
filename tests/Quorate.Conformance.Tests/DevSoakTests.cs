using System.Diagnostics;
using System.Text.Json.Nodes;
using Amazon.SQS;
using Amazon.SQS.Model;
using Quorate.Conformance.Tests.Amqp;
using Quorate.Conformance.Tests.Kafka;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>
/// Runs the README's example on <c>dev</c>, and then keeps that cluster for 30 real minutes. Clients of all protocols
/// use it at the start and at the end. In between, only one slow producer writes.
/// </summary>
[Trait("Category", "Long")]
public sealed class DevSoakTests : IDisposable
{
    private const int Writes = 100;

    private readonly string _directory = Directory.CreateTempSubdirectory("quorate-dev-soak-").FullName;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task The_cluster_of_the_readme_stays_healthy_for_30_minutes()
    {
        using RunningTool dev = FirstStepsTests.Follow(
            _directory, [.. Page.Steps("README.md").Where(static step => step.Heading == "Run")]);
        string[] urls = DevOutput.ClientUrls(dev.Output);
        string endpoints = string.Join(',', urls);
        using var producers = new NumberProducers($"127.0.0.1:{Port(0, "kafka")}", 1, pauseMilliseconds: 1000);
        using AmazonSQSClient sqs = SqsCluster.Connect(Port(0, "amqp"));
        string queue = (await sqs.CreateQueueAsync("jobs", Stop)).QueueUrl;
        await sqs.SendMessageAsync(queue, "early", Stop);
        Tool.Quorate("kv", "put", "early", "kept", "-e", endpoints).Succeeded();
        IPortWriter[] early = await WriteAsync(member: 0);

        using var http = new HttpClient { Timeout = Eventually.Deadline };
        for (var age = Stopwatch.StartNew(); age.Elapsed < TimeSpan.FromMinutes(30);)
        {
            foreach (string page in urls.SelectMany(static url => new[] { $"{url}/health", $"{url}/readyz" }))
            {
                using HttpResponseMessage answer = await http.GetAsync(new Uri(page), Stop);
                string body = await answer.Content.ReadAsStringAsync(Stop);
                Assert.True(answer.IsSuccessStatusCode, $"{page} after {age.Elapsed}: {body}");
            }

            await RealTime.PassAsync(TimeSpan.FromSeconds(5), Stop);
        }

        Tool.Quorate("health", "-e", endpoints).Succeeded();
        Tool.Quorate("cluster", "status", "-e", endpoints).Succeeded();
        IPortWriter[] late = await WriteAsync(member: 1);
        foreach (IPortWriter writer in early.Concat(late)) { writer.DemandWrites(Port(2, writer.Keyspace)); }
        await producers.WaitForAsync(Writes);
        producers.StopAndDemandRecords();
        Message message = Assert.Single(await SqsCluster.ReceiveAsync(sqs, queue));
        Assert.Equal("early", message.Body);
        string value = Tool.Quorate("kv", "get", "early", "-e", endpoints).Succeeded();
        Assert.Contains("kept", value, StringComparison.Ordinal);
        dev.Terminate();
        Assert.Equal(0, dev.WaitForExit());
    }

    private int Port(int member, string protocol) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(_directory, "dev.json")))![member]![protocol]!.GetValue<int>();

    private async Task<IPortWriter[]> WriteAsync(int member)
    {
        IPortWriter[] writers =
        [
            .. from kind in (string[])["redis", "s3", "dynamodb", "amqp"]
               select IPortWriter.Of(kind, kind, Port(member, kind)),
        ];
        using var stop = new CancellationTokenSource(Eventually.Deadline);
        Task running = Task.WhenAll(writers.Select(writer => writer.RunAsync(stop.Token)));
        await Eventually.TrueAsync(() => writers.All(static writer => writer.Acknowledged >= Writes));
        await stop.CancelAsync();
        await running;
        return writers;
    }
}
