using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>
/// Extension methods that add a cluster, and the ASP.NET Core features that use it, to an application.
/// </summary>
public static partial class QuorateExtensions
{
    /// <summary>
    /// Adds a <see cref="QuorateClient"/> and a <see cref="ServiceRegistry"/>, configured from the application's
    /// configuration.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The section <c>Quorate</c> holds the properties of <see cref="QuorateClientOptions"/>. The endpoints can also
    /// come from the connection string <c>quorate</c>, separated by commas. A named client uses the section
    /// <c>Quorate:NAME</c> and the connection string <c>NAME</c>. If neither sets endpoints, the client inherits the
    /// settings of <c>Quorate</c>, which suits another keyspace of the same cluster.
    /// </para>
    /// <para>If the options are invalid, the host fails to start, and the message says where to set them.</para>
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <param name="name">The service key of both services, or null for none.</param>
    /// <param name="configure">Overrides the options from the configuration.</param>
    public static IQuorateBuilder AddQuorate(
        this IHostApplicationBuilder builder, string? name = null, Action<QuorateClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        void Configure(QuorateClientOptions options)
        {
            ClientSettings.Read(builder.Configuration, name, options);
            configure?.Invoke(options);
        }

        if (name is null) { builder.Services.AddQuorateClient(Configure); }
        else { builder.Services.AddKeyedQuorateClient(name, Configure); }
        builder.Services.AddSingleton<IValidateOptions<QuorateClientOptions>>(new SettingsHint(name));
        builder.Services.TryAddKeyedSingleton(name, (services, _) => new AppSpace(services, name));
        builder.Services.TryAddKeyedSingleton(name, (services, _) => new SharedLimits(services, name));
        return new QuorateBuilder(builder, name, Configure);
    }
}
