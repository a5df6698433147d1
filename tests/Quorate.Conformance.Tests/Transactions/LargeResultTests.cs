using System.Text;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.TransactionHttp;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary>Results whose JSON is six times as large as their bytes.</summary>
public sealed class LargeResultTests
{
    [Fact]
    public async Task Megabytes_of_control_characters_fit_into_a_small_heap()
    {
        using var cluster = new ClusterProcesses(1);
        ServerProcess server = cluster.Servers[0];
        server.Launch = static start => LimitedServer.Limited(start, 192 * 1024 * 1024);
        cluster.StartAll();
        server.WaitUntilReady();
        cluster.Run("keyspace create redis --kind redis");

        // The surrogate pairs begin at odd positions, so that some lie across two segments.
        string value = new string('\u0001', 3_900_001) + string.Concat(Enumerable.Repeat("\U0001F600", 5000));
        await RunAsync($"['SET','k',{{'base64':'{Convert.ToBase64String(Encoding.UTF8.GetBytes(value))}'}}]");
        Answered answer = await RunAsync("['GET','k'],['GET','none'],['GET','k']");

        Assert.Equal(
            [value, null, value], answer.Json["parts"]![0]!["results"]!.AsArray().Select(static one => (string?)one));

        Task<Answered> RunAsync(string operations) =>
            PostAsync(server.Endpoint, $"{{'parts':[{{'keyspace':'redis','then':[{operations}]}}]}}");
    }
}
