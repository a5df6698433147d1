using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Hosting;

/// <summary>Kills processes on request, and restarts every process that ends, as Kubernetes would.</summary>
internal sealed class Supervisor(
    DistributedApplicationModel model,
    ResourceNotificationService notifications,
    ResourceCommandService commands,
    IHostApplicationLifetime lifetime) : BackgroundService
{
    private const int DefaultSeconds = 5;

    private readonly ConcurrentDictionary<IResource, int> _downtimes = new();

    public CustomResourceSnapshot? StateOf(IResource resource) =>
        notifications.TryGetCurrentState(resource.Name, out ResourceEvent? current) ? current.Snapshot : null;

    public bool IsRunning(IResource resource) =>
        !_downtimes.ContainsKey(resource) && ProcessId(StateOf(resource)) is not null;

    /// <summary>Sends SIGKILL. Returns false if the process is not running.</summary>
    public bool Kill(IResource resource, int? seconds)
    {
        int downtime = Math.Clamp(seconds ?? DefaultSeconds, 0, 3600);
        if (ProcessId(StateOf(resource)) is not { } id || !_downtimes.TryAdd(resource, downtime)) { return false; }
        using var process = Process.GetProcessById(id);
        process.Kill();
        return true;
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(model.Resources.Processes()
        .Select(resource => KeepRunningAsync(resource, lifetime.ApplicationStopping)));

    private static int? ProcessId(CustomResourceSnapshot? state) => state?.State?.Text == KnownResourceStates.Running
        ? state.Properties.FirstOrDefault(static property => property.Name == "executable.pid")?.Value as int?
        : null;

    private static bool HasEnded(CustomResourceSnapshot? state) =>
        KnownResourceStates.TerminalStates.Contains(state?.State?.Text);

    private async Task KeepRunningAsync(ExecutableResource resource, CancellationToken stop)
    {
        while (true)
        {
            await notifications.WaitForResourceAsync(resource.Name, static change => HasEnded(change.Snapshot), stop);
            if (!_downtimes.TryRemove(resource, out int seconds))
            {
                seconds = DefaultSeconds;
                Console.WriteLine($"{resource.Name} has stopped, and restarts in {seconds} s. Its log has the reason.");
            }

            await Task.Delay(TimeSpan.FromSeconds(seconds), stop);
            if (HasEnded(StateOf(resource)))
            {
                await commands.ExecuteCommandAsync(resource, KnownResourceCommands.StartCommand, stop);
            }
        }
    }
}
