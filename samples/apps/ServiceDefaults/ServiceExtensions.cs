using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Quorate.Client;
using StackExchange.Redis;

namespace ServiceDefaults;

/// <summary>The setup that all services of the reference applications share.</summary>
public static class ServiceExtensions
{
    private static readonly string[] Untraced = ["/health", "/api/cluster", "/api/processes", "/demo"];

    /// <summary>Adds telemetry, health checks and a Redis connection that opens on first use.</summary>
    public static WebApplicationBuilder AddServiceDefaults(this WebApplicationBuilder builder)
    {
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("System.Net.Http", LogLevel.Warning);
        builder.Services.AddHealthChecks();
        builder.Services.AddSingleton<HostControl>();
        builder.Services.AddSingleton<IConnectionMultiplexer>(_ => ConnectionMultiplexer.Connect(
            $"{builder.Configuration.GetConnectionString("quorate-redis")},abortConnect=false"));
        if (string.IsNullOrEmpty(builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"])) { return builder; }

        string application = builder.Environment.ApplicationName.Split('.')[0];
        builder.Services.AddOpenTelemetry()
            .WithLogging(null, static logs => logs.IncludeFormattedMessage = true)
            .WithMetrics(metrics => metrics
                .AddMeter(application, $"{application}.*")
                .AddAspNetCoreInstrumentation()
                .AddHttpClientInstrumentation()
                .AddQuorateInstrumentation())
            .WithTracing(tracing => tracing
                .AddSource(application, $"{application}.*")
                .AddAspNetCoreInstrumentation(static options =>
                    options.Filter = static http => !Untraced.Any(path => http.Request.Path.StartsWithSegments(path)))
                .AddHttpClientInstrumentation()
                .AddQuorateInstrumentation())
            .UseOtlpExporter();
        return builder;
    }

    /// <summary>Maps /health, and answers 503 when a request fails because the cluster is unavailable.</summary>
    public static WebApplication MapDefaultEndpoints(this WebApplication app)
    {
        app.Use(static async (http, next) =>
        {
            try
            {
                await next(http);
            }
            catch (Exception e)
                when (e is QuorateException or RedisException or TimeoutException && !http.Response.HasStarted)
            {
                // The outcome is unknown, so the caller repeats the request. Handlers must be idempotent.
                http.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
                await http.Response.WriteAsync(e.Message);
            }
        });
        app.MapHealthChecks("/health");
        return app;
    }
}
