using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>How a transaction across slots has ended.</summary>
/// <param name="Status">Done if it has committed. Of all other statuses only Unknown leaves that open.</param>
/// <param name="Error">The error for the client, if it was refused.</param>
internal sealed record CommitResult(TransactionStatus Status, string Error = "")
{
    /// <summary>The result of a transaction that has committed.</summary>
    public static readonly CommitResult Done = new(TransactionStatus.Done);

    /// <summary>The result of a transaction that a shard has no room for.</summary>
    public static readonly CommitResult NoSpace = new(
        TransactionStatus.NoSpace,
        "OOM command not allowed when used memory > 'maxmemory'. A shard has reached its memory limit or its quota, or "
        + "a disk is nearly full: delete keys, raise the limit, or add space.");

    /// <summary>The replies of each shard's commands; null if they were lost, or if it has effects.</summary>
    public Dictionary<ShardId, ReadOnlyMemory<byte>>? Replies { get; init; }

    /// <summary>True if a false condition is one of WATCH.</summary>
    public bool IsWatchBroken { get; init; }

    /// <summary>True if some of its commands may succeed without the others.</summary>
    public bool IsAtLimit =>
        Status is TransactionStatus.Invalid or TransactionStatus.LacksMemory or TransactionStatus.NoSpace;

    /// <summary>The result of a transaction that has run out of time, and has changed nothing.</summary>
    public static CommitResult GivenUp(TransactionStatus status) => new(status, status switch
    {
        TransactionStatus.Moved => CommandSlot.Elsewhere,
        TransactionStatus.Unavailable => OutcomeErrors.NoLeader,
        _ => "TRYAGAIN other clients have kept locking or changing these keys, or the cluster has stalled; nothing "
            + "was done",
    });

    /// <summary>The result of a transaction that could not read a shard.</summary>
    public static CommitResult Unread(RequestOutcome outcome) => OutcomeErrors.Of(outcome) is { } error
        ? new(TransactionStatus.Unavailable, error)
        : GivenUp(TransactionStatus.Unavailable);
}
