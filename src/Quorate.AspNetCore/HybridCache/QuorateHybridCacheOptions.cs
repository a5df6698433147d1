namespace Quorate.AspNetCore;

/// <summary>Options for the hybrid cache.</summary>
public sealed class QuorateHybridCacheOptions : QuorateCacheOptions
{
    /// <summary>The lifetime of an entry that specifies none. Default: 5 minutes. The maximum is 1 day.</summary>
    public TimeSpan Expiration { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>The maximum size of this instance's local cache, in bytes. Default: 256 MiB.</summary>
    public long LocalBytes { get; set; } = 256 * 1024 * 1024;

    /// <summary>
    /// If true, an instance serves its local entries while the cluster is unreachable, although they may have been
    /// invalidated. By default, it computes the values again.
    /// </summary>
    public bool ServesStale { get; set; }
}
