using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Quorate.Client.Calls;

/// <summary>The loop of <see cref="QuorateClient.ConsumeBatchAsync"/>.</summary>
/// <remarks>
/// Only the acknowledgement in each transaction prevents a second application. Whenever the consumer is in doubt, it
/// receives again, and the server returns what has not been acknowledged.
/// </remarks>
internal sealed class MessageConsumer(
    CallPipeline calls, MessageSource source, Func<IReadOnlyList<ConsumedMessage>, QuorateTransaction, Task> handler,
    ConsumerOptions options, BatchSize size, CancellationToken stop)
{
    private const int MinDeliveryLimit = 10; // Restarts and outages also deliver a message again.
    private const int MaxVisibilitySeconds = 12 * 60 * 60;
    private const int MaxOperations = 128;
    private const int MinRecordsPerReceive = 100;

    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SlowHandler = TimeSpan.FromSeconds(30);

    private readonly ConsumerSession _session = new(calls, source);

    // The failures of each partition's next record. They must survive an outage between its attempts.
    private readonly Dictionary<int, (long Offset, long Count)> _failures = [];
    private readonly HashSet<int> _begunPartitions = [];
    private Exception? _fault;
    private TimeSpan _received;
    private long? _visibilitySeconds =
        options.VisibilityTimeout is { } time ? (long)Math.Ceiling(time.TotalSeconds) : null;

    private int _consecutiveDeadLetters;

    private enum Step
    {
        /// <summary>The messages are applied or rejected.</summary>
        Done,

        /// <summary>The batch has failed, and a smaller one must follow.</summary>
        Halve,

        /// <summary>The remaining messages may be stale.</summary>
        Receive,
    }

    public async Task RunAsync()
    {
        try
        {
            for (int outages = 0; ;)
            {
                ThrowIfFaulted();
                stop.ThrowIfCancellationRequested();
                try
                {
                    await ReceiveAsync().ConfigureAwait(false);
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
            ThrowIfFaulted();
        }
        finally
        {
            await _session.LeaveAsync().ConfigureAwait(false);
        }
    }

    // The cluster is unavailable or full, keys are contended, or the outcome of a commit is unknown.
    private static bool IsOutage(Exception failure) => failure
        is UnavailableException { Status: not StatusCode.ResourceExhausted } or OutcomeUnknownException
        or RefusedException { Status: StatusCode.ResourceExhausted or StatusCode.AlreadyExists };

    // Keys stayed contended, or a queue has no room for all messages of a transaction.
    private static bool MayPassIfSmaller(Exception outage) => outage is QuorateException
    {
        Outcome: Outcome.NothingHappened, Status: StatusCode.Aborted or StatusCode.ResourceExhausted,
    };

    // Every message would fail in this way, so none may move to the dead letters for it.
    private static bool IsFatal(Exception failure) => failure is AccessDeniedException or NestedTransactionException
        || (failure is RefusedException refused and not LeaseNotFoundException
            && refused.Status is StatusCode.NotFound or StatusCode.Unimplemented or StatusCode.FailedPrecondition)
        || IsMissing(failure);

    // A handler may have wrapped the refusal of a read.
    private static bool IsMissing(Exception? failure) =>
        failure is RefusedException { Missing: not null } || (failure is not null && IsMissing(failure.InnerException));

    private static ActivityContext SenderOf(ConsumedMessage message) => ActivityContext.TryParse(
        message.Headers.GetValueOrDefault("traceparent")?.ToString(), null, true, out ActivityContext sender)
        ? sender
        : default;

    private async Task ReceiveAsync()
    {
        int max = source.IsTopic ? Math.Max(size.Max, MinRecordsPerReceive) : size.Current;
        ConsumedMessage[] messages = await _session.ReceiveAsync(max, _visibilitySeconds, stop).ConfigureAwait(false);
        _received = calls.Now;
        if (messages.Length == 0) { return; }
        await _session.KeepPartitionsAsync(() => ApplyAllAsync(messages)).ConfigureAwait(false);
    }

    private async Task ApplyAllAsync(ConsumedMessage[] messages)
    {
        // Any message of an earlier batch may have caused a crash, although a topic counts it only for the first one.
        bool isSuspect = Array.Exists(messages, one => FailuresOf(one) > 0);
        for (int next = 0; next < messages.Length;)
        {
            ConsumedMessage[] batch = messages[next..Math.Min(next + (isSuspect ? 1 : size.Current), messages.Length)];
            _session.NoteProgress();

            // A queue repeats a message alone. In release 5, those behind it share its deliveries.
            Step step = await ApplyAsync(batch, hasOwnDeliveries: source.IsTopic || next == 0).ConfigureAwait(false);
            if (step == Step.Receive) { return; }
            if (step == Step.Done) { next += batch.Length; }
        }
    }

    private async Task<Step> ApplyAsync(ConsumedMessage[] batch, bool hasOwnDeliveries)
    {
        ConsumedMessage? alone = batch is [var only] ? only : null;
        if (alone is not null && IsOverLimit(alone) && hasOwnDeliveries)
        {
            var crashes = new InvalidOperationException(
                $"No consumer finished the message in {alone.Deliveries - 1} deliveries. It may make them crash.");
            options.OnError?.Invoke(crashes, alone);
            return await RejectAsync(alone, crashes).ConfigureAwait(false) ? Step.Done : Step.Receive;
        }

        if (!await CountAttemptsAsync(batch).ConfigureAwait(false)) { return Step.Receive; }
        using Activity? activity = StartActivity(batch);
        long failures = FailuresOf(batch[0]);
        for (int outages = 0; ;)
        {
            try
            {
                if (!await CommitAsync(batch).ConfigureAwait(false)) { break; }
                _consecutiveDeadLetters = 0;
                size.Succeeded(batch.Length);
                return Step.Done;
            }
            catch (Exception e) when (!IsFatal(e) && (!IsOutage(e) || (alone is null && MayPassIfSmaller(e))))
            {
                ThrowIfFaulted();

                // A handler that was stopped has not failed, whatever it throws.
                stop.ThrowIfCancellationRequested();
                if (alone is not null && e is ConcurrentUseException) { throw; }
                options.OnError?.Invoke(e, alone);
                size.Failed(batch.Length);
                if (alone is null) { return Step.Halve; }
                failures++;
                if (alone.Position is { } position) { _failures[position.Partition] = (position.Offset, failures); }
                if (failures >= options.MaxAttempts)
                {
                    activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                    if (!await RejectAsync(alone, e).ConfigureAwait(false)) { break; }
                    return Step.Done;
                }

                await PauseAsync(failures).ConfigureAwait(false);
            }
            catch (QuorateException e) when (IsOutage(e) && e.Outcome == Outcome.NothingHappened && !source.IsTopic)
            {
                // The queue would deliver the messages again only after the visibility timeout.
                options.OnError?.Invoke(e, alone);
                await PauseAsync(++outages).ConfigureAwait(false);
            }
        }

        if (!source.IsTopic) { ExtendVisibility(batch[0]); }
        return Step.Receive;
    }

    // Runs the handler, and returns false if a message is stale.
    private async Task<bool> CommitAsync(ConsumedMessage[] batch)
    {
        var runner = new TransactionRunner(calls)
        {
            OnUnfinished = error => NoteFault(new InvalidOperationException(
                "The consumer has stopped, because its handler returned before it had done its work. Check the writes "
                + $"of the messages since {batch[0]}. {error.Message}",
                error)),
            OnMisuse = NoteFault,
            BeforeCommit = transaction =>
            {
                ThrowIfFaulted();

                // One step of a partition's offset covers all of its records.
                foreach (IEnumerable<ConsumedMessage> some in
                    batch.GroupBy(static one => one.Position?.Partition ?? (object)one))
                {
                    source.PartIn(transaction).AddAcknowledgement(
                        some.First().Json.GetProperty("acknowledge"), some.Last().Json.GetProperty("acknowledge"));
                }
            },
        };
        TimeSpan never = Timeout.InfiniteTimeSpan;
        CallbackRun? running = null;
        ITimer watch = calls.Options.Time.CreateTimer(_ => ReportIfRunning(running!, batch), null, never, never);
        await using (watch.ConfigureAwait(false))
        {
            TransactionResult result = await runner.RunAsync(Handle, stop).ConfigureAwait(false);
            return result.Failure is { } failure ? throw failure : result.Committed;
        }

        Task Handle(QuorateTransaction transaction)
        {
            running = transaction.Run;
            watch.Change(SlowHandler, never);
            return handler(batch.AsReadOnly(), transaction);
        }
    }

    private long FailuresOf(ConsumedMessage message) => message.Position is { } position
        && _failures.TryGetValue(position.Partition, out (long Offset, long Count) last)
        && last.Offset == position.Offset ? last.Count : (message.Deliveries ?? 1) - 1;

    private bool IsOverLimit(ConsumedMessage message) =>
        message.Deliveries > Math.Max(MinDeliveryLimit, options.MaxAttempts);

    // A record that has killed a consumer is the first of its partition for the next one, so only that needs a count.
    private async Task<bool> CountAttemptsAsync(ConsumedMessage[] batch)
    {
        IEnumerable<ConsumedMessage> firsts = batch
            .Where(one => one.Position is { } position && !_begunPartitions.Contains(position.Partition)
                && one.Json.TryGetProperty("attempt", out _))
            .DistinctBy(static one => one.Position!.Partition);
        foreach (ConsumedMessage[] some in firsts.Chunk(MaxOperations))
        {
            TransactionResult result = await new TransactionRunner(calls).RunAsync(
                async transaction =>
                {
                    foreach (JsonElement attempt in some.Select(static one => one.Json.GetProperty("attempt")))
                    {
                        source.PartIn(transaction).AddAcknowledgement(attempt, attempt);
                    }
                },
                stop).ConfigureAwait(false);
            if (!result.Committed) { return false; }
            _begunPartitions.UnionWith(some.Select(static one => one.Position!.Partition));
        }

        return true;
    }

    [SuppressMessage("Design", "CA1031", Justification = "On a timer's thread, an exception would end the process.")]
    private void ReportIfRunning(CallbackRun run, ConsumedMessage[] batch)
    {
        if (run.HasEnded) { return; }
        try
        {
            options.OnError?.Invoke(
                new TimeoutException(
                    $"The handler has been running for {SlowHandler.TotalSeconds} s, with "
                    + $"{(batch.Length == 1 ? "the message" : $"{batch.Length} messages from")} {batch[0]}."),
                batch is [var alone] ? alone : null);
        }
        catch (Exception e)
        {
            NoteFault(e);
        }
    }

    // Other threads call this, such as work that a handler has left behind, and nobody sees their own exceptions.
    private void NoteFault(Exception fault) => Interlocked.CompareExchange(ref _fault, fault, null);

    private void ThrowIfFaulted()
    {
        if (Volatile.Read(ref _fault) is { } fault) { throw fault; }
    }

    // Otherwise, slow consumers would take a message from each other forever. A purge also makes a message stale, and
    // must not shorten the time.
    private void ExtendVisibility(ConsumedMessage message)
    {
        double held = (calls.Now - _received).TotalSeconds;
        long hidden = message.Json.TryGetProperty("visibilitySeconds", out JsonElement seconds)
            ? seconds.GetInt64()
            : _visibilitySeconds ?? 1;
        if (2 * held <= hidden) { return; }
        _visibilitySeconds = Math.Min((long)Math.Ceiling(2 * held), MaxVisibilitySeconds);
        options.OnError?.Invoke(
            new TimeoutException(
                $"The consumer lost the message {message} after {(long)Math.Ceiling(held)} s, and now hides messages "
                + $"for {_visibilitySeconds} s."),
            message);
    }

    // Returns false if the message is stale.
    private async Task<bool> RejectAsync(ConsumedMessage message, Exception failure)
    {
        string reason = failure is TransactionAbortedException abort ? abort.Reason : failure.Message;
        if (await _session.RejectAsync(message, reason, stop).ConfigureAwait(false) is not { } name) { return false; }
        options.OnDeadLetter?.Invoke(message, name);
        if (++_consecutiveDeadLetters >= options.MaxConsecutiveDeadLetters)
        {
            throw new TooManyDeadLettersException(_consecutiveDeadLetters, reason, failure);
        }

        return true;
    }

    // Without a listener there is still an activity, so that the trace reaches what the handler sends.
    private Activity? StartActivity(ConsumedMessage[] batch)
    {
        string name = $"process {source.Name}";
        ActivityContext[] senders = [.. batch.Select(SenderOf).Where(static one => one != default).Distinct()];

        // An activity has one parent, so a batch from several traces is only linked to them.
        ActivityContext parent = senders is [var only] ? only : default;
        Activity? activity = QuorateTelemetry.Activities.StartActivity(
            name, ActivityKind.Consumer, parent,
            links: senders.Length > 1 ? senders.Select(static one => new ActivityLink(one)) : null);
        if (activity is null && parent != default)
        {
            activity = new Activity(name).SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).Start();
        }

        return activity?.SetTag("messaging.destination.name", source.Name);
    }

    private Task PauseAsync(long failures) => Task.Delay(
        TimeSpan.FromSeconds(
            Math.Min(options.RetryDelay.TotalSeconds * Math.Pow(2, failures - 1), MaxPause.TotalSeconds)),
        calls.Options.Time, stop);
}
