using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorate.Client;

namespace Quorate.Server;

/// <summary>Extension methods that embed a Quorate server in an application.</summary>
public static class QuorateServerExtensions
{
    /// <summary>
    /// Runs a server in this process for the lifetime of the host. Add it before the services that use it, so that it
    /// stops last.
    /// </summary>
    /// <remarks>
    /// The startup of the host completes when clients can connect. It does not wait for a leader, because the first of
    /// three members would then wait for the others. The health check <c>quorate-server</c>, with the tag <c>ready</c>,
    /// reports when the server is ready. If the server fails permanently (a failed disk write, corrupt files), the
    /// check becomes unhealthy, the exit code of the process is set, and the application stops. A registered
    /// <see cref="QuorateClient"/> without endpoints connects to this server.
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <param name="configure">
    /// Configures the server. If the options are invalid, the host fails to start and lists all problems.
    /// </param>
    /// <exception cref="InvalidOperationException">The application already has a server.</exception>
    public static IHostApplicationBuilder AddQuorateServer(this IHostApplicationBuilder builder, Action<QuorateServerOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        IServiceCollection services = builder.Services;
        if (services.Any(static service => service.ServiceType == typeof(EmbeddedServer)))
        {
            throw new InvalidOperationException(
                "AddQuorateServer was already called; an application can have only one server");
        }

        var options = new QuorateServerOptions();
        configure(options);
        services.AddSingleton(provider => new EmbeddedServer(
            options, provider.GetRequiredService<ILoggerFactory>().CreateLogger("Quorate.Server"), provider.GetRequiredService<IHostApplicationLifetime>()));
        services.AddHostedService(static provider => provider.GetRequiredService<EmbeddedServer>());
        services.AddHealthChecks().Add(new HealthCheckRegistration("quorate-server", static provider => provider.GetRequiredService<EmbeddedServer>(), failureStatus: null, ["ready"]));
        services.AddTransient<IPostConfigureOptions<QuorateClientOptions>>(static provider => new PostConfigureOptions<QuorateClientOptions, EmbeddedServer>(
            name: null, // Those with a name too.
            provider.GetRequiredService<EmbeddedServer>(),
            static (client, server) =>
            {
                if (client.Endpoints.Count == 0) { client.Endpoints.Add(server.ClientUrl); }
            }));
        return builder;
    }
}
