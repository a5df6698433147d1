using System.Collections.Immutable;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.StateMachines;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>The answer to <c>POST /v1/transactions</c>.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Body">The JSON. It is empty if the results are large; <see cref="Pieces"/> always has it.</param>
internal sealed record TransactionAnswer(int Status, ReadOnlyMemory<byte> Body)
{
    // The body is never HTML.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The size of the JSON in bytes.</summary>
    public int Length { get; private init; } = Body.Length;

    /// <summary>The JSON. Each piece is valid until the caller takes the next.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces { get; private init; } = Slices(Body);

    /// <summary>The error that the JSON reports, if any.</summary>
    public TransactionError? Error { get; private init; }

    /// <inheritdoc cref="TransactionOutcome.IsExcess"/>
    public bool IsExcess { get; private init; }

    /// <summary>The answer for an error.</summary>
    public static TransactionAnswer Of(TransactionError error) =>
        Of(error.Status, BodyOf(error)) with { Error = error };

    /// <summary>The answer for the outcome of a request that was planned.</summary>
    /// <param name="request">The request.</param>
    /// <param name="outcome">How it ended.</param>
    /// <param name="plannerOf">Returns the planner of a kind.</param>
    public static TransactionAnswer Of(
        RequestedTransaction request, TransactionOutcome outcome, Func<int, IPartPlanner?> plannerOf)
    {
        if (request.Key?.AnswerTo(outcome) is { } ofKey) { return ofKey; }
        ImmutableArray<(PartLabel Label, PartResult Result)> results =
        [
            .. outcome.Results.Select(static result => (Label: PartLabel.Decode(result.Label.Span)!, Result: result))
                .Where(static one => one.Label is not null).OrderBy(static one => one.Label.Part),
        ];
        TransactionError? error = ErrorOf(request, outcome.Status, results);
        JsonObject body = error is null ? new() { ["committed"] = true } : BodyOf(error);
        if (outcome.IsRepeated) { body["repeated"] = true; }
        if (outcome.Status == TransactionStatus.ConditionFailed) { body["failed"] = FailuresOf(request, results); }
        if (error is null && results.IsEmpty) { body["resultsOmitted"] = true; }
        else if (error is null) { body["parts"] = PartsOf(request, results, plannerOf); }
        if (error is not null || results.Sum(static one => one.Result.Bytes.Length) <= RequestMemory.SmallBytes)
        {
            return Of(error?.Status ?? 200, body) with { Error = error, IsExcess = outcome.IsExcess };
        }

        return new(200, Body: default)
        {
            Length = JsonPieces.Of(body, Options).Sum(static piece => piece.Length),
            Pieces = JsonPieces.Of(body, Options),
        };
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Slices(ReadOnlyMemory<byte> body)
    {
        for (int start = 0; start < body.Length; start += RequestMemory.PieceBytes)
        {
            yield return body.Slice(start, Math.Min(RequestMemory.PieceBytes, body.Length - start));
        }
    }

    private static JsonObject BodyOf(TransactionError error)
    {
        var fields = new JsonObject { ["code"] = error.Code, ["message"] = error.Message };
        if (MissingTarget.In(error) is { } missing) { fields["missing"] = missing; }
        if (error.Epoch is { } epoch) { fields["epoch"] = epoch; }
        return new() { ["error"] = fields };
    }

    /// <summary>The answer with this body.</summary>
    public static TransactionAnswer Of(int status, JsonObject body)
    {
        var bytes = new ByteWriter();
        using (var json = new Utf8JsonWriter(bytes, Options)) { body.WriteTo(json); }
        bytes.U8((byte)'\n');
        return new(status, bytes.WrittenMemory);
    }

    private static TransactionError? ErrorOf(
        RequestedTransaction request, TransactionStatus status,
        ImmutableArray<(PartLabel Label, PartResult Result)> results) => status switch
        {
            TransactionStatus.Done => null,
            TransactionStatus.ConditionFailed =>
                new(409, "condition-failed", "A condition is false, so the transaction changed nothing."),
            TransactionStatus.Invalid or TransactionStatus.Denied or TransactionStatus.NoSpace =>
                results is [var first, ..]
                ? TransactionError.Of(
                    status, request.Parts[first.Label.Part], Encoding.UTF8.GetString(first.Result.Bytes.Span))
                : TransactionError.Of(status, part: null, reason: ""),
            TransactionStatus.IdReused => new(
                422, "id-reused",
                "An earlier request with other content had this id. Give each transaction its own id."),
            TransactionStatus.Displaced => new(
                422, "outcome-lost",
                "A keyspace, table or topic has changed since an earlier request with this id, whose outcome cannot be "
                + "found. This request changed nothing. Read the keys to learn whether the earlier one committed."),
            TransactionStatus.Wait or TransactionStatus.Conflict => new(
                429, "conflict",
                "Other transactions kept the keys locked for too long. This request changed nothing. Send it again."),
            TransactionStatus.Moved or TransactionStatus.Aborted or TransactionStatus.Unavailable =>
                TransactionError.Unavailable(
                    "A shard of the transaction has no leader, is overloaded, or is being split."),
            _ => TransactionError.Unknown(hasId: request.Id is not null),
        };

    private static JsonArray FailuresOf(
        RequestedTransaction request, ImmutableArray<(PartLabel Label, PartResult Result)> results) => new(
    [
        .. results.SelectMany(static one => FailedConditions.Read(one.Result.Bytes.Span)
                .Select(position => one.Label.Locate(position)))
            .Order()
            .Select(failed => new JsonObject
            {
                ["part"] = failed.Part,
                ["keyspace"] = request.Parts[failed.Part].Keyspace,
                [failed.IsOperation ? "operation" : "condition"] = failed.Position,
            }),
    ]);

    private static JsonArray PartsOf(
        RequestedTransaction request, ImmutableArray<(PartLabel Label, PartResult Result)> results,
        Func<int, IPartPlanner?> plannerOf)
    {
        JsonObject[] parts =
        [
            .. request.Parts.Select(static part => new JsonObject
            {
                ["keyspace"] = part.Keyspace,
                ["results"] = new JsonArray(new JsonNode?[part.Operations.Length]),
            }),
        ];
        foreach ((PartLabel label, PartResult result) in results)
        {
            JsonObject part = parts[label.Part];
            foreach ((int position, JsonNode? value) in
                label.Operations.Zip(plannerOf(label.Machine)!.ResultsOf(result.Bytes)))
            {
                part["results"]![position] = value;
            }

            if (label.Machine != Catalog.KeyValue.Id || result.Revision == 0) { continue; }
            part["revision"] = result.Revision;
            part["session"] = $"{label.Shard.Value}:{result.Revision}";
        }

        return new(parts);
    }
}
