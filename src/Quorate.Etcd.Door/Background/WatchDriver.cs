using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>Calls a hub when there is something to tell: on the thread pool, woken by the node's loop.</summary>
internal sealed class WatchDriver : IAsyncDisposable
{
    private const string TaskName = "etcd-watches";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly EtcdService _service;
    private readonly Supervisor _supervisor;
    private readonly WakeSignal _signal = new();
    private readonly IDisposable _subscription;
    private readonly ITimer _progress;
    private readonly ITimer _retry;
    private readonly Task _running;
    private volatile bool _isStopping;

    public WatchDriver(EtcdService service, RpcServiceOptions options)
    {
        _service = service;
        _supervisor = options.Node.Supervisor;
        _subscription = options.Node.Subscribe(options.Shard, Published);
        TimeSpan interval = options.WatchProgressInterval;
        MemberClock time = options.Node.Time;
        _progress = time.CreateTimer(_ => Guarded(service.Watches.TellProgress), null, interval, interval);
        _retry = time.CreateTimer(_ => _signal.Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _running = _supervisor.RunAsync(TaskName, RunAsync);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        await _progress.DisposeAsync().ConfigureAwait(false);
        _isStopping = true;
        _signal.Wake();
        await _running.ConfigureAwait(false);
        await _retry.DisposeAsync().ConfigureAwait(false);
    }

    // On the node's loop.
    private void Published()
    {
        // Against WatchHub.Add: either it sees what was published, or we see that somebody watches.
        Interlocked.MemoryBarrier();
        if (_service.Watches.HasWatchers) { _signal.Wake(); }
    }

    private async Task RunAsync()
    {
        while (!_isStopping)
        {
            await _signal.WaitAsync().ConfigureAwait(false);
            if (_isStopping) { return; }

            // Nothing else may be published for long: what was not told must not wait for it.
            if (!Guarded(_service.Watches.Advance)) { _retry.Change(RetryDelay, Timeout.InfiniteTimeSpan); }
        }
    }

    private bool Guarded(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (Exception e)
        {
            // A disk that does not read, or a bug: it is in the log.
            _service.Served.Failed("/etcdserverpb.Watch/Watch", e);
            _supervisor.Report(TaskName, e);
            return false;
        }
    }
}
