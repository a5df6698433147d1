using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The replicas that wait to apply entries. The queue serves the keyspace that has used the least apply time relative
/// to its weight, regardless of the keyspace's number of shards (start-time fair queueing; Goyal, Vin and Cheng, 1996).
/// </summary>
internal sealed class ApplyQueue
{
    private readonly Dictionary<ShardId, Account> _accounts = [];
    private readonly PriorityQueue<Account, (long Used, long Order)> _waiting = new();
    private Account? _current; // Non-null only between Dequeue and Charge.
    private long _virtualTime;
    private long _nextSequence;

    /// <summary>True if no replica waits.</summary>
    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Adds a replica, unless the replica is already queued.</summary>
    public void Add(Replica replica, KeyspaceList keyspaces)
    {
        if (replica.IsInApplyQueue) { return; }
        replica.IsInApplyQueue = true;
        ShardId keyspace = keyspaces.Find(replica.Shard)?.Shard ?? replica.Shard;
        if (!_accounts.TryGetValue(keyspace, out Account? account)) { _accounts.Add(keyspace, account = new()); }
        account.Replicas.Enqueue(replica);
        if (account.Replicas.Count > 1) { return; }

        // A keyspace earns no credit while it is idle.
        account.VirtualTime = Math.Max(account.VirtualTime, _virtualTime);
        account.Weight = keyspaces.LimitsOf(keyspace).Weight;
        _waiting.Enqueue(account, (account.VirtualTime, _nextSequence++));
    }

    /// <summary>
    /// Removes and returns the next replica. The caller must call <see cref="Charge"/> before any other method.
    /// </summary>
    public Replica Dequeue()
    {
        Invariant.Holds(_current is null, $"the previous replica was not charged");
        _current = _waiting.Dequeue();
        _virtualTime = _current.VirtualTime;
        Replica replica = _current.Replicas.Dequeue();
        replica.IsInApplyQueue = false;
        return replica;
    }

    /// <summary>Charges the apply time of the last dequeued replica to that replica's keyspace.</summary>
    public void Charge(long microseconds)
    {
        Account account = _current!;
        _current = null;
        account.VirtualTime += microseconds * KeyspaceLimits.DefaultWeight / account.Weight;
        if (account.Replicas.Count > 0) { _waiting.Enqueue(account, (account.VirtualTime, _nextSequence++)); }
    }

    /// <summary>Drops the accounts of keyspaces that have no waiting replica.</summary>
    public void Trim()
    {
        foreach ((ShardId keyspace, Account account) in _accounts)
        {
            if (account.Replicas.Count == 0) { _accounts.Remove(keyspace); }
        }
    }

    private sealed class Account
    {
        public Queue<Replica> Replicas { get; } = [];

        // The microseconds that the keyspace has used, scaled by the inverse of its weight.
        public long VirtualTime { get; set; }

        public int Weight { get; set; }
    }
}
