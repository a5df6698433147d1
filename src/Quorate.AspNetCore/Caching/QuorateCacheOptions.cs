namespace Quorate.AspNetCore;

/// <summary>Options for a cache that is stored in the cluster.</summary>
public class QuorateCacheOptions
{
    /// <summary>
    /// How long a cache call waits for the cluster before it counts as a cache miss. Default: 1 s. After a timeout,
    /// the cache is bypassed for 1 s.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The former name of <see cref="Timeout"/>. Both properties share one value.</summary>
    public TimeSpan Patience
    {
        get => Timeout;
        set => Timeout = value;
    }

    internal static T Of<T>(Action<T>? configure)
        where T : QuorateCacheOptions, new()
    {
        var options = new T();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero, nameof(Timeout));
        return options;
    }
}
