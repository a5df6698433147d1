using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Quorate.AspNetCore;
using Quorate.Client;
using StackExchange.Redis;

// The AppHost provides the connection strings, and the address of the dashboard that receives the telemetry.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddQuorate();
builder.Services.AddSingleton<IConnectionMultiplexer>(_ =>
    ConnectionMultiplexer.Connect($"{builder.Configuration.GetConnectionString("redis")},abortConnect=false"));
builder.Services.AddHealthChecks().AddQuorate();
builder.Services.AddOpenTelemetry()
    .WithTracing(tracing => tracing.AddAspNetCoreInstrumentation().AddQuorateInstrumentation())
    .WithMetrics(metrics => metrics.AddAspNetCoreInstrumentation().AddQuorateInstrumentation())
    .UseOtlpExporter();

WebApplication app = builder.Build();

// One commit changes a Redis key and an etcd key. Select "Kill the leader" in the dashboard, and reload the page.
app.MapGet("/", async (QuorateClient quorate, CancellationToken stop) =>
{
    PendingResult<RedisReply>? visits = null;
    await quorate.RunTransactionAsync(transaction =>
    {
        visits = transaction.Redis("redis").Execute("INCR", "visits");
        transaction.Etcd("default").Put("last-visit", $"{DateTime.UtcNow:O}");
        return Task.CompletedTask;
    }, stop);
    return $"Visit {visits!.Value}. A Redis client reads the same number at /visits.";
});
app.MapGet("/visits", async (IConnectionMultiplexer redis) => (long)await redis.GetDatabase().StringGetAsync("visits"));
app.MapHealthChecks("/health");
app.Run();
