using System.Globalization;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Quorate.AspNetCore;

/// <summary>The behavior of a rate limit while the cluster is unreachable.</summary>
public enum LimitWithoutCluster
{
    /// <summary>Each instance permits its share: the limit divided by the last known number of instances.</summary>
    LocalShare,

    /// <summary>All requests are rejected.</summary>
    Reject,
}

/// <summary>Rate limits that all instances of an application share, for use with <c>AddRateLimiter</c>.</summary>
public static class QuorateLimit
{
    /// <summary>
    /// Limits the requests per window across all instances. The limit is never exceeded, but slightly fewer requests
    /// may be permitted.
    /// </summary>
    /// <remarks>
    /// Only the cluster's clock is used. A window starts with the first request after the previous window has ended. A
    /// rejection reports when the window ends (<see cref="MetadataName.RetryAfter"/>).
    /// </remarks>
    /// <param name="http">The request.</param>
    /// <param name="key">
    /// The partition key, such as a user. Policies with the same key, limit and window share their permits. To separate
    /// them, include the name of the policy in the key.
    /// </param>
    /// <param name="permits">The maximum number of requests per window.</param>
    /// <param name="window">The length of the window in whole seconds, at least 2 s.</param>
    /// <param name="withoutCluster">The behavior while the cluster is unreachable.</param>
    /// <param name="client">The name given to <c>AddQuorate</c>.</param>
    public static RateLimitPartition<string> FixedWindow(
        HttpContext http, string key, int permits, TimeSpan window, LimitWithoutCluster withoutCluster = LimitWithoutCluster.LocalShare, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(http);
        ArgumentNullException.ThrowIfNull(key);
        ArgumentOutOfRangeException.ThrowIfLessThan(permits, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(window, TimeSpan.FromSeconds(2));
        if (window.Ticks % TimeSpan.TicksPerSecond != 0)
        {
            throw new ArgumentOutOfRangeException(
                nameof(window), window, "the window must be a whole number of seconds");
        }

        SharedLimits limits = http.RequestServices.GetRequiredKeyedService<SharedLimits>(client);
        string name = string.Create(CultureInfo.InvariantCulture, $"{permits}/{window.TotalSeconds}/{key}");
        return RateLimitPartition.Get(name, name => new ClusterRateLimiter(limits, name, permits, window, withoutCluster));
    }
}
