namespace Quorate.Doors.Transactions;

/// <summary>What the console counts besides the outcomes of transactions.</summary>
internal enum TransactionDetail
{
    /// <summary>A transaction that counts as committed has only read.</summary>
    Read,

    /// <summary>The server has run a transaction again.</summary>
    Retry,

    /// <summary>A refusal because a part is malformed or does not fit the data.</summary>
    Invalid,

    /// <summary>A refusal because a keyspace, table, topic or queue does not exist.</summary>
    Missing,

    /// <summary>A refusal because the request exceeds a limit of size.</summary>
    TooLarge,

    /// <summary>A refusal because a login or a permission is missing.</summary>
    Denied,

    /// <summary>A refusal because of a quota, a full disk or an alarm.</summary>
    NoSpace,

    /// <summary>A refusal because of an earlier request with the same id or idempotency key.</summary>
    Duplicate,
}
