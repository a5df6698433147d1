using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Quorate.Client;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>One cache on several instances.</summary>
public sealed class HybridCacheTests(Members members)
{
    private static readonly string[] Products = ["products"];

    // Goal: whatever removes a value at one instance removes it at the others too.
    [Fact]
    public async Task Removals_reach_all_instances()
    {
        await using Instance a = await StartAsync("hybrid");
        await using Instance b = await StartAsync("hybrid");
        var source = new Source();
        Assert.Equal("1", await source.GetAsync(a));
        Assert.Equal("1", await source.GetAsync(b)); // From the store: its own would be another.
        Assert.Equal("1", await source.GetAsync(b)); // From memory.

        foreach (Func<HybridCache, ValueTask> remove in new Func<HybridCache, ValueTask>[]
        {
            static cache => cache.RemoveByTagAsync("products"),
            static cache => cache.RemoveByTagAsync("*"),
            static cache => cache.RemoveAsync("k"),
        })
        {
            string old = await source.GetAsync(b);
            await remove(Of(a));
            string made = await source.GetAsync(a);
            Assert.NotEqual(old, made); // Here at once.
            await Eventually.TrueAsync(async () => await source.GetAsync(b) == made);
        }

        await Of(b).SetAsync("k", "set", tags: Products);
        Assert.Equal("set", await source.GetAsync(b));
        await Eventually.TrueAsync(async () => await source.GetAsync(a) == "set");
        string last = await source.GetAsync(b);
        await Of(a).RemoveByTagAsync("others");
        Assert.Equal(last, await source.GetAsync(b));
    }

    // Goal: a factory that has read the old data before the removal, and ends after it, does not bring them back, neither here nor elsewhere.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_factory_does_not_bring_back_what_was_removed(bool byTag)
    {
        string application = $"slow-{byTag}";
        await using Instance a = await StartAsync(application);
        await using Instance b = await StartAsync(application);
        (var begun, var end) = (new TaskCompletionSource(), new TaskCompletionSource());
        Task<string> slow = Of(b).GetOrCreateAsync(
            "k",
            async _ =>
            {
                begun.SetResult();
                await end.Task;
                return "old";
            },
            tags: Products).AsTask();
        await begun.Task.WaitAsync(Eventually.Deadline);
        await (byTag ? Of(a).RemoveByTagAsync("products") : Of(a).RemoveAsync("k"));
        end.SetResult();
        Assert.Equal("old", await slow);
        await using Instance fresh = await StartAsync(application);
        var source = new Source();
        Assert.Equal("1", await source.GetAsync(fresh));
        Assert.Equal("1", await source.GetAsync(a));
        await Eventually.TrueAsync(async () => await source.GetAsync(b) == "1");
    }

    // Goal: whoever asks after a removal gets a new value, and does not wait for a factory that has read the old data.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Who_comes_after_a_removal_shares_no_attempt_from_before(bool byTag)
    {
        await using Instance app = await StartAsync($"after-{byTag}");
        (var begun, var end) = (new TaskCompletionSource(), new TaskCompletionSource());
        Task<string> slow = Of(app).GetOrCreateAsync(
            "k",
            async _ =>
            {
                begun.SetResult();
                await end.Task;
                return "old";
            },
            tags: Products).AsTask();
        await begun.Task.WaitAsync(Eventually.Deadline);
        await (byTag ? Of(app).RemoveByTagAsync("products") : Of(app).RemoveAsync("k"));
        Assert.Equal("new", await Of(app).GetOrCreateAsync("k", static _ => new ValueTask<string>("new"), tags: Products).AsTask().WaitAsync(Eventually.Deadline));
        end.SetResult();
        Assert.Equal("old", await slow);
    }

    // Goal: an instance that no removal reaches stops to trust its copies; one that may serve them does.
    [Fact]
    public async Task An_instance_that_is_cut_off_makes_values_anew()
    {
        using var proxy = new CuttingProxy(members.Port);
        await using Instance connected = await StartAsync("cut-off-cache");
        await using Instance cutOff = await StartBehindAsync(servesStale: false);
        await using Instance stale = await StartBehindAsync(servesStale: true);
        var source = new Source();
        string old = "";
        await Eventually.TrueAsync(async () =>
        {
            old = await source.GetAsync(connected);
            if (await source.GetAsync(cutOff) == old && await source.GetAsync(stale) == old) { return true; }
            await Of(connected).RemoveByTagAsync("products"); // The machine was so busy that one of them has made a value of its own.
            return false;
        });
        proxy.Refuse();
        await Of(connected).RemoveByTagAsync("products");
        await Eventually.TrueAsync(async () => await source.GetAsync(cutOff) != old);
        Assert.Equal(old, await source.GetAsync(stale));
        await Assert.ThrowsAnyAsync<QuorateException>(() => Of(cutOff).RemoveByTagAsync("products").AsTask());

        Task<Instance> StartBehindAsync(bool servesStale) => Instance.StartAsync(proxy.Endpoint, "cut-off-cache", (builder, quorate) =>
        {
            builder.Configuration["Quorate:CallTimeout"] = "00:00:02"; // Each call waits as long in vain.
            quorate.AddHybridCache(options => options.ServesStale = servesStale);
        });
    }

    [Fact]
    public async Task Callers_share_one_attempt_and_no_value_that_can_change()
    {
        await using Instance app = await StartAsync("values");
        HybridCache cache = Of(app);
        (int calls, var end) = (0, new TaskCompletionSource());
        async ValueTask<List<int>> MakeAsync(CancellationToken stop)
        {
            Interlocked.Increment(ref calls);
            await end.Task.WaitAsync(stop);
            return [1, 2];
        }

        Task<List<int>>[] all = [.. Enumerable.Range(0, 20).Select(_ => cache.GetOrCreateAsync("list", MakeAsync).AsTask())];
        using var gaveUp = new CancellationTokenSource();
        Task<List<int>> impatient = cache.GetOrCreateAsync("list", MakeAsync, cancellationToken: gaveUp.Token).AsTask();
        await gaveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => impatient);
        end.SetResult();
        List<int>[] lists = await Task.WhenAll(all);
        Assert.Equal(1, calls);
        lists[0].Add(3);
        Assert.Equal([1, 2], lists[1]);
        Assert.Equal([1, 2], await cache.GetOrCreateAsync("list", MakeAsync));

        Assert.Null(await cache.GetOrCreateAsync<string?>("null", static _ => new((string?)null)));
        Assert.Null(await cache.GetOrCreateAsync<string?>("null", static _ => new("another")));
        Assert.Equal((1, "a"), await cache.GetOrCreateAsync("tuple", static _ => new ValueTask<(int, string)>((1, "a"))));
        Assert.Equal((1, "a"), await cache.GetOrCreateAsync("tuple", static _ => new ValueTask<(int, string)>((2, "b"))));
        var onlyIfThere = new HybridCacheEntryOptions { Flags = HybridCacheEntryFlags.DisableUnderlyingData };
        Assert.Equal(0, await cache.GetOrCreateAsync("nowhere", static _ => new ValueTask<int>(7), onlyIfThere));
        await Assert.ThrowsAsync<InvalidDataException>(() => cache.GetOrCreateAsync<int>("broken", static _ => throw new InvalidDataException()).AsTask());
        Assert.Equal(7, await cache.GetOrCreateAsync("broken", static _ => new ValueTask<int>(7)));
    }

    private static HybridCache Of(Instance instance) => instance.Services.GetRequiredService<HybridCache>();

    private Task<Instance> StartAsync(string application) => Instance.StartAsync(
        members.ConnectionString, application, static (_, quorate) => quorate.AddHybridCache(static options => options.Patience = Eventually.Deadline));

    /// <summary>Gives another value each time it is asked.</summary>
    private sealed class Source
    {
        private int _last;

        public ValueTask<string> GetAsync(Instance instance) =>
            Of(instance).GetOrCreateAsync("k", _ => new ValueTask<string>($"{Interlocked.Increment(ref _last)}"), tags: Products);
    }
}
