using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;

namespace Quorate.Client.Calls;

/// <summary>
/// Sends the requests of a <see cref="QuorateTransaction"/>, and repeats it while its reads are outdated.
/// </summary>
internal sealed class TransactionRunner(CallPipeline calls)
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <inheritdoc cref="QuorateClient.RunTransactionAsync"/>
    public async Task<TransactionResult> RunAsync(
        Func<QuorateTransaction, Task> body, CancellationToken cancellationToken)
    {
        Backoff backoff = default;
        TimeSpan? firstConflict = null;
        for (int runs = 1; ; runs++)
        {
            var transaction = new QuorateTransaction(this, cancellationToken);
            await body(transaction).ConfigureAwait(false);
            TransactionPart[] parts = transaction.Close();
            if (parts.Length == 0) { return new(committed: true, runs, sessionToken: "0"); }

            // The server keeps a failed condition under the id too, so each run needs a new one.
            bool onlyReads = parts.All(static part => !part.HasOperations);
            var request = new JsonObject
            {
                ["id"] = onlyReads ? null : Guid.NewGuid().ToString(),
                ["parts"] = new JsonArray([.. parts.Select(static part => part.ToJson())]),
            };
            JsonElement answer = await SendAsync(request, onlyReads, cancellationToken).ConfigureAwait(false);
            if (!answer.TryGetProperty("failed", out JsonElement failed)) { return Committed(parts, answer, runs); }
            if (!failed.EnumerateArray().Any(one => one.TryGetProperty("condition", out JsonElement condition)
                && parts[one.GetProperty("part").GetInt32()].IsRead(condition.GetInt32())))
            {
                return new(committed: false, runs, sessionToken: "*");
            }

            if (calls.Now - (firstConflict ??= calls.Now) >= calls.Options.CallTimeout)
            {
                throw new UnavailableException(
                    StatusCode.Aborted,
                    $"Other clients changed what the transaction had read in each of its {runs} runs. It changed "
                    + "nothing.");
            }

            await PauseAsync(runs == 1 ? default : backoff.Next(Random.Shared.NextDouble()), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Runs one operation that only reads, and returns its result.</summary>
    public async Task<JsonElement> ReadAsync(JsonObject part, CancellationToken stop)
    {
        JsonElement answer =
            await SendAsync(new() { ["parts"] = new JsonArray(part) }, onlyReads: true, stop).ConfigureAwait(false);
        return answer.TryGetProperty("parts", out JsonElement parts)
            ? parts[0].GetProperty("results")[0]
            : throw new UnavailableException(
                StatusCode.ResourceExhausted, "The server omitted the result of a read, because it was too large.");
    }

    private static TransactionResult Committed(TransactionPart[] parts, JsonElement answer, int runs)
    {
        var tokens = new List<string>();
        bool isComplete = true;
        for (int i = 0; i < parts.Length; i++)
        {
            JsonElement part = answer.TryGetProperty("parts", out JsonElement all) ? all[i] : default;
            parts[i].Complete(TransactionRpc.Field(part, "results"));
            if (TransactionRpc.Field(part, "session") is { ValueKind: JsonValueKind.String } token)
            {
                tokens.Add(token.GetString()!);
            }
            else if (parts[i] is EtcdPart) { isComplete = false; }
        }

        if (!isComplete) { tokens.Add("*"); }
        return new(committed: true, runs, tokens.Count == 0 ? "0" : string.Join(',', tokens));
    }

    private async Task PauseAsync(TimeSpan pause, CancellationToken stop)
    {
        await Task.Delay(pause, calls.Options.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (stop.IsCancellationRequested) { throw new CallCanceledException(Outcome.NothingHappened, stop); }
    }

    private async Task<JsonElement> SendAsync(JsonObject request, bool onlyReads, CancellationToken stop)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(body, Options)) { request.WriteTo(writer); }
        CallEnd<BytesValue> end = await TransactionRpc
            .SendAsync(calls, body.WrittenMemory, onlyReads, calls.Options.CallTimeout, stop).ConfigureAwait(false);
        if (end.Answer is { } answer) { return JsonElement.Parse(answer.Value.Span, TransactionRpc.Limits); }

        // A refusal says nothing about an earlier attempt, which may still commit.
        RpcFailure failure = end.Failure!;
        throw end.MayHaveHappened
            ? new OutcomeUnknownException(
                failure.Status,
                $"The transaction may have committed, or may still commit. Last error: {failure.Message}",
                failure)
            : FailureClassifier.ToException(failure, mayHaveHappened: false);
    }
}
