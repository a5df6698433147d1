using Microsoft.Extensions.Configuration;

namespace Quorate.Client;

/// <summary>
/// A configuration source that reads settings from keys and reloads them when a key changes. The part of a key after
/// the prefix is the name of the setting, with '/' in place of ':'.
/// </summary>
public sealed class QuorateConfigurationSource : IConfigurationSource
{
    /// <summary>The options for the connection to the cluster.</summary>
    public QuorateClientOptions Client { get; } = new();

    /// <summary>The prefix of the keys that hold settings, for example <c>config/shop/</c>.</summary>
    public string Prefix { get; set; } = "config/";

    /// <summary>
    /// If true, the application starts without these settings when the cluster cannot be read in time, and loads them
    /// later. By default, startup fails.
    /// </summary>
    public bool IsOptional { get; set; }

    /// <summary>
    /// A file that caches the last settings that were read, so that the application can start while the cluster is
    /// unreachable. The file may contain secrets, and only the user of this process can access it. Null disables it.
    /// </summary>
    public string? CacheFile { get; set; }

    /// <summary>The timeout for the initial load. Default: 10 s.</summary>
    public TimeSpan LoadTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => new QuorateConfigurationProvider(this);
}

/// <summary>Extension methods that add configuration stored in a cluster.</summary>
public static class QuorateConfigurationExtensions
{
    /// <summary>Adds the keys under a prefix as settings that reload automatically.</summary>
    /// <exception cref="ArgumentException">
    /// Thrown when the configuration is built, if the options are invalid.
    /// </exception>
    /// <exception cref="UnavailableException">
    /// Thrown when the configuration is built, if the cluster cannot be read, the
    /// <see cref="QuorateConfigurationSource.CacheFile"/> does not exist yet, and the source is not optional.
    /// </exception>
    public static IConfigurationBuilder AddQuorate(this IConfigurationBuilder builder, Action<QuorateConfigurationSource> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(configure);
    }
}
