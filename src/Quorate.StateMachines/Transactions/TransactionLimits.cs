namespace Quorate.StateMachines.Transactions;

/// <summary>The limits and times of transactions. All replicas must agree on them, so they are constants.</summary>
public static class TransactionLimits
{
    /// <summary>The maximum number of shards in one transaction.</summary>
    public const int MaxShards = 128;

    /// <summary>The maximum number of operations in one request, and also of its conditions.</summary>
    public const int MaxOperations = 128;

    /// <summary>The maximum size of all parts of one transaction.</summary>
    public const int MaxBytes = 4 * 1024 * 1024;

    /// <summary>The maximum size of the results of one prepared part.</summary>
    public const int MaxResultBytes = 16 * 1024 * 1024;

    /// <summary>The maximum size of the results that a coordinator keeps for a repeated request.</summary>
    public const int MaxKeptResultBytes = 64 * 1024;

    /// <summary>The maximum number of locks in one shard.</summary>
    public const int MaxLocks = 10_000;

    /// <summary>The age at which recovery asks for the outcome of a prepared part.</summary>
    public const long StaleMilliseconds = 2000;

    /// <summary>The age at which a prepared part is reported, and at which recovery removes a commit record.</summary>
    public const long OverdueMilliseconds = 10_000;

    /// <summary>The time after which a gate opens by itself.</summary>
    public const long GateMilliseconds = 2000;

    /// <summary>The minimum time for which a coordinator keeps the outcome of a request that has an id.</summary>
    public const long ClientIdMilliseconds = 10 * 60 * 1000;
}
