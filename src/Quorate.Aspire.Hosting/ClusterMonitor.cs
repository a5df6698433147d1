using System.Diagnostics;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>Derives the state, health and leader of a cluster from its members.</summary>
internal sealed partial class ClusterMonitor(QuorateResource cluster) : IHealthCheck
{
    private volatile bool _hasFormed;

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        bool[] answers = await Task.WhenAll(cluster.Members.Select(member => member.IsReadyAsync(cancellationToken)))
            .ConfigureAwait(false);
        int ready = answers.Count(static isReady => isReady);
        if (ready == answers.Length) { _hasFormed = true; }

        // Readiness includes a linearizable read, so one ready member proves a quorum.
        HealthStatus status = _hasFormed && ready > 0 ? HealthStatus.Healthy : HealthStatus.Unhealthy;
        return new(status, $"{ready} of {answers.Length} members are ready.");
    }

    /// <summary>Publishes the state of the cluster and its protocols until the AppHost stops.</summary>
    public async Task RunAsync(InitializeResourceEvent start, CancellationToken stop)
    {
        IResource[] protocols =
        [
            .. start.Services.GetRequiredService<DistributedApplicationModel>().Resources
                .OfType<QuorateProtocolResource>().Where(protocol => protocol.Parent == cluster),
        ];
        string?[] states = new string?[cluster.Members.Count];
        ILogger terminal = start.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Quorate.Aspire.Hosting");
        bool hasStarted = false;
        await foreach (ResourceEvent change in start.Notifications.WatchAsync(stop).ConfigureAwait(false))
        {
            if (change.Resource is not QuorateMemberResource member || !cluster.Members.Contains(member)) { continue; }
            if (states[member.Index] == change.Snapshot.State?.Text) { continue; }
            states[member.Index] = change.Snapshot.State?.Text;
            if (states[member.Index] == KnownResourceStates.FailedToStart)
            {
                // A resource's log appears only in the dashboard, and the AppHost's log in the terminal.
                LogNotStarted(start.Logger, member.Name, member.Command);
                if (states.Count(static one => one == KnownResourceStates.FailedToStart) == 1)
                {
                    LogNotStarted(terminal, member.Name, member.Command);
                }
            }

            int running = Array.IndexOf(states, KnownResourceStates.Running);
            if (running >= 0 && !hasStarted)
            {
                hasStarted = true;
                foreach (IResource resource in protocols.Prepend(cluster))
                {
                    var available = new ConnectionStringAvailableEvent(resource, start.Services);
                    await start.Eventing.PublishAsync(available, stop).ConfigureAwait(false);
                }
            }

            string? state = running >= 0 ? KnownResourceStates.Running
                : states.All(static one => KnownResourceStates.TerminalStates.Contains(one)) ? states[0]
                : states.All(static one => one == KnownResourceStates.NotStarted) ? KnownResourceStates.NotStarted
                : KnownResourceStates.Starting;
            await start.Notifications.PublishUpdateAsync(cluster, snapshot => snapshot with
            {
                State = state,
                Urls = running < 0 ? [] : [ConsoleLink(cluster.Members[running])],
            }).ConfigureAwait(false);
            foreach (IResource protocol in protocols)
            {
                await start.Notifications.PublishUpdateAsync(protocol, snapshot => snapshot with { State = state })
                    .ConfigureAwait(false);
            }
        }
    }

    public async Task<ExecuteCommandResult> KillLeaderAsync(ExecuteCommandContext context)
    {
        var notifications = context.Services.GetRequiredService<ResourceNotificationService>();
        if (await cluster.FindLeaderAsync("default", context.CancellationToken).ConfigureAwait(false) is not { } leader
            || !notifications.TryGetCurrentState(leader.Name, out ResourceEvent? current)
            || current.Snapshot.State?.Text != KnownResourceStates.Running
            || current.Snapshot.Properties.FirstOrDefault(static one => one.Name == "executable.pid")?.Value
                is not int id)
        {
            return CommandResults.Failure("The cluster has no leader. Start its stopped members, and try again.");
        }

        // Aspire's own stop command sends SIGTERM, on which a leader hands over instead of crashing.
        using var process = Process.GetProcessById(id);
        process.Kill();
        return CommandResults.Success($"Killed {leader.Name}. It rejoins the cluster when it is started again.");
    }

    public async Task<ExecuteCommandResult> ResetAsync(ExecuteCommandContext context)
    {
        await cluster.ResetAsync(rootPassword: null, context.CancellationToken).ConfigureAwait(false);
        return CommandResults.Success();
    }

    private static UrlSnapshot ConsoleLink(QuorateMemberResource member) =>
        new("console", member.ConsoleUrl, IsInternal: false) { DisplayProperties = new("Console") };

    [LoggerMessage(
        LogLevel.Error,
        "The member {Member} could not run '{Command}'. Install the server with 'dotnet tool install --global Quorate' "
        + "and put it on the PATH, or pass its path to WithExecutable.")]
    private static partial void LogNotStarted(ILogger logger, string member, string command);
}
