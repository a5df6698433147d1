using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Origin = Quorate.Client.TransactionPart.Origin;

namespace Quorate.Client.Calls;

/// <summary>
/// Sends the requests of a <see cref="QuorateTransaction"/>, and repeats it while its reads are outdated.
/// </summary>
internal sealed class TransactionRunner(CallPipeline calls)
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Gets the error if a callback returns before it has done its work, which may show only later.</summary>
    public Action<InvalidOperationException>? OnUnfinished { get; init; }

    /// <summary>True if the callback may start async void methods, as released programs do.</summary>
    public bool AllowsAsyncVoid { get; init; }

    /// <summary>Runs between the callback and the commit.</summary>
    public Action<QuorateTransaction>? BeforeCommit { get; init; }

    /// <summary>Reports a callback that has returned before it had done its work, and returns the error.</summary>
    public InvalidOperationException Unfinished(string message)
    {
        var error = new InvalidOperationException(message);
        OnUnfinished?.Invoke(error);
        return error;
    }

    /// <summary>Runs the callback until its transaction has an outcome.</summary>
    public async Task<TransactionResult> RunAsync(
        Func<QuorateTransaction, Task> body, CancellationToken cancellationToken)
    {
        Backoff backoff = default;
        TimeSpan? firstConflict = null;
        for (int runs = 1; ; runs++)
        {
            ThrowIfCanceled(cancellationToken);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var transaction = new QuorateTransaction(this, cancellationToken, ended.Token);
            TransactionResult? result;
            try
            {
                await transaction.Run.RunAsync(body, transaction).ConfigureAwait(false);
                BeforeCommit?.Invoke(transaction);
                result = await CommitAsync(transaction, runs).ConfigureAwait(false);
            }
            catch (Exception e) when (MayFollowFromReads(e) && !cancellationToken.IsCancellationRequested)
            {
                if (await ReadsHoldAsync(transaction).ConfigureAwait(false)) { throw; }
                result = null;
            }
            finally
            {
                transaction.Abandon();
                await ended.CancelAsync().ConfigureAwait(false);
            }

            // The answer may name only a required condition, although that was derived from an outdated read.
            if (result is not null
                && (result.Failure is null || await ReadsHoldAsync(transaction).ConfigureAwait(false)))
            {
                return result;
            }

            if (calls.Now - (firstConflict ??= calls.Now) >= calls.Options.CallTimeout)
            {
                throw new UnavailableException(
                    StatusCode.Aborted,
                    $"Other clients changed what the transaction had read in each of its {runs} runs. It changed "
                    + "nothing.");
            }

            TimeSpan pause = runs == 1 ? default : backoff.Next(Random.Shared.NextDouble());
            await Task.Delay(pause, calls.Options.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

    /// <summary>Encodes the body of a request.</summary>
    internal static ReadOnlyMemory<byte> Encode(JsonObject request)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(body, Options)) { request.WriteTo(writer); }
        return body.WrittenMemory;
    }

    private static void ThrowIfCanceled(CancellationToken stop)
    {
        if (stop.IsCancellationRequested) { throw new CallCanceledException(Outcome.NothingHappened, stop); }
    }

    // Reads come from different moments, so a callback may fail on a state that never existed.
    private static bool MayFollowFromReads(Exception failure) => failure
        is not (QuorateException or NestedTransactionException) or TransactionAbortedException
        or RefusedException { Status: StatusCode.InvalidArgument, Outcome: Outcome.NothingHappened };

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

    // Returns null if a read is outdated.
    private async Task<TransactionResult?> CommitAsync(QuorateTransaction transaction, int runs)
    {
        TransactionPart[] parts = transaction.Close();
        if (parts.Length == 0) { return new(committed: true, runs, sessionToken: "0"); }
        ThrowIfCanceled(transaction.Stop);
        int operations = parts.Sum(static part => part.OperationCount);
        foreach (TransactionPart part in parts) { await part.PrepareAsync(operations).ConfigureAwait(false); }

        // The server keeps a failed condition under the id too, so each run needs a new one.
        var request = new JsonObject
        {
            ["id"] = operations == 0 ? null : Guid.NewGuid().ToString(),
            ["parts"] = new JsonArray([.. parts.Select(static part => part.ToJson())]),
        };
        JsonElement answer = await SendAsync(request, operations == 0, transaction.Stop).ConfigureAwait(false);
        if (!answer.TryGetProperty("failed", out JsonElement failed)) { return Committed(parts, answer, runs); }

        Origin[] origins = [.. failed.EnumerateArray().Select(one => PartOf(one).OriginOf(one))];
        if (origins.Contains(Origin.Message)) { return new(committed: false, runs, sessionToken: "*"); }
        return origins.Contains(Origin.Read) ? null : new(committed: false, runs, sessionToken: "*")
        {
            Failure = new(PartOf(failed[0]).Keyspace, PartOf(failed[0]).Describe(failed[0])),
        };

        TransactionPart PartOf(JsonElement failure) => parts[failure.GetProperty("part").GetInt32()];
    }

    private async Task<bool> ReadsHoldAsync(QuorateTransaction transaction)
    {
        TransactionPart[] parts = transaction.Abandon();
        if (parts.Length == 0) { return true; }
        var request = new JsonObject { ["parts"] = new JsonArray([.. parts.Select(static one => one.ReadsToJson())]) };
        JsonElement answer = await SendAsync(request, onlyReads: true, transaction.Stop).ConfigureAwait(false);
        return !answer.TryGetProperty("failed", out _);
    }

    private async Task<JsonElement> SendAsync(JsonObject request, bool onlyReads, CancellationToken stop)
    {
        CallEnd<BytesValue> end = await TransactionRpc
            .SendAsync(calls, Encode(request), onlyReads, calls.Options.CallTimeout, stop).ConfigureAwait(false);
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
