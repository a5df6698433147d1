namespace Quorate.Kafka.Door;

/// <summary>
/// Limits how long a connection is served after its client has closed it. A wait for memory or for the keyspace's
/// limits suspends it, so that the last records of a producer with acks=0 are not dropped. Thread-safe.
/// </summary>
/// <param name="gone">Cancelled when the time is up.</param>
internal sealed class CloseDeadline(CancellationTokenSource gone)
{
    /// <summary>Long enough for admission and replication.</summary>
    public static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private bool _isClosed;
    private bool _isSuspended;

    /// <summary>The client has closed the connection.</summary>
    public void Start() => Set(ref _isClosed, true);

    /// <summary>The connection begins such a wait.</summary>
    public void Suspend() => Set(ref _isSuspended, true);

    /// <summary>The wait has ended, and the whole time starts again.</summary>
    public void Resume() => Set(ref _isSuspended, false);

    private void Set(ref bool flag, bool value)
    {
        lock (_gate)
        {
            flag = value;
            if (_isClosed) { gone.CancelAfter(_isSuspended ? Timeout.InfiniteTimeSpan : MaxTime); }
        }
    }
}
