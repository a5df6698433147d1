namespace Quorate.Client;

/// <summary>How a transaction across keyspaces has ended.</summary>
public sealed class TransactionResult
{
    internal TransactionResult(bool committed, int runs, string sessionToken) =>
        (Committed, Runs, SessionToken) = (committed, runs, sessionToken);

    /// <summary>
    /// False if a condition that the callback required was false, or a receipt that it acknowledged was stale. The
    /// transaction then changed nothing.
    /// </summary>
    public bool Committed { get; }

    /// <summary>How often the callback ran.</summary>
    public int Runs { get; }

    /// <summary>The token for a <see cref="Session"/> that sees the transaction's writes to etcd keyspaces.</summary>
    public string SessionToken { get; }

    /// <summary>Why it has not committed. Null after a commit, and if the message of a consumer was stale.</summary>
    internal ConditionFailedException? Failure { get; init; }
}

/// <summary>The callback has called <see cref="QuorateTransaction.Abort"/>. Nothing was written.</summary>
public class TransactionAbortedException : QuorateException
{
    internal TransactionAbortedException(string reason)
        : base(StatusCode.Aborted, $"The transaction was aborted: {reason}", Outcome.NothingHappened) =>
        Reason = reason;

    /// <summary>The reason that the callback gave, or a description of the false condition.</summary>
    public string Reason { get; }
}

/// <summary>A required condition was false, or an acknowledged receipt was stale. Nothing was written.</summary>
public sealed class ConditionFailedException : TransactionAbortedException
{
    internal ConditionFailedException(string keyspace, string reason)
        : base(reason) => Keyspace = keyspace;

    /// <summary>The keyspace of the condition.</summary>
    public string Keyspace { get; }
}

/// <summary>A transaction with the same <see cref="TransactionOptions.Id"/> has already committed.</summary>
public sealed class AlreadyCommittedException : QuorateException
{
    internal AlreadyCommittedException(string id)
        : base(StatusCode.AlreadyExists, $"The transaction '{id}' has already committed.", Outcome.NothingHappened) =>
        Id = id;

    /// <summary>The caller's id.</summary>
    public string Id { get; }
}
