namespace Quorate.Lab.Transfers;

/// <summary>What a client has learned about its transfer.</summary>
internal enum TransferOutcome
{
    /// <summary>It has committed.</summary>
    Acknowledged,

    /// <summary>The member has reported that nothing changed.</summary>
    Refused,

    /// <summary>It may have committed, or may still commit.</summary>
    Unknown,
}

/// <summary>Where transfers and audits are recorded.</summary>
internal enum Journal
{
    Topic,
    Queue,
}

/// <summary>One transaction that moves money between two accounts, and records that in both journals.</summary>
internal sealed record Transfer(long Number, int From, int To, int Amount)
{
    /// <summary>Its record and its message.</summary>
    public string Text => $"transfer {Number}: {Amount} from account {From} to account {To}";
}

/// <summary>One transaction that reads all accounts, and marks its place in both journals.</summary>
/// <param name="Number">From the same sequence as the numbers of transfers.</param>
/// <param name="Fence">
/// The clients had stopped waiting for all transfers below this number. They cannot commit after the audit.
/// </param>
internal sealed record Audit(long Number, long Fence)
{
    /// <summary>The start of its <see cref="Text"/>.</summary>
    public const string Prefix = "audit ";

    /// <summary>Its record and its message.</summary>
    public string Text { get; init; } = $"{Prefix}{Number}";
}
