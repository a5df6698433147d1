using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>Adds a <see cref="HybridCache"/> whose removals invalidate the local caches of all instances.</summary>
    /// <remarks>
    /// After a removal returns, a connected instance may serve the old value until the invalidation reaches it. A
    /// disconnected instance serves it for at most 2 s. While the cluster is unreachable, values are computed on every
    /// call, and a removal throws.
    /// </remarks>
    public static IQuorateBuilder AddHybridCache(this IQuorateBuilder builder, Action<QuorateHybridCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        QuorateHybridCacheOptions options = QuorateCacheOptions.Of(configure);
        builder.Services.AddSingleton<HybridCache>(services =>
        {
            AppSpace space = services.GetRequiredKeyedService<AppSpace>(builder.Name);
            var store = new TaggedStore(space, "hybrid/v1", options, services.GetRequiredService<ILogger<QuorateHybridCache>>());
            return new QuorateHybridCache(store, new HybridSerializers(services), options, space.Time);
        });
        return builder;
    }
}
