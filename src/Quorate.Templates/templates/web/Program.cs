using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Caching.Hybrid;
using Quorate.AspNetCore;

// Needs a cluster: "dotnet tool exec quorate dev" starts one where appsettings.json looks for it.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
IQuorateBuilder quorate = builder.AddQuorate();
quorate.AddConfiguration("config/QuorateWeb/");
quorate.AddHybridCache();
builder.Services.AddHealthChecks().AddQuorate();

WebApplication app = builder.Build();

// All instances share the settings and the cache. To change the greeting while they run:
// quorate kv put config/QuorateWeb/Greeting Servus
app.MapGet("/", async (IConfiguration settings, HybridCache cache, CancellationToken stop) =>
{
    string made = await cache.GetOrCreateAsync("made", static _ => ValueTask.FromResult($"{DateTime.UtcNow:T}"), cancellationToken: stop);
    return $"{settings["Greeting"] ?? "Hello"}, since {made}";
});

// Readiness checks the cluster. Liveness does not, because restarting this process would not repair the cluster.
app.MapHealthChecks("/health");
app.MapHealthChecks("/health/ready", new HealthCheckOptions { Predicate = static check => check.Tags.Contains("ready") });
app.MapHealthChecks("/health/live", new HealthCheckOptions { Predicate = static _ => false });
app.Run();
