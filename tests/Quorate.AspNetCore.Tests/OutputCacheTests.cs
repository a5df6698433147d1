using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>Pages that are made once for all instances.</summary>
public sealed class OutputCacheTests(Members members)
{
    // Goal: an eviction hits the pages of all instances as soon as it has returned, also one that was being made meanwhile.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Evictions_hit_all_pages(bool platformFirst)
    {
        int made = 0;
        TaskCompletionSource? begun = null, end = null;
        await using Instance a = await StartAsync();
        await using Instance b = await StartAsync();
        string first = await a.Http.GetStringAsync("/page");
        Assert.Equal(first, await b.Http.GetStringAsync("/page"));
        IOutputCacheStore store = a.Services.GetRequiredService<IOutputCacheStore>();
        await store.EvictByTagAsync("others", default);
        Assert.Equal(first, await b.Http.GetStringAsync("/page"));
        await store.EvictByTagAsync("products", default);
        (begun, end) = (new(), new());
        Task<string> slow = b.Http.GetStringAsync("/page");
        await begun.Task.WaitAsync(Eventually.Deadline);
        await store.EvictByTagAsync("products", default);
        end.SetResult();
        string old = await slow;
        (begun, end) = (null, null);
        string last = await a.Http.GetStringAsync("/page");
        Assert.Equal(3, new HashSet<string> { first, old, last }.Count);
        Assert.Equal(last, await b.Http.GetStringAsync("/page"));

        Task<Instance> StartAsync() => Instance.StartAsync(
            members.ConnectionString, $"pages-{platformFirst}", (builder, quorate) =>
            {
                if (platformFirst) { builder.Services.AddOutputCache(); }
                quorate.AddOutputCache(static options => options.Patience = Eventually.Deadline);
                if (!platformFirst) { builder.Services.AddOutputCache(); }
            },
            app =>
            {
                app.UseOutputCache();
                app.MapGet("/page", async () =>
                {
                    string page = $"page {Interlocked.Increment(ref made)}";
                    begun?.SetResult();
                    await (end?.Task ?? Task.CompletedTask);
                    return page;
                }).CacheOutput(static policy => policy.Tag("products").SetVaryByHost(false));
            });
    }

    // Goal: what the platform's contract says of a store, without a request around it.
    [Fact]
    public async Task The_store_keeps_what_it_is_given()
    {
        await using Instance app = await Instance.StartAsync(
            members.ConnectionString, "output", static (_, quorate) => quorate.AddOutputCache(static options => options.Patience = Eventually.Deadline));
        IOutputCacheStore store = app.Services.GetRequiredService<IOutputCacheStore>();
        Assert.Null(await store.GetAsync("k", default));
        await store.SetAsync("k", [1, 2], ["a", "b"], TimeSpan.FromDays(30), default);
        Assert.Equal([1, 2], await store.GetAsync("k", default));
        await store.SetAsync("none", [1], null, TimeSpan.FromMinutes(1), default);
        await store.EvictByTagAsync("b", default);
        Assert.Null(await store.GetAsync("k", default));
        Assert.Equal([1], await store.GetAsync("none", default));
        await store.SetAsync("k", [3], ["b"], TimeSpan.FromMinutes(1), default);
        Assert.Equal([3], await store.GetAsync("k", default));
    }
}
