using System.Text.Json.Nodes;
using Quorate.Client;
using StackExchange.Redis;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

// An application has up to 15 processes, so two at once would starve a small machine.
[assembly: Parallelization(Mode = ParallelMode.None)]

namespace Quorate.Apps.Tests;

/// <summary>An application with its cluster, as a test sees them from outside.</summary>
internal abstract class TestedApp : IDisposable
{
    private Lazy<Task<ConnectionMultiplexer>>? _redis;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { AllowAutoRedirect = false });

    public QuorateClient Client { get; private set; } = null!;

    /// <summary>The keyspace whose leader is killed. Each keyspace has its own.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>What the application has printed.</summary>
    public abstract string Log { get; }

    public async Task<IDatabase> RedisAsync() => (await _redis!.Value).GetDatabase();

    /// <summary>Asks the application until it answers, as its page does.</summary>
    public async Task<HttpResponseMessage> AskAsync(HttpMethod method, string path, object? body = null)
    {
        HttpResponseMessage? answer = null;
        await EventuallyAsync(async () =>
        {
            using var request = new HttpRequestMessage(method, path)
            {
                Content = body is null ? null : JsonContent.Create(body),
            };
            answer = await Http.SendAsync(request);
            return (int)answer.StatusCode < 500;
        });
        return answer!;
    }

    public async Task<JsonNode> ReadAsync(string path) =>
        JsonNode.Parse(await (await AskAsync(HttpMethod.Get, path)).Content.ReadAsStringAsync())!;

    /// <summary>Waits until its page is there, and has these words.</summary>
    public async Task OpenAsync(string words) => Assert.Contains(
        words, await (await AskAsync(HttpMethod.Get, "/")).Content.ReadAsStringAsync(), StringComparison.Ordinal);

    /// <summary>Kills the leader of <see cref="Keyspace"/>. It starts again.</summary>
    public abstract Task KillLeaderAsync();

    /// <summary>Runs eight concurrent clients, and kills the leader twice meanwhile.</summary>
    /// <param name="steps">How many steps must complete before, between and after the failures.</param>
    /// <param name="step">One step. Steps are numbered from 0.</param>
    /// <param name="alsoFail">Runs after each kill of the leader.</param>
    /// <returns>The number of steps. All of them have completed.</returns>
    public async Task<int> LoadAsync(int steps, Func<int, Task> step, Func<Task>? alsoFail = null)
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
            if (deaths > 0 && alsoFail is not null) { await alsoFail(); }
            int goal = Volatile.Read(ref done) + steps;
            await EventuallyAsync(() =>
                Task.FromResult(Volatile.Read(ref done) >= goal || sides.Any(static side => side.IsFaulted)));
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
            catch (Exception e) when (e is HttpRequestException or RedisException or TimeoutException
                or QuorateException or TaskCanceledException)
            {
                return false; // Not there yet, or between two leaders.
            }
        },
        "the application to reach the expected state",
        () => Log);

    public virtual void Dispose()
    {
        if (_redis is { IsValueCreated: true, Value.IsCompletedSuccessfully: true }) { _redis.Value.Result.Dispose(); }
        Client?.Dispose();
        Http.Dispose();
    }

    protected void Connect(string url, string[] endpoints, string redis)
    {
        Http.BaseAddress = new Uri(url);
        Client = new QuorateClient([.. endpoints]);
        _redis = new(() => ConnectionMultiplexer.ConnectAsync($"{redis},connectRetry=10,asyncTimeout=60000"));
    }
}
