using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Quorate.Client;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>An application and its cluster, all of them processes of their own, and what a test needs to load, to break and to judge them.</summary>
internal sealed class RunningApp : IDisposable
{
    private readonly ClusterProcesses _cluster;
    private readonly RunningTool _app;
    private readonly Lazy<Task<ConnectionMultiplexer>> _redis;

    /// <param name="name">Of its project in samples/apps.</param>
    /// <param name="arguments">Beside those that tell it where its cluster is.</param>
    public RunningApp(string name, params IEnumerable<string> arguments)
    {
        int[] ports = ServerProcess.FreePorts(7);
        _cluster = new ClusterProcesses(
            3, "start", Directory.CreateTempSubdirectory("quorate-app-").FullName,
            i => ["--redis-listen", $"127.0.0.1:{ports[i]}", "--kafka-listen", $"127.0.0.1:{ports[3 + i]}", "--wal-segment-bytes", "1048576"]);
        _cluster.StartAll();
        string redis = Join(ports[..3]);
        string url = $"http://127.0.0.1:{ports[6]}";
        _app = new RunningTool(
            Path.Combine(AppContext.BaseDirectory, name),
            ["--urls", url, "--quorate", string.Join(',', _cluster.Servers.Select(static server => server.Endpoint.OriginalString)), "--redis", redis, "--kafka", Join(ports[3..6]), .. arguments]);
        Http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = new Uri(url) };
        Client = new QuorateClient([.. _cluster.Servers.Select(static server => server.Endpoint.ToString())]);
        _redis = new(() => ConnectionMultiplexer.ConnectAsync($"{redis},connectRetry=10,asyncTimeout=60000"));

        static string Join(int[] ports) => string.Join(',', ports.Select(static port => $"127.0.0.1:{port}"));
    }

    public HttpClient Http { get; }

    public QuorateClient Client { get; }

    public async Task<IDatabase> RedisAsync() => (await _redis.Value).GetDatabase();

    /// <summary>Asks the application until it answers, as its page does.</summary>
    public async Task<HttpResponseMessage> AskAsync(HttpMethod method, string path, object? body = null)
    {
        HttpResponseMessage? answer = null;
        await EventuallyAsync(async () =>
        {
            using var request = new HttpRequestMessage(method, path) { Content = body is null ? null : JsonContent.Create(body) };
            answer = await Http.SendAsync(request);
            return (int)answer.StatusCode < 500;
        });
        return answer!;
    }

    public async Task<JsonNode> ReadAsync(string path) => JsonNode.Parse(await (await AskAsync(HttpMethod.Get, path)).Content.ReadAsStringAsync())!;

    /// <summary>Waits until its page is there, and has these words.</summary>
    public async Task OpenAsync(string words) => Assert.Contains(words, await (await AskAsync(HttpMethod.Get, "/")).Content.ReadAsStringAsync(), StringComparison.Ordinal);

    /// <summary>Kills the leader, and starts it again.</summary>
    public async Task KillLeaderAsync()
    {
        ServerProcess leader = await _cluster.FindLeaderAsync();
        leader.Kill();
        leader.Start();
    }

    /// <summary>Puts load on it from eight sides, and kills the leader twice. Ends when it has got on after both deaths, and all steps that were begun are done.</summary>
    /// <param name="steps">That must be done before, between and after the deaths.</param>
    /// <param name="step">One step; they are numbered from 0.</param>
    /// <returns>How many steps there were.</returns>
    public async Task<int> LoadAsync(int steps, Func<int, Task> step)
    {
        int begun = 0;
        int done = 0;
        bool isOver = false;
        Task[] sides = [.. Enumerable.Range(0, 8).Select(_ => Task.Run(async () =>
        {
            while (!Volatile.Read(ref isOver))
            {
                await step(Interlocked.Increment(ref begun) - 1);
                Interlocked.Increment(ref done);
            }
        }))];
        for (int deaths = 0; deaths <= 2; deaths++)
        {
            if (deaths > 0) { await KillLeaderAsync(); }
            int goal = Volatile.Read(ref done) + steps;
            await EventuallyAsync(() => Task.FromResult(Volatile.Read(ref done) >= goal || sides.Any(static side => side.IsFaulted)));
        }

        Volatile.Write(ref isOver, true);
        await Task.WhenAll(sides).WaitAsync(Eventually.Deadline);
        return begun;
    }

    public Task EventuallyAsync(Func<Task<bool>> condition) => Eventually.TrueAsync(
        async () =>
        {
            try
            {
                return await condition();
            }
            catch (Exception e) when (e is HttpRequestException or RedisException or TimeoutException or QuorateException or TaskCanceledException)
            {
                return false; // Not there yet, or between two leaders.
            }
        },
        "the application to reach the expected state",
        () => _app.Output + _app.Error);

    public void Dispose()
    {
        if (_redis.IsValueCreated) { _redis.Value.Result.Dispose(); }
        Client.Dispose();
        Http.Dispose();
        _app.Dispose();
        _cluster.Dispose();
    }
}
