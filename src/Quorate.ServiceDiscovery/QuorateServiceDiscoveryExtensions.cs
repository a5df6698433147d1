using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.ServiceDiscovery;
using Quorate.Client;

namespace Quorate.ServiceDiscovery;

/// <summary>Extension methods that add a cluster as a source of service discovery for <c>HttpClient</c>.</summary>
public static class QuorateServiceDiscoveryExtensions
{
    /// <summary>
    /// Resolves service names through the application's <see cref="ServiceRegistry"/>. For example,
    /// <c>https+http://shop</c> resolves to any instance of <c>shop</c>.
    /// </summary>
    /// <remarks>
    /// Call it in addition to <c>AddServiceDiscovery()</c>. Endpoints in the configuration take precedence. A name that
    /// is not registered is resolved as an ordinary host name. While the cluster is unreachable, the last known
    /// instances are used.
    /// </remarks>
    /// <param name="services">
    /// The services. They must contain a <see cref="ServiceRegistry"/>, which <c>AddQuorateClient</c> and
    /// <c>AddQuorate</c> add.
    /// </param>
    /// <param name="client">The service key of the registry, or null for the registry without a key.</param>
    public static IServiceCollection AddQuorateServiceEndpointProvider(this IServiceCollection services, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddServiceDiscoveryCore();
        services.AddSingleton<IServiceEndpointProviderFactory>(provider => new QuorateEndpointProviderFactory(
            provider.GetRequiredKeyedService<ServiceRegistry>(client), provider.GetRequiredService<ILogger<QuorateEndpointProvider>>()));
        return services;
    }
}
