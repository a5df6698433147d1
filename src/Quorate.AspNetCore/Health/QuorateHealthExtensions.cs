using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate.AspNetCore;

/// <summary>Extension methods that add a health check for a cluster.</summary>
public static class QuorateHealthExtensions
{
    /// <summary>
    /// Adds a health check for the cluster. It reports healthy if linearizable reads succeed, degraded if only stale
    /// reads succeed, and <paramref name="failureStatus"/> otherwise.
    /// </summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The name of the check.</param>
    /// <param name="failureStatus">The status to report when no member responds. Default: unhealthy.</param>
    /// <param name="tags">
    /// The tags of the check. Default: <c>ready</c>. Do not add <c>live</c>, because restarting the application does
    /// not repair the cluster.
    /// </param>
    /// <param name="client">The name given to <c>AddQuorate</c>.</param>
    public static IHealthChecksBuilder AddQuorate(
        this IHealthChecksBuilder builder, string name = "quorate", HealthStatus? failureStatus = null, IEnumerable<string>? tags = null, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.TryAddKeyedSingleton(client, (services, _) => new QuorateHealthCheck(services.GetRequiredKeyedService<AppSpace>(client)));
        return builder.Add(new HealthCheckRegistration(
            name, services => services.GetRequiredKeyedService<QuorateHealthCheck>(client), failureStatus, tags ?? ["ready"]));
    }
}
