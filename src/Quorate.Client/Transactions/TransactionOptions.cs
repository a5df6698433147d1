namespace Quorate.Client;

/// <summary>The options of a transaction across keyspaces.</summary>
public sealed record TransactionOptions
{
    /// <summary>
    /// True to allow the transaction inside the callback of another one. It then commits in every run of that callback,
    /// and also if the other transaction aborts. Default: false, so it throws <see cref="NestedTransactionException"/>.
    /// </summary>
    public bool Independent { get; init; }
}
