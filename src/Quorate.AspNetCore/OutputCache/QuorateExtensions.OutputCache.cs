using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quorate.AspNetCore;

public static partial class QuorateExtensions
{
    /// <summary>
    /// Stores the output cache in the cluster, shared by all instances. Call it before or after ASP.NET Core's
    /// <c>AddOutputCache()</c>.
    /// </summary>
    /// <remarks>
    /// While the cluster is unreachable, pages are rendered on every request, and an eviction throws. A page is cached
    /// for at most 1 day.
    /// </remarks>
    public static IQuorateBuilder AddOutputCache(this IQuorateBuilder builder, Action<QuorateCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        QuorateCacheOptions options = QuorateCacheOptions.Of(configure);
        builder.Services.AddHttpContextAccessor();
        builder.Services.AddSingleton<IOutputCacheStore>(services =>
        {
            AppSpace space = services.GetRequiredKeyedService<AppSpace>(builder.Name);
            var store = new TaggedStore(space, "output/v1", options, services.GetRequiredService<ILogger<QuorateOutputCacheStore>>());
            return new QuorateOutputCacheStore(store, services.GetRequiredService<IHttpContextAccessor>(), space.Time);
        });
        return builder;
    }
}
