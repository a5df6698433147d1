namespace Quorate.Doors.Limits;

/// <summary>
/// The keyspaces for which a client's connection counts until it ends. It is a feature of the connection. On a port
/// that keyspaces share, it counts for each one that it has used. Thread-safe.
/// </summary>
/// <param name="throttles">The member's throttles.</param>
internal sealed class ConnectionKeyspaces(KeyspaceThrottles throttles) : IDisposable
{
    private readonly Lock _gate = new();
    private volatile Dictionary<string, KeyspaceThrottle> _joined = []; // Replaced, never changed.
    private bool _hasEnded;

    /// <summary>True if the member knows a keyspace.</summary>
    public bool Exists(string keyspace) => throttles.Find(keyspace) is not null;

    /// <summary>True if the connection counts for a keyspace.</summary>
    public bool Has(string keyspace) => _joined.ContainsKey(keyspace);

    /// <summary>Counts the connection for a keyspace, if that exists. False if it is at its limit.</summary>
    public bool TryJoin(string keyspace) =>
        Has(keyspace) || throttles.Find(keyspace) is not { } throttle || TryJoin(throttle);

    /// <summary>Counts the connection for a keyspace. False if that is at its limit.</summary>
    public bool TryJoin(KeyspaceThrottle throttle)
    {
        lock (_gate)
        {
            if (_hasEnded || Has(throttle.Name)) { return true; }
            if (!throttle.TryConnect()) { return false; }
            _joined = new(_joined) { [throttle.Name] = throttle };
            return true;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            foreach (KeyspaceThrottle throttle in _joined.Values) { throttle.Disconnect(); }
            (_joined, _hasEnded) = ([], true);
        }
    }
}
