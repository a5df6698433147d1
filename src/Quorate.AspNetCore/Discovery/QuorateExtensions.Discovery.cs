using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>
    /// Registers this instance in the <see cref="ServiceRegistry"/> while it is running, so that clients can discover
    /// it by the name of the service.
    /// </summary>
    /// <remarks>
    /// At shutdown, the instance is deregistered before its last requests finish. If its process dies, it stays
    /// registered for another 15 s.
    /// </remarks>
    /// <param name="builder">The result of <c>AddQuorate</c>, which selects the cluster.</param>
    /// <param name="service">The name of the service, without '/'.</param>
    /// <param name="address">
    /// The address at which clients reach this instance, for example <c>http://10.0.0.7:8080</c>. Default: the setting
    /// <c>Quorate:AdvertisedAddress</c>, or the first address that the application listens on, unless that is a
    /// wildcard address.
    /// </param>
    public static IQuorateBuilder Register(this IQuorateBuilder builder, string service, string? address = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(service);
        if (service.Contains('/')) { throw new ArgumentException($"'{service}' contains '/', which separates names in keys", nameof(service)); }
        builder.Services.AddSingleton<IHostedService>(services => new OfferedInstance(
            services.GetRequiredKeyedService<ServiceRegistry>(builder.Name), service,
            address ?? services.GetRequiredService<IConfiguration>()["Quorate:AdvertisedAddress"], services.GetService<IServer>(),
            services.GetRequiredService<ILogger<OfferedInstance>>()));
        return builder;
    }
}
