using System.Net;
using System.Text.Json.Nodes;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>The Recommendations application, while its processes and the cluster's leader are killed.</summary>
[Trait("Category", "Long")]
public sealed class RecommendationsTests
{
    // Goal: no like is lost or applied twice, and every user gets what the events imply.
    // Method: send likes through the failures, and then rebuild the model in memory from the topic.
    [Fact]
    public async Task Recommendations_equal_a_replay()
    {
        await using HostedApp app = await HostedApp.StartAsync("Recommendations");
        await app.OpenAsync("Trainers");
        Assert.Equal(HttpStatusCode.NotFound, await LikeAsync(app, "ada", "no-such-book"));
        Assert.Equal(HttpStatusCode.BadRequest, await LikeAsync(app, "synthetic-1", "book-1"));
        await app.CaughtUpAsync();
        await CheckEvaluationAsync(app);

        List<(string User, string Item)> acknowledged = await SendThroughFailuresAsync(app);
        await app.CaughtUpAsync();

        var replay = new Replay(app.ReadTopic("interactions")
            .Select(static like => (User: like.Message.Key, Item: like.Message.Value))
            .Distinct()
            .ToLookup(static like => like.User, static like => like.Item));
        Assert.All(acknowledged, like => Assert.Contains(like.Item, replay.Likes[like.User]));
        Assert.Contains(replay.Likes, static user => user.Count() > 21);

        IDatabase redis = await app.RedisAsync();
        Assert.Equal(replay.Popularity, await ReadAsync("{model}:popularity"));
        foreach (string item in replay.Popularity.Keys)
        {
            Assert.Equal(replay.Pairs(item), await ReadAsync("{model}:pairs:" + item));
        }

        foreach (string user in replay.Likes.Select(static user => user.Key).Append("newcomer"))
        {
            JsonNode page = await app.ReadAsync($"/api/users/{user}/recommendations");
            JsonArray served = page["recommendations"]!.AsArray();
            Assert.Equal(10, served.Count);
            Assert.Equal(replay.Recommend(user), served.Select(static one => (string)one!["item"]!));
        }

        async Task<Dictionary<string, int>> ReadAsync(string key) =>
            (await redis.SortedSetRangeByRankWithScoresAsync(key))
                .ToDictionary(static entry => entry.Element.ToString(), static entry => (int)entry.Score);
    }

    // The data set is seeded, so the README can state the exact hit rates.
    private static async Task CheckEvaluationAsync(HostedApp app)
    {
        HttpResponseMessage answer = (await app.AskAsync(HttpMethod.Post, "/api/evaluation")).EnsureSuccessStatusCode();
        JsonNode result = JsonNode.Parse(await answer.Content.ReadAsStringAsync())!;
        Assert.Equal((0.436, 0.126), ((double)result["hitRate"]!, (double)result["baselineHitRate"]!));
    }

    private static async Task<List<(string, string)>> SendThroughFailuresAsync(HostedApp app)
    {
        var random = new Random(39);
        List<(string, string)> acknowledged = [];
        int probes = 0;
        await app.SharedByAsync(2);
        await StreamingApp.FeedDuringAsync(SendAsync, async () =>
        {
            await ProgressAsync();
            app.Keyspace = "redis";
            await Task.WhenAll(app.KillAsync("trainer-1"), app.KillLeaderAsync());
            await ProgressAsync();
            await app.KillAsync("api");
            await app.SharedByAsync(2);
            await ProgressAsync();
            app.Keyspace = "kafka";
            await Task.WhenAll(app.KillAsync("trainer-2", seconds: 300), app.KillLeaderAsync());
            await app.SharedByAsync(1);
            await ProgressAsync();
        });
        while (acknowledged.Count < 200) { await SendAsync(); }
        return acknowledged;

        async Task SendAsync()
        {
            for (int i = 0; i < 3; i++)
            {
                (string user, string item) = ($"user-{random.Next(1 + random.Next(20))}", $"book-{random.Next(240)}");
                Assert.Equal(HttpStatusCode.Accepted, await LikeAsync(app, user, item));
                acknowledged.Add((user, item));
            }
        }

        // The likes of several new users, in several partitions, reach the model.
        async Task ProgressAsync()
        {
            for (int i = 0; i < 8; i++)
            {
                string user = $"probe-{probes++}";
                await LikeAsync(app, user, $"book-{240 - probes}");
                await app.EventuallyAsync(async () =>
                    (await app.ReadAsync($"/api/users/{user}/recommendations"))["likes"]!.AsArray().Count == 1);
            }
        }
    }

    private static async Task<HttpStatusCode> LikeAsync(HostedApp app, string user, string item) =>
        (await app.AskAsync(HttpMethod.Put, $"/api/users/{user}/likes/{item}")).StatusCode;

    // The model of the README, written without the application's code.
    private sealed record Replay(ILookup<string, string> Likes)
    {
        private readonly ILookup<string, string> _pairs = (
            from user in Likes
            from a in user.Index()
            from b in user.Index()
            where Math.Abs(a.Index - b.Index) is >= 1 and <= 20
            select (A: a.Item, B: b.Item)).ToLookup(static pair => pair.A, static pair => pair.B);

        public Dictionary<string, int> Popularity { get; } = Count(Likes.SelectMany(static user => user));

        public Dictionary<string, int> Pairs(string item) => Count(_pairs[item]);

        public IEnumerable<string> Recommend(string user)
        {
            Dictionary<string, double> scores = [];
            foreach (string liked in Likes[user].TakeLast(10))
            {
                foreach ((string item, int both) in Ranked(Pairs(liked)).Take(30))
                {
                    double similarity = both / Math.Sqrt(Popularity[liked] * Popularity[item]);
                    scores[item] = scores.GetValueOrDefault(item) + similarity;
                }
            }

            return scores.Keys.Order(StringComparer.Ordinal).OrderByDescending(item => scores[item])
                .Concat(Ranked(Popularity).Select(static one => one.Key))
                .Except(Likes[user])
                .Take(10);
        }

        private static Dictionary<string, int> Count(IEnumerable<string> items) =>
            items.CountBy(static item => item).ToDictionary();

        private static IEnumerable<KeyValuePair<string, int>> Ranked(Dictionary<string, int> counts) => counts
            .OrderByDescending(static one => one.Value)
            .ThenByDescending(static one => one.Key, StringComparer.Ordinal);
    }
}
