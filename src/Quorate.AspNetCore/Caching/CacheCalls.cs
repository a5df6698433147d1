using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>How a cache asks the cluster: briefly. What cannot be had in time costs a count and a warning a minute, but no request.</summary>
internal sealed class CacheCalls(QuorateCacheOptions options, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseBetweenWarnings = TimeSpan.FromMinutes(1);
    private static readonly Meter Meter = new("Quorate.AspNetCore");

    private static readonly Counter<long> Failures = Meter.CreateCounter<long>(
        "quorate.cache.failures", "{call}", "Cache calls that failed, so that an entry was not read or not stored.");

    private readonly Lock _gate = new();
    private long? _failed;
    private long? _warned;

    private bool IsResting
    {
        get { lock (_gate) { return _failed is { } then && time.GetElapsedTime(then) < Rest; } }
    }

    /// <summary>Asks, unless the cluster was out of reach a moment ago; a second time, and so another member, if half of the patience has brought nothing.</summary>
    /// <param name="call">Does no harm if it is carried out twice.</param>
    /// <param name="cancellationToken">Stops it.</param>
    /// <returns>Whether there is an answer, and the answer.</returns>
    public async ValueTask<(bool IsAnswered, T? Answer)> TryAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (IsResting)
        {
            Failures.Add(1);
            return default;
        }

        for (bool isFirst = true; ; isFirst = false)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            stop.CancelAfter(options.Timeout / 2);
            try
            {
                return (true, await call(stop.Token).ConfigureAwait(false));
            }
            catch (RefusedException e)
            {
                Failed(e.Message); // It answers: no reason to rest.
                return default;
            }
            catch (QuorateException e)
            {
                Failed(e.Message);
                lock (_gate) { _failed = time.GetTimestamp(); }
                return default;
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                if (isFirst) { continue; }
                Failed($"the call timed out after {options.Timeout.TotalSeconds:0.###} s");
                lock (_gate) { _failed = time.GetTimestamp(); }
                return default;
            }
        }
    }

    /// <summary>Counts, and says now and then, that an entry could not be found or stored.</summary>
    public void Failed(string reason)
    {
        Failures.Add(1);
        lock (_gate)
        {
            if (_warned is { } then && time.GetElapsedTime(then) < PauseBetweenWarnings) { return; }
            _warned = time.GetTimestamp();
        }

        logger.LogWarning(
            "The cache is bypassing the cluster: {Reason}. Further warnings are suppressed for one minute; the metric "
            + "quorate.cache.failures counts all failures.", reason);
    }
}
