using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Describes the leadership that a service holds. Tests can create their own.</summary>
/// <param name="Name">The name that the service was added with.</param>
/// <param name="FencingToken">
/// A number that is larger for each later leader. Send it with writes to other systems, so that they can reject the
/// writes of an earlier leader.
/// </param>
/// <param name="StillLeading">
/// A comparison that succeeds only while this leadership lasts. It is evaluated atomically with the transaction that
/// contains it.
/// </param>
public sealed record LeaderContext(string Name, long FencingToken, Compare StillLeading);

/// <summary>
/// A background service that runs on one instance of the application, while the other instances stand by.
/// </summary>
/// <remarks>
/// <para>Add it with <see cref="QuorateExtensions.AddLeaderService{TService}"/>, which sets up its election.</para>
/// <para>
/// <b>Two instances can overlap</b>, because a paused process notices late that it has lost the leadership. Protect
/// data in the cluster with <see cref="LeaderContext.StillLeading"/>, and data elsewhere with
/// <see cref="LeaderContext.FencingToken"/>.
/// </para>
/// </remarks>
public abstract class LeaderBackgroundService : IHostedService
{
    private LeaderLoop? _loop;

    /// <summary>Starts the campaign. The startup of the host does not wait for the election.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        LeaderLoop loop = _loop ?? throw new InvalidOperationException(
            $"{GetType().Name} has no election: add it with quorate.AddLeaderService, not with AddHostedService");
        loop.Start();
        return Task.CompletedTask;
    }

    /// <summary>Stops the work and then resigns, so that the next instance takes over immediately.</summary>
    public Task StopAsync(CancellationToken cancellationToken) => _loop?.StopAsync(cancellationToken) ?? Task.CompletedTask;

    /// <summary>
    /// Runs each time this instance is elected. When the method returns or throws, the instance resigns and campaigns
    /// again after a delay.
    /// </summary>
    /// <param name="leader">The current leadership.</param>
    /// <param name="stop">
    /// Canceled when the host stops, or a tenth of the lease's TTL before another instance can become the leader. The
    /// work must stop then.
    /// </param>
    protected abstract Task ExecuteAsync(LeaderContext leader, CancellationToken stop);

    internal void Attach(LeaderElection election, string name, TimeSpan timeToLive, ILogger logger, TimeProvider time) =>
        _loop = new LeaderLoop(election, name, timeToLive, ExecuteAsync, logger, time);
}
