using Quorate.Doors.Audit;
using Quorate.Node.Logging;
using Quorate.S3.Machine;

namespace Quorate.S3.Door.Api;

/// <summary>Records requests in the audit log.</summary>
internal static class AuditedRequests
{
    private const string LockMode = "x-amz-object-lock-mode";
    private const string LegalHold = "x-amz-object-lock-legal-hold";

    private static readonly string[] ShownHeaders =
    [
        "x-amz-copy-source", "x-amz-bypass-governance-retention", LockMode, "x-amz-object-lock-retain-until-date",
        LegalHold,
    ];

    /// <summary>Refuses a change while the log fails.</summary>
    /// <exception cref="S3Exception">The request must not run.</exception>
    public static void Admit(S3Exchange exchange, S3Operation operation)
    {
        AuditLog log = exchange.Keyspace.Audit;
        if (log.IsFailing && exchange.Method is not ("GET" or "HEAD")
            && log.Refuses(ClassOf(exchange, operation), exchange.Keyspace.Name))
        {
            throw new S3Exception(S3Error.ServiceUnavailable, AuditLog.Refusal);
        }
    }

    /// <summary>Records a change that is about to be confirmed, and waits for its lines.</summary>
    public static async ValueTask RecordChangeAsync(this S3Exchange exchange)
    {
        if (exchange.Method is "GET" or "HEAD") { return; } // A download can still fail.
        Record(exchange, refusal: null, isServed: true);
        await exchange.AuditLines.WaitAsync().ConfigureAwait(false);
    }

    /// <summary>Records a request that has ended, unless it is recorded already.</summary>
    public static void Record(S3Exchange exchange, S3Exception? refusal, bool isServed)
    {
        if (!exchange.Keyspace.Audit.IsOn || exchange.IsAudited) { return; }
        exchange.IsAudited = true;
        S3Error? error = refusal?.Error;
        S3Operation? operation = exchange.Operation < 0 ? null : S3Operations.All[exchange.Operation];
        AuditClass sort = operation is null ? AuditClass.Session : ClassOf(exchange, operation);
        AuditOutcome outcome = isServed ? AuditOutcome.Ok
            : refusal is { IsDenial: true } ? AuditOutcome.Denied
            : AuditTerms.OutcomeOf(error?.Status);
        if (!exchange.Keyspace.Audit.Wants(sort, exchange.Keyspace.Name, outcome)) { return; }
        string? version = exchange.Query("versionId");
        Write(exchange, operation?.Name ?? "Request", sort, outcome, error, (exchange.Key, version));
    }

    /// <summary>Records one key of DeleteObjects as if it had its own request.</summary>
    public static void RecordDeletion(S3Exchange exchange, string key, string? version, S3Error? error)
    {
        AuditClass sort = version is null ? AuditClass.Write : AuditClass.Admin;
        AuditOutcome outcome = AuditTerms.OutcomeOf(error?.Status ?? 200);
        if (!exchange.Keyspace.Audit.Wants(sort, exchange.Keyspace.Name, outcome)) { return; }
        Write(exchange, "DeleteObject", sort, outcome, error, (key, version));
    }

    // A write is always recorded if it destroys a version for good, or sets its retention.
    private static AuditClass ClassOf(S3Exchange exchange, S3Operation operation) =>
        operation.Audit == AuditClass.Write && (operation.Name == "DeleteObject"
            ? exchange.Query("versionId")
            : exchange.Header(LockMode) ?? exchange.Header(LegalHold)) is not null
            ? AuditClass.Admin
            : operation.Audit;

    private static void Write(
        S3Exchange exchange, string operation, AuditClass sort, AuditOutcome outcome, S3Error? error,
        (string Key, string? Version) target)
    {
        LogField[] details =
        [
            new("bucket", exchange.Bucket), new("key", target.Key), new("version", target.Version ?? ""),
            new("prefix", exchange.Query("prefix") ?? ""),
            .. ShownHeaders.Select(name => new LogField(name["x-amz-".Length..], exchange.Header(name) ?? "")),
        ];
        AuditReceipt line = exchange.Keyspace.Audit.Write(new(
            AuditTerms.EventOf(operation), S3Kind.Machine.Name, exchange.Keyspace.Name, exchange.Caller.Name,
            exchange.Session.Address, outcome)
        {
            Class = sort,
            Reason = error?.Code,
            Details = [.. details.Where(static field => field.Value.Length > 0)],
        });
        exchange.AuditLines = exchange.AuditLines.And(line);
    }
}
