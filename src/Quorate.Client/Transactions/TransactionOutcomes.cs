using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Quorate.Client.Calls;

/// <summary>Remembers a client's transactions with an unknown outcome, and finds out whether they committed.</summary>
internal sealed class TransactionOutcomes(CallPipeline calls)
{
    private const string GeneratedPrefix = "quorate-";
    private const int MaxIdBytes = 256;
    private const int MaxEntries = 1000;
    private const int MaxBytes = 32 * 1024 * 1024;

    // A retry repeats the age, which must not fall behind by the minute that the server has in reserve.
    private static readonly TimeSpan MaxQuestionTime = TimeSpan.FromSeconds(30);

    private static readonly Rpc<BytesValue, BytesValue> Route =
        new("v1", "transactions/outcome", BytesValue.Parser) { IsJson = true };

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, Entry> _entries = [];

    /// <summary>Returns an id that no caller can choose.</summary>
    public static string NewId() => $"{GeneratedPrefix}{Guid.NewGuid()}";

    /// <exception cref="ArgumentException">A caller cannot choose this id.</exception>
    public static void CheckId(string id)
    {
        UnicodeText.Check(id);
        if (Encoding.UTF8.GetByteCount(id) is 0 or > MaxIdBytes || IsGenerated(id))
        {
            throw new ArgumentException(
                $"An id must have 1 to {MaxIdBytes} bytes, and cannot begin with '{GeneratedPrefix}', which marks "
                + "the ids that the client generates. Pass those to ResolveAsync.",
                nameof(id));
        }
    }

    /// <summary>Notes an unknown outcome.</summary>
    /// <param name="id">The caller's id, or else that of the request.</param>
    /// <param name="since">When the first request with this id was sent.</param>
    /// <param name="request">The request, which is the only way to resolve a generated id.</param>
    public void Remember(string id, TimeSpan since, ReadOnlyMemory<byte> request)
    {
        lock (_gate)
        {
            if (_entries.Remove(id, out Entry? earlier) && !earlier.IsSettled && earlier.Since < since)
            {
                since = earlier.Since;
            }

            _entries[id] = new(since, IsGenerated(id) ? request.ToArray() : []);
            foreach (string old in _entries.Keys.Where(one => IsGenerated(one) && Left(_entries[one]) <= TimeSpan.Zero)
                .ToArray())
            {
                _entries.Remove(old);
            }

            while (_entries.Count > MaxEntries || _entries.Values.Sum(static one => one.Request.Length) > MaxBytes)
            {
                _entries.RemoveAt(0);
            }
        }
    }

    /// <summary>Throws if a transaction with the caller's id has committed within the last ten minutes.</summary>
    public async Task ThrowIfCommittedAsync(string id, CancellationToken stop)
    {
        if (await AskAsync(id, TimeSpan.Zero, stop).ConfigureAwait(false)) { throw new AlreadyCommittedException(id); }
    }

    /// <inheritdoc cref="QuorateClient.ResolveAsync"/>
    public async Task<bool> ResolveAsync(string id, DateTimeOffset? sentAt, CancellationToken cancellationToken)
    {
        Entry? entry;
        lock (_gate) { entry = _entries.GetValueOrDefault(id); }
        try
        {
            if (IsGenerated(id))
            {
                return entry is not null && Left(entry) > TimeSpan.Zero
                    ? await ResendAsync(entry, cancellationToken).ConfigureAwait(false)
                    : throw Unknown(
                        StatusCode.NotFound,
                        "Only the client that has generated an id can resolve it, and only for 9 minutes. Read the "
                        + "keys to find out, and give such transactions an Id of your own.");
            }

            TimeSpan now = calls.Now;
            TimeSpan? age = new[] { now - entry?.Since, calls.Options.Time.GetUtcNow() - sentAt }.Max();
            bool hasCommitted = await AskAsync(id, age, cancellationToken).ConfigureAwait(false);
            lock (_gate)
            {
                // After this answer, no earlier request can commit.
                if (!hasCommitted && entry is not null && ReferenceEquals(entry, _entries.GetValueOrDefault(id)))
                {
                    _entries[id] = new(now, [], IsSettled: true);
                }
            }

            return hasCommitted;
        }
        catch (CallCanceledException)
        {
            throw new CallCanceledException(Outcome.Unknown, cancellationToken) { Id = id };
        }
        catch (QuorateException e) when (e is not OutcomeUnknownException)
        {
            throw e.InnerException is RpcFailure { Code: "outcome-lost" }
                ? Unknown(
                    e.Status,
                    "The cluster knows of no commit, but keeps outcomes for only 10 minutes. If the transaction was "
                    + "first sent less than 9 minutes ago, pass that time as sentAt. Otherwise read its keys.",
                    e)
                : Unknown(e.Status, $"Last error: {e.Message}", e);
        }

        OutcomeUnknownException Unknown(StatusCode status, string reason, Exception? inner = null) =>
            new(status, $"The outcome of the transaction '{id}' is still unknown. {reason}", inner) { Id = id };
    }

    private static bool IsGenerated(string id) => id.StartsWith(GeneratedPrefix, StringComparison.Ordinal);

    private TimeSpan Left(Entry entry) => TransactionRpc.Route.RetryWindow - (calls.Now - entry.Since);

    private TimeSpan TimeoutWithin(TimeSpan limit) =>
        calls.Options.CallTimeout is var timeout && timeout > TimeSpan.Zero && timeout < limit ? timeout : limit;

    private async Task<bool> ResendAsync(Entry entry, CancellationToken stop)
    {
        CallEnd<BytesValue> end = await TransactionRpc
            .SendAsync(calls, entry.Request, onlyReads: false, TimeoutWithin(Left(entry)), stop).ConfigureAwait(false);
        return end.Answer is { } answer
            ? !JsonElement.Parse(answer.Value.Span, TransactionRpc.Limits).TryGetProperty("failed", out _)
            : throw FailureClassifier.ToException(end.Failure!, mayHaveHappened: false);
    }

    private async Task<bool> AskAsync(string id, TimeSpan? age, CancellationToken stop)
    {
        var question = new JsonObject { ["idempotencyKey"] = id };
        if (age is { } time) { question["ageMs"] = (int)Math.Clamp(time.TotalMilliseconds, 0, int.MaxValue); }
        BytesValue answer = await calls.CallAsync(
            Route, new() { Value = UnsafeByteOperations.UnsafeWrap(TransactionRunner.Encode(question)) },
            Repeat.Freely, TimeoutWithin(MaxQuestionTime), stop).ConfigureAwait(false);
        return JsonElement.Parse(answer.Value.Span).GetProperty("committed").GetBoolean();
    }

    private sealed record Entry(TimeSpan Since, byte[] Request, bool IsSettled = false);
}
