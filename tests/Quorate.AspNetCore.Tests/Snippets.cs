using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Quorate.Client;
using Quorate.ServiceDiscovery;

namespace Quorate.AspNetCore.Tests;

/// <summary>The code of docs/dotnet/aspnetcore.md, compiled and not run.</summary>
internal static class Snippets
{
    public static IQuorateBuilder Add(WebApplicationBuilder builder)
    {
        IQuorateBuilder quorate = builder.AddQuorate();
        builder.AddQuorate("cache", static options => options.Keyspace = "cache").AddDistributedCache().AddHybridCache();
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToQuorate();
        quorate.Register("shop");
        quorate.AddConsumer<Billing>(MessageSource.Topic("kafka", "orders", group: "billing"));
        quorate.AddConfiguration("config/shop/", static source => source.CacheFile = "/var/lib/shop/settings.json");
        return quorate;
    }

    public sealed class Billing : IMessageHandler
    {
        public async Task HandleAsync(
            ConsumedMessage message, QuorateTransaction transaction, CancellationToken cancellationToken) =>
            transaction.Redis("redis").ListRightPush("to-bill", message.Text);
    }

    public static void Health(WebApplicationBuilder builder, WebApplication app)
    {
        builder.Services.AddHealthChecks().AddQuorate();
        app.MapHealthChecks("/health/ready", new HealthCheckOptions { Predicate = static check => check.Tags.Contains("ready") });
    }

    public static void Limit(WebApplicationBuilder builder)
    {
        builder.Services.AddRateLimiter(static options =>
        {
            options.RejectionStatusCode = 429;
            options.AddPolicy("api", static http => QuorateLimit.FixedWindow(
                http, key: http.User.Identity?.Name ?? "", permits: 100, window: TimeSpan.FromSeconds(10)));
        });

        WebApplication app = builder.Build();
        app.UseRateLimiter();
        app.MapGet("/orders", static () => "ok").RequireRateLimiting("api");
    }

    public static void Discover(WebApplicationBuilder builder)
    {
        builder.Services.AddQuorateClient(static options => options.Endpoints.Add(new Uri("http://127.0.0.1:2379")));
        builder.Services.AddServiceDiscovery().AddQuorateServiceEndpointProvider();
        builder.Services.AddHttpClient("shop", static http => http.BaseAddress = new Uri("https+http://shop")).AddServiceDiscovery();
    }

    public static async Task<Product> CacheAsync(HybridCache cache, int id)
    {
        Product product = await cache.GetOrCreateAsync($"product/{id}", stop => LoadAsync(id, stop), tags: ["products"]);
        await cache.RemoveByTagAsync("products");
        return product;
    }

    private static ValueTask<Product> LoadAsync(int id, CancellationToken stop) => stop.IsCancellationRequested ? throw new OperationCanceledException(stop) : new(new Product(id));

    public sealed record Product(int Id);

    public sealed class NightlyReport(QuorateClient client) : LeaderBackgroundService
    {
        protected override async Task ExecuteAsync(LeaderContext leader, CancellationToken stop)
        {
            while (true)
            {
                await Task.Delay(TimeSpan.FromHours(24), stop);
                await client.Kv.CommitAsync(Txn.If(leader.StillLeading).Then(Op.Put("reports/last", "tonight")), stop);
            }
        }
    }
}
