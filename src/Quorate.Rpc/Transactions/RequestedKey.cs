using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>The idempotency key of a transaction, or of a question to <c>POST /v1/transactions/outcome</c>.</summary>
/// <param name="Text">The key.</param>
/// <param name="Epoch">The epoch that the transaction names; null in a question.</param>
internal sealed record RequestedKey(string Text, int? Epoch)
{
    /// <summary>The key's field.</summary>
    public const string Field = "idempotencyKey";

    // The minute covers the time between the client's measurement and the question's entry in the log.
    private const long MaxAgeMilliseconds = TransactionLimits.ClientIdMilliseconds - 60_000;

    /// <summary>In a question, true if the cluster would still know of a commit.</summary>
    public bool IsRecent { get; init; }

    /// <summary>Reads the key of a transaction; null if it has none.</summary>
    public static RequestedKey? Of(JsonElement request)
    {
        long? epoch = NumberOf(request, "epoch", IdempotencyKey.MaxEpoch);
        return RequestedTransaction.IdOf(request, Field) is { } text ? new(text, (int)(epoch ?? 0))
            : epoch is null ? null
            : throw Invalid($"An \"epoch\" needs an \"{Field}\".");
    }

    /// <summary>Parses a question. It is admitted like a transaction with one empty part.</summary>
    /// <exception cref="TransactionRefusedException">The body is malformed.</exception>
    public static RequestedTransaction ParseQuestion(ReadOnlySpan<byte> body, TransactionCall call)
    {
        JsonElement root = RequestedTransaction.ReadJson(body);
        RequestedTransaction.CheckFields(root, "The request", Field, "ageMs");
        string text = RequestedTransaction.IdOf(root, Field) ?? throw Invalid($"The request needs an \"{Field}\".");
        return new(Id: null, [LoginOf(call)])
        {
            Key = new(text, Epoch: null) { IsRecent = NumberOf(root, "ageMs", long.MaxValue) <= MaxAgeMilliseconds },
        };
    }

    /// <summary>
    /// An empty part, whose user owns the key. The keyspaces of a transaction cannot decide that, because the next
    /// request with the key may have others.
    /// </summary>
    public static RequestedPart LoginOf(TransactionCall call) =>
        new(call.OnlyKeyspace ?? KeyspaceRules.DefaultName, [], [], call.Credentials);

    /// <summary>Adds the key to the part of the keyspace <c>default</c>, or adds such a part.</summary>
    public void AddTo(List<PlannedPart> parts, string keyspace, ulong owner)
    {
        var key = new IdempotencyKey(IdempotencyKey.HashOf(keyspace, Text), owner, Epoch);
        int place = parts.FindIndex(static part => part.Shard == ShardId.First);
        if (place < 0) { parts.Add(new(ShardId.First, key.Wrap([]))); }
        else { parts[place] = parts[place] with { Payload = key.Wrap(parts[place].Payload.Span) }; }
    }

    /// <summary>Returns a request that changes nothing. Its refusal says whether the key is used.</summary>
    public RequestedTransaction Probe() => new(Id: null, []) { Key = this with { Epoch = IdempotencyKey.MaxEpoch } };

    /// <summary>Returns the answer for a refused request, given the outcome of its <see cref="Probe"/>.</summary>
    public TransactionAnswer AnswerAfter(TransactionAnswer refusal, TransactionOutcome probe) =>
        probe.Results.Any(IdempotencyKey.IsUsed) ? AnswerTo(probe)!
        : refusal.Status != 409 || probe.Results.Any(static one => IdempotencyKey.EpochIn(one) is not null) ? refusal
        : TransactionAnswer.Of(TransactionError.Unavailable(
            "A condition is false, but an earlier transaction with this idempotency key may be the reason, and the "
            + "keyspace 'default' did not answer."));

    /// <summary>Returns the answer if the key decides it; null if the outcome has its usual meaning.</summary>
    public TransactionAnswer? AnswerTo(TransactionOutcome outcome)
    {
        bool isRefused = outcome.Status == TransactionStatus.Invalid;
        bool isUsed = isRefused && outcome.Results.Any(IdempotencyKey.IsUsed);
        if (Epoch is null)
        {
            return !isUsed && outcome.Status != TransactionStatus.Done ? null
                : isUsed || IsRecent ? TransactionAnswer.Of(200, new JsonObject { ["committed"] = isUsed })
                : TransactionAnswer.Of(new TransactionError(
                    422, "outcome-lost",
                    "No transaction with this key has committed in the last 10 minutes, and the cluster has forgotten "
                    + "older ones. Send the time since the first request as \"ageMs\". After 9 minutes, read the "
                    + "transaction's keys instead."));
        }

        if (isUsed)
        {
            return TransactionAnswer.Of(new TransactionError(
                422, "already-committed",
                "An earlier transaction with this idempotency key has committed. This request changed nothing."));
        }

        return isRefused && outcome.Results.Max(IdempotencyKey.EpochIn) is { } epoch
            ? TransactionAnswer.Of(new TransactionError(
                422, "stale-epoch",
                "A client was told that this idempotency key has not committed, so its earlier requests are void. To "
                + $"commit now, send the request with a new \"id\" and the \"epoch\" {epoch}.")
            {
                Epoch = epoch,
            })
            : null;
    }

    private static TransactionRefusedException Invalid(string message) => new(TransactionError.Invalid(message));

    private static long? NumberOf(JsonElement request, string field, long max) =>
        !request.TryGetProperty(field, out JsonElement value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out long number) && number >= 0 && number <= max
            ? number
            : throw Invalid($"The \"{field}\" must be an integer from 0 to {max}.");
}
