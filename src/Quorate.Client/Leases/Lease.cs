using System.Diagnostics.CodeAnalysis;
using Quorate.Client.Calls;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>
/// A lease that is renewed automatically until it is disposed of. When it expires or is revoked, all keys attached to
/// it are deleted together.
/// </summary>
[SuppressMessage("Reliability", "CA2213", Justification = "Lost stays usable after the lease's end.")]
public sealed class Lease : IAsyncDisposable
{
    private readonly CallPipeline _calls;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private readonly Task _renewing;
    private readonly LeaseJudge _judge; // Changed by the renewing task alone, under the lock.
    private bool _isLost;
    private bool _isDisposed;

    internal Lease(CallPipeline calls, long id, TimeSpan ttl, Moment sent)
    {
        (_calls, Id, TimeToLive, _judge) = (calls, id, ttl, new LeaseJudge(ttl, sent));
        _time = calls.Options.Time;
        _timer = _time.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Check();
        _renewing = Task.Run(RenewAsync);
    }

    /// <summary>The id of the lease. Set <see cref="PutOptions.LeaseId"/> to attach a key to it.</summary>
    public long Id { get; }

    /// <summary>
    /// The TTL: how long the lease lasts without renewal. The server may grant more than was requested.
    /// </summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>
    /// Canceled before any server can expire the lease, provided that clock rates differ by at most 10%. It is also
    /// canceled when the lease is disposed of. Work that depends on the lease must stop then. A paused process cannot
    /// be notified in time; see "What a lock does not guarantee" in <see cref="LockHandle"/>.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>How long the lease is guaranteed to last if no further renewal succeeds.</summary>
    public TimeSpan Remaining
    {
        get
        {
            lock (_gate)
            {
                TimeSpan left = _judge.Left(_calls.Moment);
                return left > TimeSpan.Zero && !_lost.IsCancellationRequested ? left : TimeSpan.Zero;
            }
        }
    }

    /// <summary>
    /// True if the lease is guaranteed to be valid now. The property reads the clocks, so it is correct even if no
    /// timer could run.
    /// </summary>
    public bool IsAlive
    {
        get
        {
            Check();
            return !_lost.IsCancellationRequested;
        }
    }

    /// <summary>
    /// Stops renewing the lease, cancels <see cref="Lost"/>, and revokes the lease. If no server is reachable, the
    /// lease expires at the end of its TTL.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_isDisposed) { return; }
            _isDisposed = true;
        }

        await _stop.CancelAsync().ConfigureAwait(false);
        try
        {
            await _lost.CancelAsync().ConfigureAwait(false);
        }
        finally
        {
            // What a callback of Lost threw goes to the caller; the lease is given back all the same.
            await GiveBackAsync().ConfigureAwait(false);
        }
    }

    private async ValueTask GiveBackAsync()
    {
        await _renewing.ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
        _stop.Dispose();
        try
        {
            TimeSpan most = TimeToLive < _calls.Options.AttemptTimeout ? TimeToLive : _calls.Options.AttemptTimeout;
            await _calls.CallAsync(
                Rpcs.LeaseRevoke, new Proto.LeaseRevokeRequest { ID = Id }, Repeat.Idempotently, most, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is QuorateException or ObjectDisposedException)
        {
            // Gone already, or it will be when its time is up; the client may be disposed of too.
        }
    }

    // Fires Lost if it is time, else comes back when it will be.
    private void Check()
    {
        lock (_gate)
        {
            if (_isDisposed || _isLost) { return; }
            TimeSpan left = _judge.Left(_calls.Moment);
            if (left > TimeSpan.Zero)
            {
                // A timer counts in milliseconds and may fire a fraction early, and takes no more than 49 days; then it is set again.
                _timer.Change(TimeSpan.FromMilliseconds(Math.Min(left.TotalMilliseconds + 1, int.MaxValue)), Timeout.InfiniteTimeSpan);
                return;
            }
        }

        Lose();
    }

    private void Lose()
    {
        lock (_gate)
        {
            if (_isDisposed || _isLost) { return; }
            _isLost = true;
        }

        QuorateTelemetry.LeasesLost.Add(1);
        _ = _lost.CancelAsync(); // Callbacks run elsewhere: they may wait for locks, or throw.
    }

    private async Task RenewAsync()
    {
        try
        {
            while (!_lost.IsCancellationRequested)
            {
                await Task.Delay(_judge.Pause, _time, _stop.Token).ConfigureAwait(false);
                if (!IsAlive) { return; }
                await RenewOnceAsync().ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // Disposed of.
        }
    }

    private async Task RenewOnceAsync()
    {
        Moment sent = _calls.Moment;
        try
        {
            Proto.LeaseKeepAliveResponse answer = await _calls.CallAsync(
                Rpcs.LeaseKeepAlive, new Proto.LeaseKeepAliveRequest { ID = Id }, Repeat.Freely, _judge.Interval, _stop.Token, _judge.AttemptTime)
                .ConfigureAwait(false);
            lock (_gate) { _judge.Renewed(sent, TimeSpan.FromSeconds(Math.Max(0, answer.TTL))); }
            Check();
        }
        catch (Exception e) when (e is QuorateException or ObjectDisposedException)
        {
            lock (_gate) { _judge.Failed(); }
        }
    }
}
