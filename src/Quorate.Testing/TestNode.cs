using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Host;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Testing;

/// <summary>One node of a cluster: a whole server, which starts, stops and dies.</summary>
/// <param name="settings">The server's.</param>
/// <param name="doors">Where clients reach it.</param>
/// <param name="log">Gets its lines.</param>
/// <param name="links">Changes its links to the others.</param>
internal sealed class TestNode(ServerSettings settings, IReadOnlyList<DoorPlace> doors, INodeLog log, Func<Quorate.Node.Peers.PeerOptions, Quorate.Node.Peers.PeerOptions> links) : IAsyncDisposable
{
    private readonly DoorGate _gate = new(doors);
    private CancellationTokenSource? _stop;
    private Task<ExitCode>? _run;
    private ManualResetEventSlim? _paused;
    private TaskCompletionSource _ready = new();
    private bool _isHidden;

    /// <summary>Its name.</summary>
    public string Name => settings.Name;

    /// <summary>The clock of its timers. The test's clients do not skip time, so their connections stay open.</summary>
    public SkippingClock Time { get; } = new() { Connections = MemberClock.Real };

    /// <summary>Its wall clock.</summary>
    public TurnedClock Clock => field ??= new(Time);

    /// <summary>True if its files are never flushed to disk.</summary>
    public bool SkipsSync { get; init; }

    /// <summary>What runs; null while it is down.</summary>
    public NodeRuntime? Runtime { get; private set; }

    /// <summary>True while it runs and does what it is asked.</summary>
    public bool IsUp => Runtime is not null && _paused is null;

    /// <summary>Completes when it serves: it has found a leader, and caught up.</summary>
    public Task Ready => _ready.Task;

    /// <summary>True if it has stopped by itself, as it does if the cluster refuses its seed.</summary>
    public bool HasEnded => _run is { IsCompleted: true };

    /// <summary>Resets the cluster, and returns an error or null. It is set before the node is ready.</summary>
    public Func<CancellationToken, Task<string?>> Reset { get; private set; } = null!;

    /// <summary>Starts it. Ends when clients can connect.</summary>
    /// <exception cref="InvalidOperationException">It runs already, or ended at once; its log says why.</exception>
    public async Task StartAsync()
    {
        if (_run is not null) { throw new InvalidOperationException($"{Name} is already running"); }
        var listening = new TaskCompletionSource<NodeRuntime>(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource ready = _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationTokenSource stop = _stop = new();
        var surroundings = new ServerSurroundings
        {
            Machine = new NodeEnvironment
            {
                Clock = Clock,
                Time = Time,
                Files = SkipsSync ? static root => new RealFileSystem(root) { Durability = SyncMode.None } : null,
            },
            Links = links,
            IsGuest = true,
            Listening = listening.SetResult,
            Resettable = reset => Reset = reset,
            Ready = ready.SetResult,
        };
        Task<ExitCode> run = _run = Task.Run(() => ServerHost.RunAsync(settings, log, stop.Token, surroundings));
        if (await Task.WhenAny(listening.Task, run).ConfigureAwait(false) == run)
        {
            _run = null;
            throw new InvalidOperationException($"{Name} did not start: {await run.ConfigureAwait(false)}");
        }

        NodeRuntime runtime = await listening.Task.ConfigureAwait(false);
        lock (_gate)
        {
            Runtime = runtime;
            if (!_isHidden) { _gate.Open(); }
        }
    }

    /// <summary>Stops it as an operator would: requests end, and leadership is handed over.</summary>
    public async Task StopAsync()
    {
        Resume();
        await EndAsync().ConfigureAwait(false);
        _gate.Shut();
    }

    /// <summary>Ends it as kill -9 would.</summary>
    public async Task KillAsync()
    {
        _gate.Shut();
        Task dead = Runtime?.AbandonAsync() ?? Task.CompletedTask;
        Resume();
        await dead.ConfigureAwait(false);
        await EndAsync().ConfigureAwait(false);
    }

    /// <summary>Holds it, as SIGSTOP does.</summary>
    public void Pause()
    {
        if (Runtime is not { } runtime || _paused is not null) { return; }
        ManualResetEventSlim paused = _paused = new();
        _gate.Hold();
        _ = runtime.CallAsync(_ =>
        {
            paused.Wait();
            return true;
        });
    }

    /// <summary>Lets it go on.</summary>
    public void Resume()
    {
        _paused?.Set();
        _paused = null;
        _gate.Release();
    }

    /// <summary>Clients do not reach it, also if it is started anew.</summary>
    public void Hide()
    {
        lock (_gate)
        {
            _isHidden = true;
            _gate.Shut();
        }
    }

    /// <summary>Clients reach it if it runs.</summary>
    public void Show()
    {
        lock (_gate)
        {
            _isHidden = false;
            if (Runtime is not null) { _gate.Open(); }
        }
    }

    /// <summary>What a shard's clock shows; null if another node leads it, or none.</summary>
    public async Task<long?> ClockOfAsync(ShardId shard) => IsUp ? await CallAsync(core => core.ClockOf(shard)).ConfigureAwait(false) : null;

    /// <summary>Puts a shard's clock forward; see <see cref="NodeCore.AdvanceClock"/>.</summary>
    public async Task<bool> PassTimeAsync(ShardId shard, long until, long date) =>
        IsUp && await CallAsync(core => core.AdvanceClock(shard, until, date)).ConfigureAwait(false);

    /// <summary>The shards that it has.</summary>
    public ImmutableArray<ShardId> Shards => [.. (Runtime?.Statuses ?? []).Select(static status => status.Shard)];

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync().ConfigureAwait(false);
        _gate.Dispose();
    }

    private async Task<T?> CallAsync<T>(Func<NodeCore, T> function)
    {
        if (Runtime is not { } runtime) { return default; }
        try
        {
            return await runtime.CallAsync(function).WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            return default; // It has stopped or paused meanwhile. The caller asks again.
        }
    }

    private async Task EndAsync()
    {
        if (_run is not { } run) { return; }
        await _stop!.CancelAsync().ConfigureAwait(false);
        await run.ConfigureAwait(false);
        _stop.Dispose();
        (_run, _stop, Runtime) = (null, null, null);
    }
}
