using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Quorate.Client.Calls;

/// <summary>The loop of <see cref="QuorateClient.ConsumeAsync"/>.</summary>
/// <remarks>
/// Only the acknowledgement in each transaction prevents a second application. Whenever the consumer is in doubt, it
/// receives again, and the server returns what has not been acknowledged.
/// </remarks>
internal sealed class MessageConsumer(
    CallPipeline calls, MessageSource source, Func<ConsumedMessage, QuorateTransaction, Task> handler,
    ConsumerOptions options, CancellationToken stop)
{
    private const int MaxReasonLength = 250;
    private const int MinDeliveryLimit = 10; // Restarts and outages also deliver a message again.
    private const int MaxVisibilitySeconds = 12 * 60 * 60;

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(2);

    private readonly string _id = Guid.NewGuid().ToString("N");

    // The failures of each partition's next record. They must survive the heartbeats between its attempts.
    private readonly Dictionary<int, (long Offset, long Count)> _failures = [];
    private readonly HashSet<int> _begunPartitions = [];
    private InvalidOperationException? _unfinished;
    private string? _cursor;
    private TimeSpan _received;
    private long? _visibilitySeconds =
        options.VisibilityTimeout is { } time ? (long)Math.Ceiling(time.TotalSeconds) : null;

    private int _consecutiveDeadLetters;

    private bool IsHeartbeatDue => source.IsTopic && calls.Now - _received >= Heartbeat;

    public async Task RunAsync()
    {
        try
        {
            for (int outages = 0; ;)
            {
                ThrowIfUnfinished();
                stop.ThrowIfCancellationRequested();
                try
                {
                    foreach (JsonElement message in await ReceiveAsync().ConfigureAwait(false))
                    {
                        if (!await ApplyAsync(message).ConfigureAwait(false) || IsHeartbeatDue) { break; }
                    }

                    outages = 0;
                }
                catch (QuorateException e) when (IsOutage(e))
                {
                    options.OnError?.Invoke(e, null);
                    await PauseAsync(++outages).ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The caller has stopped the consumer.
            ThrowIfUnfinished();
        }
        finally
        {
            await LeaveAsync().ConfigureAwait(false);
        }
    }

    // The cluster is unavailable or full, keys are contended, or the outcome of a commit is unknown.
    private static bool IsOutage(Exception failure) => failure
        is UnavailableException { Status: not StatusCode.ResourceExhausted } or OutcomeUnknownException
        or RefusedException { Status: StatusCode.ResourceExhausted or StatusCode.AlreadyExists };

    // Every message would fail in this way, so none may move to the dead letters for it.
    private static bool IsFatal(Exception failure) => failure is AccessDeniedException
        || (failure is RefusedException refused and not LeaseNotFoundException
            && refused.Status is StatusCode.NotFound or StatusCode.Unimplemented or StatusCode.FailedPrecondition);

    private async Task<JsonElement.ArrayEnumerator> ReceiveAsync()
    {
        JsonObject request = Identity();
        request["max"] = source.IsTopic ? 100 : 1;
        request["waitMs"] = (int)Wait.TotalMilliseconds;
        if (!source.IsTopic && _visibilitySeconds is { } seconds) { request["visibilitySeconds"] = seconds; }
        JsonElement answer = await SendAsync("receive", request, calls.Options.CallTimeout + Wait, stop)
            .ConfigureAwait(false);
        (_cursor, _received) = (answer.GetProperty("cursor").GetString(), calls.Now);
        return answer.GetProperty("messages").EnumerateArray();
    }

    // Returns false if the rest of the batch must be dropped.
    private async Task<bool> ApplyAsync(JsonElement json)
    {
        var message = ConsumedMessage.Of(json);
        RecordPosition? position = message.Position;
        long failures = position is not null
            && _failures.TryGetValue(position.Partition, out (long Offset, long Count) last)
            && last.Offset == position.Offset ? last.Count : (message.Deliveries ?? 1) - 1;
        if (message.Deliveries > Math.Max(MinDeliveryLimit, options.MaxAttempts))
        {
            var crashes = new InvalidOperationException(
                $"No consumer finished the message in {message.Deliveries - 1} deliveries. It may make them crash.");
            options.OnError?.Invoke(crashes, message);
            return await RejectAsync(json, message, crashes).ConfigureAwait(false);
        }

        if (!await CountAttemptAsync(json, position).ConfigureAwait(false)) { return false; }
        using Activity? activity = StartActivity(message);
        var runner = new TransactionRunner(calls)
        {
            OnUnfinished = error => NoteUnfinished(message, error),
            BeforeCommit = transaction =>
            {
                ThrowIfUnfinished();
                source.PartIn(transaction).AddAcknowledgement(json.GetProperty("acknowledge"));
            },
        };
        for (int outages = 0; ;)
        {
            try
            {
                TransactionResult result =
                    await runner.RunAsync(transaction => handler(message, transaction), stop).ConfigureAwait(false);
                if (result.Failure is { } failure) { throw failure; }
                if (!result.Committed) { break; }
                _consecutiveDeadLetters = 0;
                return true;
            }
            catch (QuorateException e) when (IsOutage(e) && e.Outcome == Outcome.NothingHappened && !source.IsTopic)
            {
                // The queue would deliver the message again only after the visibility timeout.
                options.OnError?.Invoke(e, message);
                await PauseAsync(++outages).ConfigureAwait(false);
            }
            catch (Exception e) when (!IsOutage(e) && !IsFatal(e))
            {
                ThrowIfUnfinished();

                // A handler that was stopped has not failed, whatever it throws.
                stop.ThrowIfCancellationRequested();
                options.OnError?.Invoke(e, message);
                failures++;
                if (position is not null) { _failures[position.Partition] = (position.Offset, failures); }
                if (failures >= options.MaxAttempts)
                {
                    activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                    if (!await RejectAsync(json, message, e).ConfigureAwait(false)) { break; }
                    return true;
                }

                await PauseAsync(failures).ConfigureAwait(false);
                if (IsHeartbeatDue) { return false; }
            }
        }

        if (!source.IsTopic) { ExtendVisibility(json, message); }
        return false;
    }

    // A record that has killed a consumer is the first of its partition for the next one, so only that needs a count.
    private async Task<bool> CountAttemptAsync(JsonElement json, RecordPosition? position)
    {
        if (position is null || _begunPartitions.Contains(position.Partition)
            || !json.TryGetProperty("attempt", out JsonElement attempt))
        {
            return true;
        }

        TransactionResult result = await new TransactionRunner(calls)
            .RunAsync(async one => source.PartIn(one).AddAcknowledgement(attempt), stop).ConfigureAwait(false);
        if (result.Committed) { _begunPartitions.Add(position.Partition); }
        return result.Committed;
    }

    // The work that a handler has left behind calls this from any thread, and nobody sees its own exception.
    private void NoteUnfinished(ConsumedMessage message, InvalidOperationException error) =>
        Interlocked.CompareExchange(
            ref _unfinished,
            new("The consumer has stopped, because its handler returned before it had done its work. Check the writes "
                + $"of the messages since {message.Position?.ToString() ?? message.MessageId}. {error.Message}", error),
            null);

    private void ThrowIfUnfinished()
    {
        if (Volatile.Read(ref _unfinished) is { } error) { throw error; }
    }

    // Otherwise, slow consumers would take a message from each other forever. A purge also makes a message stale, and
    // must not shorten the time.
    private void ExtendVisibility(JsonElement stale, ConsumedMessage message)
    {
        double held = (calls.Now - _received).TotalSeconds;
        long hidden = stale.TryGetProperty("visibilitySeconds", out JsonElement seconds)
            ? seconds.GetInt64()
            : _visibilitySeconds ?? 1;
        if (2 * held <= hidden) { return; }
        _visibilitySeconds = Math.Min((long)Math.Ceiling(2 * held), MaxVisibilitySeconds);
        options.OnError?.Invoke(
            new TimeoutException(
                $"The consumer lost a message after {(long)Math.Ceiling(held)} s, and now hides messages for "
                + $"{_visibilitySeconds} s."),
            message);
    }

    // Returns false if the message is stale.
    private async Task<bool> RejectAsync(JsonElement json, ConsumedMessage message, Exception failure)
    {
        string reason = failure is TransactionAbortedException abort ? abort.Reason : failure.Message;
        var request = new JsonObject
        {
            ["keyspace"] = source.Keyspace,
            ["receipt"] = json.GetProperty("receipt").GetString(),

            // The round trip replaces half a character at the cut.
            ["reason"] = Encoding.UTF8.GetString(
                Encoding.UTF8.GetBytes(reason[..Math.Min(reason.Length, MaxReasonLength)])),
        };
        JsonElement answer = await SendAsync("reject", request, calls.Options.CallTimeout, stop).ConfigureAwait(false);
        if (!answer.TryGetProperty("deadLetters", out JsonElement name)) { return false; }
        options.OnDeadLetter?.Invoke(message, name.ToString());
        if (++_consecutiveDeadLetters >= options.MaxConsecutiveDeadLetters)
        {
            throw new TooManyDeadLettersException(_consecutiveDeadLetters, reason, failure);
        }

        return true;
    }

    private async Task LeaveAsync()
    {
        if (!source.IsTopic) { return; }
        try
        {
            await SendAsync("leave", Identity(), LeaveTimeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is QuorateException or ObjectDisposedException)
        {
            // The group removes a silent consumer by itself.
        }
    }

    // Without a listener there is still an activity, so that the trace reaches what the handler sends.
    private Activity? StartActivity(ConsumedMessage message)
    {
        string name = $"process {source.Name}";
        bool isTraced = ActivityContext.TryParse(
            message.Headers.GetValueOrDefault("traceparent")?.ToString(), null, true, out ActivityContext parent);
        Activity? activity = QuorateTelemetry.Activities.StartActivity(name, ActivityKind.Consumer, parent);
        if (activity is null && isTraced)
        {
            activity = new Activity(name).SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).Start();
        }

        return activity?.SetTag("messaging.destination.name", source.Name);
    }

    private Task PauseAsync(long failures) => Task.Delay(
        TimeSpan.FromSeconds(
            Math.Min(options.RetryDelay.TotalSeconds * Math.Pow(2, failures - 1), MaxPause.TotalSeconds)),
        calls.Options.Time, stop);

    private JsonObject Identity()
    {
        JsonObject json = source.ToJson();
        json["consumer"] = _id;
        if (_cursor is not null) { json["cursor"] = _cursor; }
        return json;
    }

    // All three routes may be repeated: a lost message is delivered again, and a receipt is valid only once.
    private async Task<JsonElement> SendAsync(
        string route, JsonObject request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        BytesValue answer = await calls.CallAsync(
            new Rpc<BytesValue, BytesValue>("v1", $"messages/{route}", BytesValue.Parser) { IsJson = true },
            new() { Value = UnsafeByteOperations.UnsafeWrap(TransactionRunner.Encode(request)) },
            Repeat.Freely, timeout, cancellationToken, calls.Options.AttemptTimeout + Wait).ConfigureAwait(false);
        return JsonElement.Parse(answer.Value.Span, TransactionRpc.Limits);
    }
}
