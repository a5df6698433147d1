namespace Quorate.Rpc.Routing;

/// <summary>
/// Lets the HTTP/1.1 request of a forwarded connection finish while this member stops. The member does not parse the
/// connection, so it goes by which side has sent last. Thread-safe.
/// </summary>
internal sealed class RoutedTransfer : IAsyncDisposable
{
    /// <summary>The silence after which a response counts as complete.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(2);

    private const long Busy = long.MaxValue;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _ended = new();
    private readonly CancellationToken _stops;
    private readonly TimeProvider _time;
    private readonly CancellationTokenRegistration _stopping;
    private ITimer? _timer;
    private volatile bool _isAnswered = true;
    private long _idleFrom = long.MinValue;

    /// <param name="time">The clock.</param>
    /// <param name="stops">Cancelled when this member stops.</param>
    public RoutedTransfer(TimeProvider time, CancellationToken stops)
    {
        (_time, _stops) = (time, stops);
        _stopping = stops.Register(() => _timer = time.CreateTimer(_ => Check(), null, TimeSpan.Zero, CheckInterval));
    }

    /// <summary>Cancelled when this member stops and no request is in progress.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Notes that the client sends bytes. A new request ends the connection of a member that stops.</summary>
    public void ClientSends()
    {
        if (_isAnswered && _stops.IsCancellationRequested) { _ended.Cancel(); }
        _isAnswered = false;
    }

    /// <summary>Notes that bytes of a response are about to go to the client.</summary>
    public void ServerSends(ReadOnlySpan<byte> bytes)
    {
        Volatile.Write(ref _idleFrom, Busy);
        _isAnswered = !bytes.EndsWith(" 100 Continue\r\n\r\n"u8);
    }

    /// <summary>Notes that the client has taken them.</summary>
    public void ServerHasSent() =>
        Volatile.Write(ref _idleFrom, _time.GetTimestamp() + ((long)Silence.TotalSeconds * _time.TimestampFrequency));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.DisposeAsync().ConfigureAwait(false);
        if (_timer is not null) { await _timer.DisposeAsync().ConfigureAwait(false); }
        _ended.Dispose();
    }

    private void Check()
    {
        if (_isAnswered && _time.GetTimestamp() >= Volatile.Read(ref _idleFrom)) { _ended.Cancel(); }
    }
}
