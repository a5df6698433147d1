using Quorate.Core;
using Quorate.Testing;
using Xunit;

namespace Quorate.Embedding.Tests.Testing;

/// <summary>Queues count the time that a test passes exactly once.</summary>
public sealed class QueueTimeTests
{
    private const string Queue = "'QueueUrl':'/000000000000/jobs'";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_leader_does_not_count_passed_time_as_an_outage(bool cancels)
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync(new() { Amqp = true, Output = ErrorWatch.Current.Read }, Stop);
        await CallAsync(cluster, "CreateQueue", "'QueueName':'jobs','Attributes':{'MessageRetentionPeriod':'5400'}");
        await CallAsync(cluster, "SendMessage", Queue + ",'MessageBody':'kept'");
        int leader = await FindLeaderAsync(cluster);

        // The timer fires when the date jumps, which is after the shard's clock has advanced.
        using var caller = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        var isolated = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using ITimer jump = cluster.NodeAt(0).Time.CreateTimer(_ =>
        {
            cluster.Isolate(leader);
            if (cancels) { caller.Cancel(); }
            isolated.SetResult();
        }, null, TimeSpan.FromMinutes(59), Timeout.InfiniteTimeSpan);
        try
        {
            await cluster.PassTimeAsync(TimeSpan.FromHours(1), caller.Token);
        }
        catch (OperationCanceledException) when (cancels)
        {
            await cluster.PassTimeAsync(TimeSpan.Zero, Stop); // It waits for the cancelled call's skip.
        }

        await isolated.Task.WaitAsync(Eventually.Deadline, Stop);
        cluster.Heal();
        Assert.Contains("kept", await ReceiveAsync(seconds: 20), StringComparison.Ordinal);

        // A later outage counts again. It lasts an hour by the wall clocks.
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.KillAsync));
        for (int node = 0; node < 3; node++) { cluster.JumpWallClock(node, TimeSpan.FromHours(1)); }
        for (int node = 0; node < 3; node++) { await cluster.RestartAsync(node); }
        Assert.DoesNotContain("kept", await ReceiveAsync(seconds: 1), StringComparison.Ordinal);

        Task<string> ReceiveAsync(int seconds) =>
            CallAsync(cluster, "ReceiveMessage", $"{Queue},'VisibilityTimeout':0,'WaitTimeSeconds':{seconds}");
    }

    private static async Task<int> FindLeaderAsync(TestCluster cluster)
    {
        ShardId shard = cluster.NodeAt(0).Runtime!.Keyspaces.Find("amqp")!.Shard;
        int node = 0;
        await Eventually.TrueAsync(async () =>
        {
            node = (node + 1) % 3;
            return await cluster.NodeAt(node).ClockOfAsync(shard) is not null;
        });
        return node;
    }

    // It repeats the request while the queues have no leader.
    private static async Task<string> CallAsync(TestCluster cluster, string action, string fields)
    {
        using var http = new HttpClient { Timeout = Eventually.Deadline };
        http.DefaultRequestHeaders.Add("X-Amz-Target", "AmazonSQS." + action);
        string body = "";
        await Eventually.HoldsAsync(async () =>
        {
            using var request = new StringContent($"{{{fields}}}".Replace('\'', '"'));
            using HttpResponseMessage response = await http.PostAsync(cluster.SqsEndpoints[0], request, Stop);
            body = await response.Content.ReadAsStringAsync(Stop);
            Assert.True(response.IsSuccessStatusCode, body);
        });
        return body;
    }
}
