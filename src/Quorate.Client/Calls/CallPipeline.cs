using System.Collections.Immutable;
using Google.Protobuf;

namespace Quorate.Client.Calls;

/// <summary>How a call ended.</summary>
/// <param name="Answer">Null: it failed.</param>
/// <param name="Failure">The last one; null if there is an answer.</param>
/// <param name="MayHaveHappened">An attempt that was not answered may have changed something.</param>
/// <param name="IsLate">It failed since time ran out, not since of what the last failure says.</param>
internal readonly record struct CallEnd<TResponse>(TResponse? Answer, RpcFailure? Failure, bool MayHaveHappened, bool IsLate = false)
    where TResponse : class;

/// <summary>One call from request to answer or failure, as <see cref="CallRetries"/> decides: token, attempts, time, telemetry. Any thread.</summary>
internal sealed class CallPipeline(
    ITransport transport, TokenKeeper tokens, QuorateClientOptions options, ClusterGuard? guard)
{
    // Longer than a member that is well takes, and shorter than callers wait.
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(250);

    // A proxy may name any time, but another endpoint can recover sooner.
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(5);

    // gRPC has no Retry-After. Quick retries of large writes would multiply the load of an overloaded cluster.
    private static readonly TimeSpan OverloadPause = TimeSpan.FromSeconds(3);

    private readonly ImmutableArray<Uri> _addresses = [.. options.Endpoints];
    private readonly long _start = options.Time.GetTimestamp();

    public RetryRules Rules { get; } = options.Rules ?? new RetryRules { AttemptTime = options.AttemptTimeout };

    public EndpointSet Endpoints { get; } = new(options.Endpoints.Count, options.Rules is null ? Random.Shared.Next(1 << 20) : 0, stays: options.Rules is not null);

    public TokenKeeper Tokens => tokens;

    public ITransport Transport => transport;

    public QuorateClientOptions Options => options;

    /// <summary>Time since this client was made.</summary>
    public TimeSpan Now => options.Time.GetElapsedTime(_start);

    /// <summary>This moment, for leases.</summary>
    public Moment Moment => new(Now, options.Time.GetUtcNow());

    /// <summary>Null if there is only one endpoint.</summary>
    public ClusterGuard? Guard => guard;

    public Uri AddressOf(int endpoint) => _addresses[endpoint];

    /// <summary>Makes sure that a request may go to an endpoint, and gets the token to send with it.</summary>
    /// <param name="endpoint">Its position.</param>
    /// <param name="stop">Gives up.</param>
    /// <param name="most">How long to wait for an endpoint that has yet to say its cluster.</param>
    /// <param name="tokenAge">How old the token may be.</param>
    /// <param name="needsNoQuorum">The request is one that a member serves without a quorum.</param>
    /// <param name="spansKeyspaces">It carries the password, because a token is valid in only one keyspace.</param>
    /// <exception cref="RpcFailure">The request must not be sent there.</exception>
    public async ValueTask<string?> PrepareAsync(
        int endpoint, CancellationToken stop, TimeSpan? most = null, TimeSpan? tokenAge = null,
        bool needsNoQuorum = false, bool spansKeyspaces = false)
    {
        if (guard is not null)
        {
            await guard.AdmitAsync(endpoint, most ?? TimeSpan.MaxValue, stop).ConfigureAwait(false);
        }

        if (spansKeyspaces) { return tokens.Login; }
        return needsNoQuorum
            ? await tokens.GetOrPasswordAsync(_addresses[endpoint], tokenAge, stop).ConfigureAwait(false)
            : await tokens.GetAsync(_addresses[endpoint], stop, tokenAge).ConfigureAwait(false);
    }

    /// <exception cref="QuorateException">It failed.</exception>
    /// <exception cref="CallCanceledException">The caller's token was cancelled.</exception>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, Repeat repeat, TimeSpan timeout, CancellationToken cancellationToken,
        TimeSpan? attemptTimeout = null, Freshness? read = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        (await CallWithDoubtAsync(rpc, request, repeat, timeout, cancellationToken, attemptTimeout, read).ConfigureAwait(false)).Answer;

    /// <summary>As <see cref="CallAsync"/>; tells too whether an attempt before the one that was answered may have been carried out.</summary>
    public async Task<(TResponse Answer, bool Doubt)> CallWithDoubtAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, Repeat repeat, TimeSpan timeout, CancellationToken cancellationToken,
        TimeSpan? attemptTimeout = null, Freshness? read = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        CallEnd<TResponse> end = await RunAsync(rpc, request, repeat, timeout, cancellationToken, attemptTimeout, read).ConfigureAwait(false);
        if (end.Answer is { } answer) { return (answer, end.MayHaveHappened); }
        if (!end.IsLate) { throw FailureClassifier.ToException(end.Failure!, end.MayHaveHappened); }
        string reason = $"timed out after {timeout.TotalSeconds:0.###} s; last error: {end.Failure!.Message}";
        throw end.MayHaveHappened
            ? new OutcomeUnknownException(StatusCode.DeadlineExceeded, reason, end.Failure)
            : new UnavailableException(StatusCode.DeadlineExceeded, reason, end.Failure);
    }

    /// <summary>Makes attempts until one is answered, or another cannot help.</summary>
    /// <exception cref="CallCanceledException">The caller's token was cancelled.</exception>
    public async Task<CallEnd<TResponse>> RunAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, Repeat repeat, TimeSpan timeout, CancellationToken cancellationToken,
        TimeSpan? attemptTimeout = null, Freshness? read = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        using var record = new CallRecord(rpc.Service, rpc.Method, rpc.IsJson ? "http" : "grpc");
        using var deadline = new CancellationTokenSource(timeout, options.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        TimeSpan start = Now;
        TimeSpan asked = start;
        TimeSpan? inDoubtSince = null;
        var judge = new CallRetries(Rules, Endpoints, repeat, tokens.HasUser);
        RpcFailure? last = null;
        int overloads = 0;
        try
        {
            while (true)
            {
                if (judge.MayHaveHappened && Now - (inDoubtSince ??= asked) >= rpc.RetryWindow)
                {
                    return End(last!, isLate: true);
                }

                TimeSpan most = judge.Begin(Now, Left(), attemptTimeout);
                asked = Now;
                record.Attempt(_addresses[judge.Endpoint]);
                string? token = null;
                try
                {
                    token = await PrepareAsync(judge.Endpoint, stop.Token, most, null, rpc.NeedsNoQuorum, rpc.IsJson)
                        .ConfigureAwait(false);
                    TResponse answer = await AttemptAsync(judge.Endpoint, rpc, request, new(token, most == TimeSpan.MaxValue ? null : most, Read: read), most, most < Left(), stop.Token).ConfigureAwait(false);
                    guard?.Check(judge.Endpoint, answer);
                    judge.Answered();
                    record.Succeeded();
                    return new(answer, null, judge.MayHaveHappened);
                }
                catch (RpcFailure failure)
                {
                    guard?.Failed(judge.Endpoint, failure);

                    // Whoever waits for nobody is told of all that were not there.
                    last = last is { WasSent: false } before
                        && failure is { WasSent: false, Kind: FailureKind.NotSent } && !Rules.WaitsForEndpoints
                        ? new RpcFailure(failure.Status, $"{before.Message}; {failure.Message}", wasSent: false, failure)
                        : failure;
                }

                // On a busy machine a transaction may take longer than any fixed time, so the next attempt gets more.
                if (rpc.IsJson && last.Status == StatusCode.DeadlineExceeded && most < TimeSpan.FromDays(1))
                {
                    attemptTimeout = 2 * most;
                }

                NextStep next = judge.Failed(last.Kind, Now, Left(), Random.Shared.NextDouble());
                if (next.WithNewToken) { tokens.Reject(token); }
                if (next.IsOver) { return End(last, next.IsLate); }
                record.Retried();
                TimeSpan pause = next.Pause + (last.RetryAfter < MaxRetryAfter ? last.RetryAfter : MaxRetryAfter);
                if (last.Message == FailureClassifier.TooManyRequests && repeat != Repeat.Freely && ++overloads > 1)
                {
                    pause += OverloadPause;
                }

                if (pause > TimeSpan.Zero) { await Task.Delay(pause, options.Time, stop.Token).ConfigureAwait(false); }
            }
        }
        catch (OperationCanceledException e)
        {
            bool wasSent = e is AttemptCanceledException { WasSent: true };
            judge.Abandoned(wasSent);
            if (cancellationToken.IsCancellationRequested)
            {
                // A caller may wait for less than an attempt does: he would else meet the same silent member at each of its turns.
                if (e is AttemptCanceledException && Now - asked >= Silence) { Endpoints.Failed(judge.Endpoint, Now); }
                record.Canceled();
                throw new CallCanceledException(judge.MayHaveHappened ? Outcome.Unknown : Outcome.NothingHappened, cancellationToken);
            }

            if (e is AttemptCanceledException)
            {
                Endpoints.Failed(judge.Endpoint, Now);

                // A retry that the deadline stopped before it was sent must not hide what a server has answered.
                if (wasSent || last is not { WasSent: true })
                {
                    string silence = $"{_addresses[judge.Endpoint]} did not answer in time";
                    last = new RpcFailure(StatusCode.DeadlineExceeded, silence, wasSent, e);
                }
            }

            return End(last ?? new RpcFailure(StatusCode.DeadlineExceeded, "nothing was tried", wasSent: false, e), isLate: true);
        }

        TimeSpan Left() => timeout == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : timeout - (Now - start);

        CallEnd<TResponse> End(RpcFailure failure, bool isLate)
        {
            record.Failed(isLate ? StatusCode.DeadlineExceeded : failure.Status, failure.Message, judge.MayHaveHappened);
            return new(null, failure, judge.MayHaveHappened, isLate);
        }
    }

    private async Task<TResponse> AttemptAsync<TRequest, TResponse>(
        int endpoint, Rpc<TRequest, TResponse> rpc, TRequest request, CallHeaders headers, TimeSpan time, bool endsEarly, CancellationToken stop)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        if (!endsEarly) { return await transport.CallAsync(_addresses[endpoint], rpc, request, headers, stop).ConfigureAwait(false); }
        using var attempt = new CancellationTokenSource(time > TimeSpan.Zero ? time : TimeSpan.Zero, options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, attempt.Token);
        try
        {
            return await transport.CallAsync(_addresses[endpoint], rpc, request, headers, either.Token).ConfigureAwait(false);
        }
        catch (AttemptCanceledException e) when (!stop.IsCancellationRequested)
        {
            throw new RpcFailure(
                StatusCode.DeadlineExceeded, $"{_addresses[endpoint]} did not answer within {time.TotalSeconds:0.###} s", e.WasSent, e);
        }
    }
}
