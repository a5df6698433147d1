using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Healthy: the cluster has a majority. Degraded: one member answers alone. All who ask within a second share an answer.</summary>
internal sealed class QuorateHealthCheck(AppSpace space) : IHealthCheck
{
    private static readonly TimeSpan Age = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1); // For each of the reads.

    private readonly Lock _gate = new();
    private Task<HealthCheckResult>? _last;
    private long _asked;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        lock (_gate)
        {
            if (_last is null || space.Time.GetElapsedTime(_asked) >= Age)
            {
                _asked = space.Time.GetTimestamp();
                _last = AskAsync(context.Registration.FailureStatus);
            }

            return _last.WaitAsync(cancellationToken);
        }
    }

    private async Task<HealthCheckResult> AskAsync(HealthStatus failure)
    {
        KvClient kv = space.Client.Kv.WithTimeout(Patience);
        string key = space.Prefix + "health"; // Nobody writes it: that there is an answer is what counts.
        try
        {
            try
            {
                await kv.GetAsync(key).ConfigureAwait(false);
            }
            catch (UnavailableException)
            {
                await kv.GetAsync(key).ConfigureAwait(false); // Of another member: the first may be the one that is away.
            }

            return HealthCheckResult.Healthy("a linearizable read succeeded");
        }
        catch (UnavailableException e)
        {
            try
            {
                await kv.GetAsync(key, new RangeOptions { Serializable = true }).ConfigureAwait(false);
                return HealthCheckResult.Degraded($"the cluster has no quorum: only stale reads succeed ({e.Message})");
            }
            catch (QuorateException)
            {
                return new(failure, e.Message);
            }
        }
        catch (QuorateException e)
        {
            return new(failure, e.Message);
        }
    }
}
