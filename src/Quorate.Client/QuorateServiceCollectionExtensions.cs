using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Quorate.Client;

/// <summary>Extension methods that register the client for dependency injection.</summary>
public static class QuorateServiceCollectionExtensions
{
    /// <summary>Registers a singleton <see cref="QuorateClient"/> and a <see cref="ServiceRegistry"/>.</summary>
    /// <remarks>
    /// If the options are invalid, the host fails to start with an <see cref="OptionsValidationException"/> that lists
    /// all problems.
    /// </remarks>
    public static IServiceCollection AddQuorateClient(this IServiceCollection services, Action<QuorateClientOptions> configure)
    {
        AddOptions(services, Options.DefaultName, configure);
        services.TryAddSingleton(static provider => new QuorateClient(provider.GetRequiredService<IOptions<QuorateClientOptions>>().Value));
        services.TryAddSingleton(static provider => new ServiceRegistry(provider.GetRequiredService<QuorateClient>()));
        return services;
    }

    /// <summary>
    /// Registers an additional client and registry as keyed services, for another cluster or keyspace. The key is also
    /// the name of the options.
    /// </summary>
    /// <inheritdoc cref="AddQuorateClient" path="/remarks"/>
    public static IServiceCollection AddKeyedQuorateClient(this IServiceCollection services, string key, Action<QuorateClientOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        AddOptions(services, key, configure);
        services.TryAddKeyedSingleton(
            key, static (provider, key) => new QuorateClient(provider.GetRequiredService<IOptionsMonitor<QuorateClientOptions>>().Get((string)key!)));
        services.TryAddKeyedSingleton(key, static (provider, key) => new ServiceRegistry(provider.GetRequiredKeyedService<QuorateClient>(key)));
        return services;
    }

    private static void AddOptions(IServiceCollection services, string name, Action<QuorateClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<QuorateClientOptions>(name).Configure(configure).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<QuorateClientOptions>, OptionsCheck>());
    }

    private sealed class OptionsCheck : IValidateOptions<QuorateClientOptions>
    {
        public ValidateOptionsResult Validate(string? name, QuorateClientOptions options)
        {
            string[] problems = [.. options.Problems()];
            return problems.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(problems);
        }
    }
}
