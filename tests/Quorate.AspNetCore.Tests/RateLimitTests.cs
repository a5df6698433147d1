using System.Net;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>Limits for all instances together.</summary>
public sealed class RateLimitTests(Members members)
{
    // Goal: of 150 requests to three instances never more than the limit pass, and nearly as many as it allows.
    [Fact]
    public async Task A_limit_holds_for_all_instances_together()
    {
        Instance[] apps = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => StartAsync(members.ConnectionString, "limits", 100, TimeSpan.FromMinutes(10))));
        HttpStatusCode[] answers = await Task.WhenAll(Enumerable.Range(0, 150).Select(async i => (await apps[i % 3].Http.GetAsync("/")).StatusCode));
        Assert.InRange(answers.Count(static answer => answer == HttpStatusCode.OK), 90, 100);
        Assert.Equal(150, answers.Count(static answer => answer is HttpStatusCode.OK or HttpStatusCode.TooManyRequests));
        foreach (Instance app in apps) { await app.DisposeAsync(); }
    }

    [Fact]
    public async Task Refusals_say_when_to_come_again_and_then_requests_pass()
    {
        await using Instance app = await StartAsync(members.ConnectionString, "windows", 1, TimeSpan.FromSeconds(5));
        HttpResponseMessage refused = null!;
        await Eventually.TrueAsync(async () => (refused = await app.Http.GetAsync("/")).StatusCode == HttpStatusCode.TooManyRequests);
        Assert.InRange(refused.Headers.RetryAfter!.Delta!.Value, TimeSpan.FromSeconds(0), TimeSpan.FromSeconds(5));
        await Eventually.TrueAsync(async () => (await app.Http.GetAsync("/")).StatusCode == HttpStatusCode.OK);
    }

    // Goal: without the cluster an instance goes on with its share, or lets nothing pass, as it was told.
    [Theory]
    [InlineData(LimitWithoutCluster.LocalShare, 10)]
    [InlineData(LimitWithoutCluster.Reject, 0)]
    public async Task Without_the_cluster_there_is_a_share(LimitWithoutCluster choice, int passed)
    {
        using var proxy = new CuttingProxy(members.Port);
        proxy.Refuse();
        await using Instance app = await StartAsync(proxy.Endpoint, $"share-{choice}", 10, TimeSpan.FromMinutes(10), choice);
        int count = 0;
        for (int i = 0; i < 15; i++) { count += (await app.Http.GetAsync("/")).IsSuccessStatusCode ? 1 : 0; }
        Assert.Equal(passed, count);
    }

    // Goal: who stays below the limit is let through until the window ends; while it lasts, the limiter is not dropped with the permits in its hand.
    [Fact]
    public async Task A_window_lasts_until_its_end()
    {
        var length = TimeSpan.FromSeconds(5);
        var time = new FakeTime();
        await using Instance app = await Instance.StartAsync(
            members.ConnectionString, "whole", (builder, _) => builder.Services.AddSingleton<TimeProvider>(time));
        SharedLimits limits = app.Services.GetRequiredService<SharedLimits>();
        using var limiter = new ClusterRateLimiter(limits, "whole", 1000, length, LimitWithoutCluster.Reject);
        using RateLimitLease first = await limiter.AcquireAsync();
        Assert.True(first.IsAcquired);

        // The store rounds down, so in the last second of the window it reports that no time is left.
        await Eventually.TrueAsync(async () =>
            await members.Client.Kv.GetAsync($"{limits.Space.Prefix}limits/v1/whole") is not { } window
            || await members.Client.Leases.FindAsync(window.LeaseId) is not { Left.Ticks: > 0 });
        time.Advance(TimeSpan.FromSeconds(4.2));
        for (int i = 0; i < 100; i++)
        {
            using RateLimitLease next = await limiter.AcquireAsync();
            Assert.True(next.IsAcquired);
            Assert.Null(limiter.IdleDuration);
        }

        time.Advance(length);
        Assert.NotNull(limiter.IdleDuration);
    }

    private static async Task<Instance> StartAsync(
        string connectionString, string application, int permits, TimeSpan window, LimitWithoutCluster choice = LimitWithoutCluster.LocalShare)
    {
        Instance app = await Instance.StartAsync(
            connectionString, application, (builder, _) => builder.Services.AddRateLimiter(options =>
            {
                options.RejectionStatusCode = 429;
                options.OnRejected = static (context, _) =>
                {
                    if (context.Lease.TryGetMetadata(MetadataName.RetryAfter, out TimeSpan left)) { context.HttpContext.Response.Headers.RetryAfter = $"{(int)left.TotalSeconds}"; }
                    return default;
                };
                options.AddPolicy("api", http => QuorateLimit.FixedWindow(http, "ann", permits, window, choice));
            }),
            static app =>
            {
                app.UseRateLimiter();
                app.MapGet("/", static () => "ok").RequireRateLimiting("api");
            });
        if (choice == LimitWithoutCluster.LocalShare && application != "share-LocalShare")
        {
            app.Services.GetRequiredService<SharedLimits>().Options.Patience = Eventually.Deadline;
        }

        return app;
    }
}
