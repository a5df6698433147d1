using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>The options of a transaction across keyspaces.</summary>
public sealed record TransactionOptions
{
    /// <summary>
    /// The caller's name for the work, such as an order number. Within 10 minutes, at most one transaction with this id
    /// commits, and the others throw <see cref="AlreadyCommittedException"/>. Any client of the same user can pass it
    /// to <see cref="QuorateClient.ResolveAsync"/>. It has at most 256 bytes. Default: none.
    /// </summary>
    public string? Id
    {
        get;
        init
        {
            if (value is not null) { TransactionOutcomes.CheckId(value); }
            field = value;
        }
    }

    /// <summary>
    /// True to allow the transaction inside the callback of another one. It then commits in every run of that callback,
    /// and also if the other transaction aborts. Default: false, so it throws <see cref="NestedTransactionException"/>.
    /// </summary>
    public bool Independent { get; init; }
}
