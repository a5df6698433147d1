using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>A server that may have fewer files open than its keyspaces have.</summary>
[Trait("Category", "Long")]
public sealed class OpenFileTests
{
    private const int Keyspaces = 200; // Each has a table and a manifest.
    private const int Most = 400;

    // Goal: how many keyspaces there are does not depend on how many files a process may have open; and clients who only hold connections cannot take from the server the files that it needs to wake them.
    [Fact]
    public async Task Keyspaces_have_more_files_than_may_be_open()
    {
        using var cluster = new ClusterProcesses(1);
        ServerProcess server = cluster.Servers[0];
        server.Launch = static start =>
        {
            string[] limited = ["-c", $"ulimit -n {Most}; exec \"$0\" \"$@\"", start.FileName];
            foreach (string argument in limited.Reverse()) { start.ArgumentList.Insert(0, argument); }
            start.FileName = "bash";
            return Process.Start(start)!;
        };
        cluster.StartAll();
        using (HttpClient http = Client(server))
        {
            await Parallel.ForEachAsync(Enumerable.Range(0, Keyspaces), new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, stop) =>
            {
                await AskAsync(http, "v3/keyspace/create", $$"""{"name":"k{{i}}"}""");
                await AskAsync(http, $"keyspaces/k{i}/v3/kv/put", """{"key":"YQ==","value":"YQ=="}""");
                await AskAsync(http, $"keyspaces/k{i}/v3/maintenance/defragment", "{}"); // Goes to a table.
            });
        }

        server.Kill();
        cluster.StartAll();
        using HttpClient known = Client(server);
        await AskAsync(known, "v3/kv/range", """{"key":"YQ=="}""");
        var idle = new List<TcpClient>();
        try
        {
            for (int i = 0; i < Most; i++) { idle.Add(new TcpClient("127.0.0.1", server.ClientPort)); }
            server.WaitForLog("connections-full");
            for (int i = 0; i < Keyspaces; i++)
            {
                Assert.Contains("\"value\":\"YQ==\"", await AskAsync(known, $"keyspaces/k{i}/v3/kv/range", """{"key":"YQ=="}"""), StringComparison.Ordinal);
                await AskAsync(known, $"keyspaces/k{i}/v3/kv/put", """{"key":"YQ==","value":"Yg=="}""");
            }
        }
        finally
        {
            foreach (TcpClient client in idle) { client.Dispose(); }
        }

        Assert.True(server.IsRunning, server.Log);
    }

    private static HttpClient Client(ServerProcess server) => new() { BaseAddress = server.Endpoint, Timeout = TimeSpan.FromMinutes(1) };

    // Again as long as the server is not ready for it: a keyspace is there a moment after it was made.
    private static async Task<string> AskAsync(HttpClient http, string path, string body)
    {
        string text = "";
        await Eventually.HoldsAsync(async () =>
        {
            using HttpResponseMessage answer = await http.PostAsync(new Uri(path, UriKind.Relative), new StringContent(body));
            text = await answer.Content.ReadAsStringAsync();
            Assert.True(answer.StatusCode == HttpStatusCode.OK, $"{path}: {text}");
        });
        return text;
    }
}
