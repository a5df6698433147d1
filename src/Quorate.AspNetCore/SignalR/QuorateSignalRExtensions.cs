using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

namespace Quorate.AspNetCore;

/// <summary>Extension methods that use a cluster as a SignalR backplane.</summary>
public static class QuorateSignalRExtensions
{
    /// <summary>Adds a backplane, so that hubs reach the clients of all instances.</summary>
    /// <remarks>
    /// All clients of a hub receive messages in the same order, even if the cluster loses its leader. Delivery is at
    /// most once. Clients need sticky sessions, unless they use only WebSockets and skip negotiation. While the cluster
    /// is unreachable, sending throws, except to a single connection on the same instance. The backplane is designed
    /// for a few thousand messages per second in total.
    /// </remarks>
    /// <param name="builder">The application's SignalR builder.</param>
    /// <param name="client">The name given to <c>AddQuorate</c>.</param>
    public static ISignalRServerBuilder AddQuorate(this ISignalRServerBuilder builder, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSingleton(services => new HubSpace(services.GetRequiredKeyedService<AppSpace>(client)));
        builder.Services.AddSingleton(typeof(HubLifetimeManager<>), typeof(QuorateHubLifetimeManager<>));
        return builder;
    }
}
