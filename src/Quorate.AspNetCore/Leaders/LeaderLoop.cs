using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>Campaigns, does the work while it leads, resigns; again and again until the host stops.</summary>
/// <param name="election">The service's.</param>
/// <param name="name">Of the service.</param>
/// <param name="timeToLive">How long after the death of a leader the next one takes over.</param>
/// <param name="work">What only the leader does.</param>
/// <param name="logger">The service's.</param>
/// <param name="time">Time and timers.</param>
[SuppressMessage("Reliability", "CA1001", Justification = "A source without a timer holds nothing, and the work may still look at its token.")]
internal sealed class LeaderLoop(
    LeaderElection election, string name, TimeSpan timeToLive, Func<LeaderContext, CancellationToken, Task> work, ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan LeastPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MostPause = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    public void Start() => _running = Task.Run(RunAsync);

    /// <summary>Waits for the end of the work, and resigns.</summary>
    /// <param name="hurry">The host waits no longer. The work may go on until the process ends, so leadership is kept: its lease ends by itself.</param>
    public async Task StopAsync(CancellationToken hurry)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAny(_running, Task.Delay(Timeout.InfiniteTimeSpan, hurry)).ConfigureAwait(false);
    }

    private async Task RunAsync()
    {
        TimeSpan pause = LeastPause;
        while (!_stop.IsCancellationRequested)
        {
            long start = time.GetTimestamp();
            bool mayTryAgain = await LeadAsync().ConfigureAwait(false);
            if (mayTryAgain || time.GetElapsedTime(start) > MostPause) { pause = LeastPause; }
            await Task.Delay(pause, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = 2 * pause < MostPause ? 2 * pause : MostPause;
        }
    }

    // True: the cluster was away, which says nothing of the work; whoever comes first when it is back leads.
    private async Task<bool> LeadAsync()
    {
        try
        {
            Leadership leadership = await election.CampaignAsync(Environment.MachineName, timeToLive, _stop.Token).ConfigureAwait(false);
            await using (leadership.ConfigureAwait(false))
            {
                logger.LogInformation(
                    "{Service} is the leader on this instance, with fencing token {Token}.",
                    name, leadership.FencingToken);
                await WorkAsync(leadership).ConfigureAwait(false);
            }

            logger.LogInformation("{Service} has resigned on this instance.", name);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The host stops while this instance stands by.
        }
        catch (QuorateException e)
        {
            logger.LogWarning("{Service} cannot take part in its election and will retry: {Reason}", name, e.Message);
            return e is not RefusedException;
        }
        catch (Exception e)
        {
            // Thrown by what the service has registered with its token.
            logger.LogError(e, "{Service} failed while it was stopping.", name);
        }

        return false;
    }

    private async Task WorkAsync(Leadership leadership)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, leadership.Lost);
        var context = new LeaderContext(name, leadership.FencingToken, leadership.StillLeading);

        // On a thread of the pool: what it does before it first waits must not hold up the rest.
        Task working = Task.Run(() => work(context, stop.Token), CancellationToken.None);
        await Task.WhenAny(working, Task.Delay(Timeout.InfiniteTimeSpan, leadership.Lost)).ConfigureAwait(false);
        if (!working.IsCompleted)
        {
            await working.WaitAsync(timeToLive / 10, time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!working.IsCompleted)
            {
                logger.LogError(
                    "{Service} is still running, although another instance may now be the leader. It must stop when "
                    + "its token is canceled. This instance will not campaign until it has stopped.", name);
            }
        }

        try
        {
            await working.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // As it should.
        }
        catch (Exception e)
        {
            logger.LogError(e, "{Service} failed. This instance resigns and will campaign again after a delay.", name);
        }
    }
}
