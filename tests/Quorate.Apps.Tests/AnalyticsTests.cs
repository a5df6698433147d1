using System.Net;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Xunit;

namespace Quorate.Apps.Tests;

/// <summary>The Analytics application, while its processes and the cluster's leader are killed.</summary>
[Trait("Category", "Long")]
public sealed class AnalyticsTests
{
    private const string Report = "/api/windows?seconds=3600&top=100";

    // Goal: every post counts exactly once, in the window of its event time or as late.
    // Method: send posts out of order through the failures, and then count the input topic in one pass.
    [Fact]
    public async Task Window_counts_equal_a_batch_computation()
    {
        await using HostedApp app = await HostedApp.StartAsync("Analytics", "--App:Rate=0");
        app.Keyspace = "kafka";
        await app.OpenAsync("Top hashtags");
        object?[] invalid = [null, new { author = "a" }, new { author = "a", text = "b", time = long.MaxValue }];
        foreach (object? post in invalid)
        {
            HttpResponseMessage answer = await app.AskAsync(HttpMethod.Post, "/api/posts", new[] { post });
            Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        }

        int sent = await SendThroughFailuresAsync(app);
        await app.KillAsync("dashboard");
        await app.CaughtUpAsync();

        List<ConsumeResult<string, string>> posts = app.ReadTopic("posts");
        Assert.Equal(sent, posts.Count);
        (List<(long Window, string Term)> terms, List<string> late) = Compute(posts);
        Assert.InRange(late.Count, sent / 20, sent / 2);
        HashSet<string> expected =
            [.. terms.CountBy(static one => one).Select(static one => $"{one.Key.Window} {one.Key.Term} {one.Value}")];
        string[] shown = [];
        await Eventually.TrueAsync(
            async () => expected.SetEquals(shown = [.. Counts(await app.ReadAsync(Report))]),
            "the windows to equal the batch computation",
            () => $"Missing: {string.Join(", ", expected.Except(shown))}\n"
                + $"Unexpected: {string.Join(", ", shown.Except(expected))}\n{app.Log}");

        Assert.Equal(late.Order(), app.ReadTopic("late-posts").Select(static post => post.Message.Value).Order());
        Assert.Equal(
            terms.Where(static one => one.Term[0] == '#').CountBy(static one => one.Term)
                .OrderByDescending(static tag => tag.Value).ThenBy(static tag => tag.Key).Take(3),
            (await app.ReadAsync("/api/windows?seconds=3600&top=3"))["top"]!.AsArray()
                .Select(static tag => KeyValuePair.Create((string)tag!["tag"]!, (int)tag["count"]!)));
    }

    private static async Task<int> SendThroughFailuresAsync(HostedApp app)
    {
        var random = new Random(39);
        long start = DateTimeOffset.UtcNow.AddMinutes(-10).ToUnixTimeMilliseconds();
        int sent = 0;
        await app.SharedByAsync(2);
        await StreamingApp.FeedDuringAsync(SendAsync, async () =>
        {
            await ProgressAsync();
            await app.KillLeaderAsync();
            await ProgressAsync();
            await app.SharedByAsync(2);

            // This instance returns soon after its session has expired, so its tasks move twice in a short time.
            await app.KillAsync("processor-1", seconds: 6);
            await ProgressAsync();
            await app.SharedByAsync(2);
            await ProgressAsync();

            // This instance does not return, so the other one has to finish the work.
            await Task.WhenAll(app.KillAsync("processor-2", seconds: 300), app.KillLeaderAsync());
            await app.SharedByAsync(1);
            await ProgressAsync();
        });
        return sent;

        async Task SendAsync()
        {
            var posts = Enumerable.Range(sent, 4).Select(number => new
            {
                author = $"user-{random.Next(50)}",
                text = $"Post {number} #tag{random.Next(3)} #TAG{random.Next(9)}",
                time = start + (number * 25) - (random.Next(2) * random.Next(25_000)),
            }).ToList();
            (await app.Http.PostAsJsonAsync("/api/posts", posts)).EnsureSuccessStatusCode();
            Interlocked.Add(ref sent, posts.Count);
        }

        Task ProgressAsync()
        {
            int goal = Volatile.Read(ref sent) + 100;
            return app.EventuallyAsync(async () => (await app.ReadAsync(Report))["windows"]!.AsArray()
                .Sum(static window => (int)window!["onTime"]! + (int)window["late"]!) >= goal);
        }
    }

    // The rules of the README, written without the application's code.
    private static (List<(long, string)> Terms, List<string> Late) Compute(List<ConsumeResult<string, string>> posts)
    {
        List<(long, string)> terms = [];
        List<string> late = [];
        foreach (var partition in posts.GroupBy(static post => post.Partition, static post => post.Message))
        {
            long newest = 0;
            foreach (Message<string, string> post in partition)
            {
                newest = Math.Max(newest, post.Timestamp.UnixTimestampMs);
                long window = post.Timestamp.UnixTimestampMs / 5000 * 5000;
                bool isLate = newest - window >= 15_000;
                terms.AddRange((window, "received"), (window, isLate ? "late" : "onTime"));
                IEnumerable<string> tags = post.Value.ToLowerInvariant().Split(' ').Skip(2).Distinct();
                if (isLate) { late.Add(post.Value); }
                else { terms.AddRange(tags.Select(tag => (window, tag))); }
            }
        }

        return (terms, late);
    }

    private static IEnumerable<string> Counts(JsonNode report) =>
        from window in report["windows"]!.AsArray()
        from count in window.AsObject().Concat(window["tags"]!.AsObject())
        where count.Key is not ("start" or "tags") && (long)count.Value! != 0
        select $"{window["start"]} {count.Key} {count.Value}";
}
