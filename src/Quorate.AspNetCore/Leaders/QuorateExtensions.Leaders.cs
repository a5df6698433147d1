using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>Adds a service that runs on one instance of the application at a time.</summary>
    /// <typeparam name="TService">The service. Its constructor arguments come from dependency injection.</typeparam>
    /// <param name="builder">The result of <c>AddQuorate</c>, which selects the cluster for the election.</param>
    /// <param name="name">
    /// The name of the election, without '/'. The same class may be added under several names.
    /// </param>
    /// <param name="timeToLive">
    /// How long after the leader's process dies the next instance takes over. Default: 15 s.
    /// </param>
    public static IQuorateBuilder AddLeaderService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this IQuorateBuilder builder, string name, TimeSpan? timeToLive = null)
        where TService : LeaderBackgroundService
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);

        // Keys of "a" and "a/b" would wait in one queue.
        if (name.Contains('/')) { throw new ArgumentException($"'{name}' contains '/', which separates names in keys", nameof(name)); }
        TimeSpan lifetime = timeToLive ?? TimeSpan.FromSeconds(15);
        ArgumentOutOfRangeException.ThrowIfLessThan(lifetime, TimeSpan.FromSeconds(2), nameof(timeToLive));
        builder.Services.AddSingleton<IHostedService>(services =>
        {
            AppSpace space = services.GetRequiredKeyedService<AppSpace>(builder.Name);
            TService service = ActivatorUtilities.CreateInstance<TService>(services);
            service.Attach(
                space.Client.Election($"{space.Prefix}leaders/v1/{name}"), name, lifetime, services.GetRequiredService<ILogger<TService>>(), space.Time);
            return service;
        });
        return builder;
    }
}
