using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Settings;

namespace Quorate.Server;

/// <summary>The server of an application, from the start of the host to its end.</summary>
internal sealed class EmbeddedServer : IHostedService, IHealthCheck, IDisposable
{
    // A server that has failed does not know what is on its disk: only a new process may look.
    private static readonly ConcurrentDictionary<string, string> Failed = new(StringComparer.Ordinal);

    private readonly Lazy<ServerSettings> _settings;
    private readonly HostLog _log;
    private readonly IHostApplicationLifetime _application;
    private readonly CancellationTokenSource _stop = new();
    private Task<ExitCode>? _run;
    private volatile NodeRuntime? _node;
    private volatile string _objection = "the server has not started yet";
    private bool _isDisposed;

    public EmbeddedServer(QuorateServerOptions options, ILogger logger, IHostApplicationLifetime application)
    {
        _settings = new(() => EmbeddedSettings.Read(options));
        _log = new HostLog(logger);
        _application = application;
    }

    /// <summary>Where clients connect.</summary>
    public Uri ClientUrl => new(_settings.Value.AdvertiseClientUrls[0].Text);

    /// <summary>What runs, once clients can connect.</summary>
    internal NodeRuntime? Node => _node;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ServerSettings settings = _settings.Value;
        string directory = Path.GetFullPath(settings.DataDir);
        if (Failed.TryGetValue(directory, out string? reason))
        {
            throw new InvalidOperationException(
                $"the server on {directory} has failed in this process; restart the process before using the directory "
                + $"again: {reason}");
        }

        foreach (string warning in settings.Warnings()) { _log.Write(LogSeverity.Warning, "setting", new LogField("message", warning)); }
        var listening = new TaskCompletionSource<NodeRuntime>(TaskCreationOptions.RunContinuationsAsynchronously);
        var surroundings = new ServerSurroundings { IsGuest = true, Listening = listening.SetResult, Ready = () => _objection = "" };
        _objection = "the server has not found the other members yet";
        Task<ExitCode> run = _run = Task.Run(() => ServerHost.RunAsync(settings, _log, _stop.Token, surroundings), CancellationToken.None);
        if (await Task.WhenAny(listening.Task, run).WaitAsync(cancellationToken).ConfigureAwait(false) == run)
        {
            throw new InvalidOperationException($"the Quorate server did not start: {_log.LastError ?? $"{await run.ConfigureAwait(false)}"}");
        }

        _node = await listening.Task.ConfigureAwait(false);
        _ = WatchAsync(run, directory);
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        if (_run is { } run) { await ((Task)run).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); }
    }

    /// <inheritdoc/>
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        bool hasNoLeader = _objection.Length == 0 && _node is { } node
            && node.StatusOf(node.ClusterShard) is not { Leader.IsNone: false };
        string objection = hasNoLeader ? "the server has no leader" : _objection;
        if (objection.Length == 0 && _node?.Problems.FirstOrDefault(static one => one.Keyspace is null) is { } problem)
        {
            objection = problem.Reason;
        }

        return Task.FromResult(objection.Length == 0 ? HealthCheckResult.Healthy() : new HealthCheckResult(context.Registration.FailureStatus, objection));
    }

    /// <summary>Called once for each service that it is.</summary>
    public void Dispose()
    {
        if (_isDisposed) { return; }
        _isDisposed = true;
        _stop.Cancel(); // A host whose start has failed stops nobody.
        _stop.Dispose();
    }

    // Nobody has asked it to end: it failed, or its member was removed from the cluster. Then the application may go on as a client.
    private async Task WatchAsync(Task<ExitCode> run, string directory)
    {
        ExitCode code = ExitCode.Failed;
        try
        {
            code = await run.ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _log.Write(LogSeverity.Error, "fatal", new LogField("reason", e.ToString()));
        }

        _node = null;
        _objection = code == ExitCode.Ok ? "the server has stopped" : _log.LastError ?? "the server has failed";
        if (code == ExitCode.Ok) { return; }
        Failed[directory] = _objection;
        Environment.ExitCode = (int)code;
        _application.StopApplication();
    }
}
