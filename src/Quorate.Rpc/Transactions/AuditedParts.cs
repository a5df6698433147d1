using System.Text.Json;
using Quorate.Doors.Audit;
using Quorate.Doors.Transactions;
using Quorate.Node.Logging;

namespace Quorate.Rpc.Transactions;

/// <summary>Records the requests of the transaction API in the audit log, with a line for each part.</summary>
internal static class AuditedParts
{
    /// <summary>The error for a change while the log fails.</summary>
    public static readonly TransactionError Refusal = new(429, "unavailable", AuditLog.Refusal);

    /// <summary>True if a transaction must get <see cref="Refusal"/>.</summary>
    public static bool Refuses(PartPlanning planning, RequestedTransaction request) =>
        planning.Log.IsFailing && request.Parts.Any(part => planning.Log.Refuses(AuditClass.Write, part.Keyspace));

    /// <summary>Says the same of a request for messages.</summary>
    public static bool Refuses(PartPlanning planning, MessageQuestion question) =>
        planning.Log.Refuses(EventOf(question).Class, question.Keyspace);

    /// <summary>Records a transaction. A null status means that it has ended without an answer.</summary>
    public static async ValueTask RecordAsync(
        PartPlanning planning, RequestedTransaction request, TransactionCall call, int? status)
    {
        AuditReceipt lines = default;
        foreach (RequestedPart part in request.Parts)
        {
            AuditEvent? audited = Describe(planning, "transaction", AuditClass.Write, part, call, status);
            if (audited is null) { continue; }
            string user = await planning.UserOfAsync(part).ConfigureAwait(false);
            lines = lines.And(
                planning.Log.Write(audited with { User = user, Details = [.. DetailsOf(planning, part)] }));
        }

        if (status < 400) { await lines.WaitAsync().ConfigureAwait(false); }
    }

    /// <summary>Does the same for a request for messages.</summary>
    public static async ValueTask RecordAsync(
        PartPlanning planning, MessageQuestion question, TransactionCall call, int? status)
    {
        (string name, AuditClass sort) = EventOf(question);
        if (Describe(planning, name, sort, question.Login.Part, call, status) is not { } audited) { return; }
        AuditReceipt line = planning.Log.Write(audited with
        {
            User = await planning.UserOfAsync(question.Login.Part).ConfigureAwait(false),
            Details = [.. AuditTerms.Pick(question.Body, "topic", "group", "vhost", "queue")],
        });
        if (status < 400) { await line.WaitAsync().ConfigureAwait(false); }
    }

    private static (string Name, AuditClass Class) EventOf(MessageQuestion question) => question.Action switch
    {
        MessageAction.Receive => ("messages-receive", AuditClass.Read),
        MessageAction.Reject => ("messages-reject", AuditClass.Write),
        MessageAction.Leave => ("messages-leave", AuditClass.Session),
        _ => (AuditTerms.EventOf($"messages.{question.Action}"), AuditClass.Admin),
    };

    private static AuditEvent? Describe(
        PartPlanning planning, string name, AuditClass sort, RequestedPart part, TransactionCall call, int? status)
    {
        AuditOutcome outcome = AuditTerms.OutcomeOf(status);
        return planning.Log.Wants(sort, part.Keyspace, outcome)
            ? new(name, TransactionDoor.DoorName, part.Keyspace, User: "", call.From, outcome)
            {
                Class = sort,
            }
            : null;
    }

    private static List<LogField> DetailsOf(PartPlanning planning, RequestedPart part)
    {
        List<LogField> details = [];
        if (planning.Find(part.Keyspace) is not { } keyspace || planning.PlannerOf(keyspace.Machine) is not { } planner)
        {
            return details;
        }

        foreach (JsonElement operation in part.Operations.TakeWhile(_ => details.Count <= AuditLine.MaxDetails))
        {
            if (operation.ValueKind != JsonValueKind.Array || operation.GetArrayLength() < 2
                || operation[0].ValueKind != JsonValueKind.String)
            {
                continue;
            }

            details.Add(new("operation", operation[0].GetString()!));
            try
            {
                details.AddRange(planner.NamesIn(operation).Take(AuditLine.MaxDetails)
                    .Select(static name => new LogField("name", AuditTerms.TextOf(JsonBytes.ReadName(name)))));
            }
            catch (PartRefusedException)
            {
                // In a malformed operation, a name cannot be told from a value.
            }
        }

        return details;
    }
}
