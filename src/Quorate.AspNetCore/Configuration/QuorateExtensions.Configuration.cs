using Quorate.Client;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>
    /// Adds the keys under a prefix to the application's configuration. They override earlier sources and reload when
    /// they change.
    /// </summary>
    /// <param name="builder">
    /// The result of <c>AddQuorate</c>. The client's settings must already be in the configuration.
    /// </param>
    /// <param name="prefix">
    /// The prefix of the keys. With <c>config/shop/</c>, the key <c>config/shop/Limits/Orders</c> is the setting
    /// <c>Limits:Orders</c>.
    /// </param>
    /// <param name="configure">Sets what happens if the cluster cannot be read. By default, startup fails.</param>
    /// <exception cref="UnavailableException">The cluster cannot be read, and the source is not optional.</exception>
    public static IQuorateBuilder AddConfiguration(this IQuorateBuilder builder, string prefix, Action<QuorateConfigurationSource>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(prefix);
        if (builder is not QuorateBuilder ours)
        {
            throw new ArgumentException("the builder must be the one that AddQuorate returned", nameof(builder));
        }

        ours.Host.Configuration.AddQuorate(source =>
        {
            ours.Configure(source.Client);
            source.Prefix = prefix;
            configure?.Invoke(source);
        });
        return builder;
    }
}
