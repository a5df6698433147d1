namespace Quorate.Doors.Common;

/// <summary>
/// Counts by keyspace what is held of a limit. One keyspace may use all of it. The others then still get a reserve of
/// an eighth each, until the limit is exceeded by a quarter. Thread-safe.
/// </summary>
/// <param name="limit">The limit for all keyspaces together.</param>
internal sealed class FairLimit(long limit)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _held = new(StringComparer.Ordinal);
    private long _total;

    /// <summary>What all keyspaces hold.</summary>
    public long Total => Volatile.Read(ref _total);

    /// <summary>Returns what one keyspace holds.</summary>
    public long HeldBy(string keyspace)
    {
        lock (_gate) { return _held.GetValueOrDefault(keyspace); }
    }

    /// <summary>True if most of the limit is held, and a keyspace's reserve has room for an amount.</summary>
    public bool HasReserve(string keyspace, long amount) =>
        Total > limit / 2 && Total + amount <= limit + (limit / 4) && HeldBy(keyspace) + amount <= limit / 8;

    /// <summary>Counts an amount, or releases a negative one. Returns false if it does not fit.</summary>
    public bool TryAdd(string keyspace, long amount)
    {
        lock (_gate)
        {
            if (amount > 0 && _total + amount > limit && !HasReserve(keyspace, amount)) { return false; }
            Add(keyspace, amount);
            return true;
        }
    }

    /// <summary>Counts an amount even if it does not fit, or releases a negative one.</summary>
    public void Add(string keyspace, long amount)
    {
        if (amount == 0) { return; }
        lock (_gate)
        {
            _total += amount;
            if ((_held[keyspace] = _held.GetValueOrDefault(keyspace) + amount) == 0) { _held.Remove(keyspace); }
        }
    }
}
