using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>An error of <c>POST /v1/transactions</c>.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">The name by which programs recognize it.</param>
/// <param name="Message">Whole sentences for people.</param>
internal sealed record TransactionError(int Status, string Code, string Message)
{
    /// <summary>Nothing happened, and the same request may succeed later.</summary>
    public bool IsTransient => Status == 429;

    /// <summary>The current epoch of the request's idempotency key, if the request had another one.</summary>
    public int? Epoch { get; init; }

    /// <summary>The reason under which the console counts it, if it is a refusal.</summary>
    public TransactionDetail Reason => Status switch
    {
        401 or 403 => TransactionDetail.Denied,
        413 => TransactionDetail.TooLarge,
        422 => TransactionDetail.Duplicate,
        507 => TransactionDetail.NoSpace,
        _ => Status == 404 || MissingTarget.In(this) is not null
            ? TransactionDetail.Missing
            : TransactionDetail.Invalid,
    };

    public static TransactionError Invalid(string message) => new(400, "invalid", message);

    public static TransactionError Unauthenticated(string message) => new(401, "unauthenticated", message);

    public static TransactionError Denied(string message) => new(403, "permission-denied", message);

    public static TransactionError TooLarge(string message) => new(413, "too-large", message);

    public static TransactionError Unavailable(string reason) =>
        new(429, "unavailable", $"{reason} This request changed nothing. Send it again.");

    public static TransactionError Unknown(bool hasId) => new(
        503, "outcome-unknown",
        "The transaction may have committed, or may still commit. " + (hasId
            ? "Send the same request with the same id again to learn the outcome."
            : "Read its keys to learn the outcome. A request with an \"id\" can be repeated safely."));

    /// <summary>The error for a part that a planner or a shard has refused.</summary>
    /// <param name="status">Invalid, Denied or NoSpace.</param>
    /// <param name="part">The part; null if it is not known.</param>
    /// <param name="reason">A sentence, or nothing.</param>
    public static TransactionError Of(TransactionStatus status, RequestedPart? part, string reason)
    {
        string subject = part is null ? "A keyspace" : $"The keyspace {PartRequest.Quote(part.Keyspace)}";
        if (status == TransactionStatus.NoSpace && reason.Length == 0)
        {
            reason = "It has reached its quota, a disk is full, or an alarm forbids writes.";
        }

        string message = $"{subject} refused its part. {reason}".TrimEnd();
        return status switch
        {
            TransactionStatus.NoSpace => new(507, "no-space", message),
            TransactionStatus.Denied when part is { Credentials.IsAnonymous: true } => Unauthenticated(message),
            TransactionStatus.Denied => Denied(message),
            _ => Invalid(message),
        };
    }

    public static TransactionError Read(ref ByteReader reader) => new(reader.U16(), reader.Text(), reader.Text());

    public void Write(ByteWriter writer)
    {
        writer.U16((ushort)Status);
        writer.Text(Code);
        writer.Text(Message);
    }
}

/// <summary>Ends the parsing or planning of a request.</summary>
/// <param name="error">What the client is told.</param>
internal sealed class TransactionRefusedException(TransactionError error) : Exception(error.Message)
{
    public TransactionError Error => error;
}
