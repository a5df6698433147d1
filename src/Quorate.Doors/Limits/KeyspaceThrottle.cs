using Quorate.Core;

namespace Quorate.Doors.Limits;

/// <summary>
/// Counts what the clients of a keyspace use on this member, and computes how long they must wait. Each door makes them
/// wait in its protocol's way. Without a limit it takes no lock and reads no clock. Thread-safe.
/// </summary>
/// <param name="name">The keyspace's name. The keyspace need not exist.</param>
/// <param name="keyspaces">Returns the member's current list, which has the limits.</param>
/// <param name="clock">The clock.</param>
internal sealed class KeyspaceThrottle(string name, Func<KeyspaceList> keyspaces, TimeProvider clock)
{
    /// <summary>The limit for the requests that wait in memory, because their connection cannot pause.</summary>
    public const int MaxHeldBytes = 32 * 1024 * 1024;

    /// <summary>How long a request waits if its protocol has an error that clients retry.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);

    /// <summary>The longest pause of a waiting request, after which it notices a change of the limits.</summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(250);

    private const int BytesPerHeldRequest = 4096; // For its stream, its task and its timer.
    private const int PiecesPerSecond = 16;
    private const int MinPieceBytes = 1024;
    private const double MaxSeconds = 1e9;

    private readonly Lock _gate = new();
    private readonly TokenBucket _requests = new();
    private readonly TokenBucket _bytes = new();
    private volatile KeyspaceList? _list;
    private volatile KeyspaceLimits _limits = KeyspaceLimits.None;
    private long _refilledAt;
    private long _heldBytes;

    /// <summary>The keyspace's name.</summary>
    public string Name => name;

    /// <summary>What its clients have used.</summary>
    public KeyspaceUsage Usage { get; } = new();

    /// <summary>The current limits.</summary>
    public KeyspaceLimits Limits => keyspaces() == _list ? _limits : ReadLimits();

    /// <summary>True if requests or bytes are limited.</summary>
    public bool IsLimited => Limits is not { RequestsPerSecond: 0, BytesPerSecond: 0 };

    /// <summary>The bytes of a long transfer that may pass between two calls of <see cref="Pace"/>.</summary>
    public int PieceBytes => Limits.BytesPerSecond is > 0 and var rate
        ? (int)Math.Clamp(rate / PiecesPerSecond, MinPieceBytes, int.MaxValue)
        : int.MaxValue;

    /// <summary>How long a request would wait if it arrived now.</summary>
    public TimeSpan Delay
    {
        get
        {
            if (!IsLimited) { return TimeSpan.Zero; }
            lock (_gate) { return TimeUntil((_requests.Take(0) + 1, _bytes.Take(0))); }
        }
    }

    /// <summary>Counts a connection until <see cref="Disconnect"/>. Returns false if there is no room for it.</summary>
    public bool TryConnect()
    {
        int limit = Limits.Connections;
        if (Usage.AddConnections(1) <= limit || limit == 0) { return true; }
        Disconnect();
        Usage.AddThrottled(ThrottleReason.Connections);
        return false;
    }

    /// <summary>Ends what <see cref="TryConnect"/> has begun.</summary>
    public void Disconnect() => Usage.AddConnections(-1);

    /// <summary>Counts a request and the bytes of it that are known, and returns its turn.</summary>
    public ThrottleTurn Admit(long bytes)
    {
        Usage.Add(requests: 1, bytes, sent: 0);
        return IsLimited ? Queue(requests: 1, bytes, waitsForRequests: true) : default;
    }

    /// <summary>Counts what does not wait. Later requests pay for it.</summary>
    public void Count(int requests = 0, long received = 0, long sent = 0)
    {
        Usage.Add(requests, received, sent);
        if (!IsLimited) { return; }
        lock (_gate)
        {
            Refill();
            _requests.Take(requests);
            _bytes.Take(received + sent);
        }
    }

    /// <summary>Returns the turn at which everything that was counted so far is paid for.</summary>
    /// <param name="bytesOnly">True to ignore the limit on requests, for the rest of a request that has begun.</param>
    public ThrottleTurn Pace(bool bytesOnly) => IsLimited ? Queue(requests: 0, bytes: 0, !bytesOnly) : default;

    /// <summary>Returns how long to pause before asking again. Zero ends the turn, because it has come.</summary>
    public TimeSpan PauseFor(ref ThrottleTurn turn)
    {
        if (!turn.MustWait) { return TimeSpan.Zero; }
        TimeSpan left = TimeSpan.Zero;
        if (IsLimited)
        {
            lock (_gate) { left = TimeUntil(turn.Places); }
        }

        if (left == TimeSpan.Zero) { End(ref turn); }
        return left < MaxPause ? left : MaxPause;
    }

    /// <summary>Gives up a turn that has not come, and returns its tokens.</summary>
    public void Cancel(ref ThrottleTurn turn)
    {
        if (!turn.MustWait) { return; }
        lock (_gate)
        {
            _requests.Add(turn.Tokens.Requests);
            _bytes.Add(turn.Tokens.Bytes);
        }

        End(ref turn);
    }

    /// <summary>Waits for a turn. A cancellation gives it up.</summary>
    public async ValueTask WaitAsync(ThrottleTurn turn, CancellationToken stop) =>
        await TryWaitAsync(turn, TimeSpan.MaxValue, stop).ConfigureAwait(false);

    /// <summary>Waits for a turn. Returns false, and gives it up, if it does not come in time.</summary>
    public async ValueTask<bool> TryWaitAsync(ThrottleTurn turn, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            for (TimeSpan pause; (pause = PauseFor(ref turn)) > TimeSpan.Zero;)
            {
                TimeSpan left = timeout - clock.GetElapsedTime(turn.Since);
                if (left <= TimeSpan.Zero) { return false; }
                pause = left < pause ? InMilliseconds(left.TotalSeconds) : pause;
                await Task.Delay(pause, clock, stop).ConfigureAwait(false);
            }

            return true;
        }
        finally
        {
            Cancel(ref turn);
        }
    }

    /// <summary>
    /// Waits like <see cref="TryWaitAsync"/> for a request that is in memory. It also returns false if the keyspace's
    /// waiting requests would exceed <see cref="MaxHeldBytes"/>. A single request may be larger.
    /// </summary>
    public async ValueTask<bool> TryHoldAsync(ThrottleTurn turn, long bytes, TimeSpan timeout, CancellationToken stop)
    {
        bytes += BytesPerHeldRequest;
        long held = Interlocked.Add(ref _heldBytes, bytes);
        try
        {
            bool hasRoom = held <= MaxHeldBytes || held == bytes;
            return await TryWaitAsync(turn, hasRoom ? timeout : TimeSpan.Zero, stop).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Add(ref _heldBytes, -bytes);
        }
    }

    // Timers count whole milliseconds.
    private static TimeSpan InMilliseconds(double seconds) =>
        TimeSpan.FromMilliseconds(Math.Ceiling(Math.Min(seconds, MaxSeconds) * 1000));

    private KeyspaceLimits ReadLimits()
    {
        lock (_gate)
        {
            KeyspaceList list = keyspaces();
            KeyspaceLimits limits = list.LimitsOf(name);
            if (limits != _limits)
            {
                Refill();
                _requests.SetRate(limits.RequestsPerSecond);
                _bytes.SetRate(limits.BytesPerSecond);
                _limits = limits;
            }

            _list = list;
            return limits;
        }
    }

    private ThrottleTurn Queue(int requests, long bytes, bool waitsForRequests)
    {
        ThrottleTurn turn;
        lock (_gate)
        {
            Refill();
            (double Requests, double Bytes) places =
                (waitsForRequests ? _requests.Take(requests) : 0, _bytes.Take(bytes));
            double forRequests = _requests.SecondsUntil(places.Requests);
            double forBytes = _bytes.SecondsUntil(places.Bytes);
            if (forRequests == 0 && forBytes == 0) { return default; }
            ThrottleReason reason = forRequests >= forBytes ? ThrottleReason.Requests : ThrottleReason.Bytes;
            turn = new(reason, _refilledAt, places, (requests, bytes));
        }

        Usage.AddThrottled(turn.Reason!.Value);
        return turn;
    }

    private void End(ref ThrottleTurn turn)
    {
        Usage.AddThrottledTime(turn.Reason!.Value, clock.GetElapsedTime(turn.Since));
        turn = default;
    }

    // The caller holds the lock, here and below.
    private TimeSpan TimeUntil((double Requests, double Bytes) places)
    {
        Refill();
        return InMilliseconds(Math.Max(_requests.SecondsUntil(places.Requests), _bytes.SecondsUntil(places.Bytes)));
    }

    private void Refill()
    {
        long now = clock.GetTimestamp();
        TimeSpan time = clock.GetElapsedTime(_refilledAt, now);
        _refilledAt = now;
        _requests.Refill(time);
        _bytes.Refill(time);
    }
}
