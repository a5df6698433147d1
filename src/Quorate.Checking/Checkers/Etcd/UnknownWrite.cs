namespace Quorate.Checking.Checkers.Etcd;

/// <summary>
/// A write of unknown outcome, which took effect either once or not at all. It is a request that got no response, or
/// the expiry of a lease.
/// </summary>
/// <param name="invoked">The earliest time at which the write can have taken effect.</param>
internal abstract class UnknownWrite(long invoked)
{
    /// <summary>The earliest time at which the write can have taken effect.</summary>
    public long Invoked { get; } = invoked;

    /// <summary>The revision that the write created, or 0 if it could not be inferred from responses.</summary>
    public long Revision { get; set; }

    /// <summary>True if the write may set the key to the value. A null value matches any value.</summary>
    public abstract bool MayPut(string key, string? value);

    /// <summary>True if the write may delete the key.</summary>
    public abstract bool MayDelete(string key);

    /// <summary>The keys and values that the write may set.</summary>
    public abstract IEnumerable<(string Key, string Value)> Puts();

    /// <summary>The keys that the write may delete.</summary>
    public abstract IEnumerable<KeySpan> Deletes();

    /// <summary>A put, delete or transaction that was not answered.</summary>
    public sealed class Request(EtcdOperation operation) : UnknownWrite(operation.Invoked)
    {
        /// <summary>The operation.</summary>
        public EtcdOperation Operation { get; } = operation;

        public override bool MayPut(string key, string? value) => RequestEffects.Puts(Operation.Request).Any(p => p.Key == key && (value is null || p.Value == value));

        public override bool MayDelete(string key) =>
            RequestEffects.Deletes(Operation.Request).Any(d => d.Contains(key));

        public override IEnumerable<(string Key, string Value)> Puts() => RequestEffects.Puts(Operation.Request);

        public override IEnumerable<KeySpan> Deletes() => RequestEffects.Deletes(Operation.Request);
    }

    /// <summary>
    /// The expiry of a lease, which deletes all attached keys in one revision. A lease id expires at most once in a
    /// history.
    /// </summary>
    public sealed class LeaseExpiry(long lease, long invoked) : UnknownWrite(invoked)
    {
        private readonly HashSet<string> _keys = [];

        /// <summary>The lease.</summary>
        public long Lease { get; } = lease;

        /// <summary>Records that the key may be attached to the lease.</summary>
        public void Attach(string key) => _keys.Add(key);

        public override bool MayPut(string key, string? value) => false;

        public override bool MayDelete(string key) => _keys.Contains(key);

        public override IEnumerable<(string Key, string Value)> Puts() => [];

        public override IEnumerable<KeySpan> Deletes() => _keys.Select(k => new KeySpan(k, null));
    }
}

/// <summary>The possible effects of a request, across all branches of its transactions.</summary>
internal static class RequestEffects
{
    /// <summary>All puts in the request, in order.</summary>
    public static IEnumerable<EtcdRequest.Put> AllPuts(EtcdRequest request) => request switch
    {
        EtcdRequest.Put put => [put],
        EtcdRequest.Txn txn => txn.Success.Concat(txn.Failure).SelectMany(AllPuts),
        _ => [],
    };

    /// <summary>The keys and values that the request could set.</summary>
    public static IEnumerable<(string Key, string Value)> Puts(EtcdRequest request) => AllPuts(request).Select(p => (p.Key, p.Value));

    /// <summary>The keys that the request could delete.</summary>
    public static IEnumerable<KeySpan> Deletes(EtcdRequest request) => request switch
    {
        EtcdRequest.Delete delete => [delete.Span],
        EtcdRequest.Txn txn => txn.Success.Concat(txn.Failure).SelectMany(Deletes),
        _ => [],
    };

    /// <summary>
    /// Returns a history's writes of unknown outcome, including one possible expiry for each lease that a put uses.
    /// </summary>
    public static UnknownWrite[] FindUnknownWrites(EtcdOperation[] operations)
    {
        var leases = new SortedDictionary<long, UnknownWrite.LeaseExpiry>();
        foreach (EtcdOperation operation in operations.OrderBy(o => o.Invoked))
        {
            if (operation.Source.Outcome == HistoryOutcome.Failed) { continue; }
            foreach (EtcdRequest.Put put in AllPuts(operation.Request).Where(p => p.Lease != 0))
            {
                if (!leases.TryGetValue(put.Lease, out UnknownWrite.LeaseExpiry? lease))
                {
                    leases.Add(put.Lease, lease = new UnknownWrite.LeaseExpiry(put.Lease, operation.Invoked));
                }

                lease.Attach(put.Key);
            }
        }

        return [.. operations.Where(o => o.IsUnknownWrite).Select(o => new UnknownWrite.Request(o)), .. leases.Values];
    }
}
