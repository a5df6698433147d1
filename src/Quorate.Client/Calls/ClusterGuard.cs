using System.Collections.Immutable;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Calls;

/// <summary>
/// Keeps a client with several endpoints on one cluster. It asks each endpoint for its cluster id before the first
/// request goes there, and again after a broken connection. Any thread.
/// </summary>
/// <remarks>
/// If the endpoints disagree from the start, the client cannot know which cluster is meant, and every call fails. An
/// endpoint that turns out to differ later is skipped. Once all endpoints report the same new id, as after a restore
/// from a backup, the client follows them.
/// </remarks>
internal sealed class ClusterGuard(ITransport transport, QuorateClientOptions options)
{
    // How long the first calls wait for the other endpoints once one has answered. Our own tools, which bring their
    // own rules, can afford more than an application, whose caches give up after half a second.
    private readonly TimeSpan _surveyTime = TimeSpan.FromMilliseconds(options.Rules is null ? 250 : 1000);
    private readonly ImmutableArray<Uri> _addresses = [.. options.Endpoints];
    private readonly Lock _gate = new();
    private readonly Task<RpcFailure?>?[] _probes = new Task<RpcFailure?>?[options.Endpoints.Count];
    private readonly ulong[] _ids = new ulong[options.Endpoints.Count]; // 0: the endpoint has not said it.
    private ulong _cluster;
    private Task? _survey;
    private bool _hasSurveyed;

    /// <summary>Says which endpoints belong to which cluster; null if there is only one. Id 0 is unknown.</summary>
    public static string? Disagreement(IEnumerable<(Uri Endpoint, ulong Cluster)> endpoints)
    {
        string[] clusters =
        [
            .. endpoints.Where(static one => one.Cluster != 0).GroupBy(static one => one.Cluster).Select(static same =>
                $"{string.Join(", ", same.Select(static one => one.Endpoint.OriginalString))} (cluster {same.Key:x})"),
        ];
        return clusters.Length < 2
            ? null
            : $"the endpoints belong to different clusters: {string.Join("; ", clusters)}. Name the members of one "
                + "cluster only";
    }

    /// <summary>Returns once a request may go to the endpoint.</summary>
    /// <param name="endpoint">Its position.</param>
    /// <param name="most">How long the caller can wait for this endpoint.</param>
    /// <param name="stop">Gives up.</param>
    /// <exception cref="RpcFailure">It may not; nothing was sent.</exception>
    /// <exception cref="AttemptCanceledException">The token was cancelled.</exception>
    public async ValueTask AdmitAsync(int endpoint, TimeSpan most, CancellationToken stop)
    {
        bool isFirst;
        Task<RpcFailure?> probe;
        Task[] all = [];
        lock (_gate)
        {
            isFirst = !_hasSurveyed;
            probe = Probe(endpoint);
            if (!isFirst && probe is { IsCompletedSuccessfully: true, Result: null } && IsOurs(endpoint)) { return; }
            if (isFirst) { all = [.. Enumerable.Range(0, _probes.Length).Select(Probe)]; }
        }

        TimeSpan time = TimeSpan.FromTicks(Math.Clamp(most.Ticks, 0, options.AttemptTimeout.Ticks));
        if (!await EndsWithinAsync(probe, time, stop).ConfigureAwait(false)) { throw Silent(endpoint); }
        if (await probe.ConfigureAwait(false) is { } failure) { throw failure; }
        if (isFirst) { await EndsWithinAsync(Survey(all), Timeout.InfiniteTimeSpan, stop).ConfigureAwait(false); }
        lock (_gate)
        {
            if (!_hasSurveyed && Disagreement(_addresses.Zip(_ids)) is { } disagreement)
            {
                Array.Clear(_probes); // The next call asks again.
                _survey = null;
                throw new RpcFailure(StatusCode.FailedPrecondition, disagreement, wasSent: false)
                {
                    Kind = FailureKind.Final,
                };
            }

            _hasSurveyed = true;
            if (!IsOurs(endpoint)) { throw Foreign(endpoint, wasSent: false); }
        }
    }

    /// <summary>Checks an answer: the server behind an endpoint may have been replaced between two requests.</summary>
    /// <exception cref="RpcFailure">The answer comes from another cluster.</exception>
    public void Check(int endpoint, object answer)
    {
        if (HeaderOf(answer) is not { ClusterId: not 0 and var id }) { return; }
        lock (_gate)
        {
            _ids[endpoint] = id;
            if (!IsOurs(endpoint)) { throw Foreign(endpoint, wasSent: true); }
        }
    }

    /// <summary>A request has failed. If its connection broke, the endpoint is asked for its cluster again.</summary>
    public void Failed(int endpoint, RpcFailure failure)
    {
        if (failure.InnerException is null) { return; }
        lock (_gate)
        {
            if (_probes[endpoint] is { IsCompleted: true }) { _probes[endpoint] = null; }
        }
    }

    private static Proto.ResponseHeader? HeaderOf(object answer) => answer switch
    {
        Proto.RangeResponse range => range.Header,
        Proto.PutResponse put => put.Header,
        Proto.TxnResponse txn => txn.Header,
        Proto.DeleteRangeResponse deleted => deleted.Header,
        Proto.WatchResponse watch => watch.Header,
        Proto.LeaseGrantResponse grant => grant.Header,
        Proto.LeaseKeepAliveResponse renewal => renewal.Header,
        _ => null,
    };

    // Calls share one wait, so that it ends even if each caller gives up earlier.
    private Task Survey(Task[] probes)
    {
        lock (_gate) { return _survey ??= EndsWithinAsync(Task.WhenAll(probes), _surveyTime, CancellationToken.None); }
    }

    // Under the lock.
    private bool IsOurs(int endpoint)
    {
        ulong id = _ids[endpoint];
        if (id == 0 || id == _cluster) { return true; }
        if (_cluster != 0 && _ids.AsSpan().ContainsAnyExcept(id)) { return false; }
        _cluster = id;
        return true;
    }

    // Under the lock. The endpoint is asked again at its next turn.
    private RpcFailure Foreign(int endpoint, bool wasSent)
    {
        _probes[endpoint] = null;
        string message = $"{_addresses[endpoint]} belongs to cluster {_ids[endpoint]:x}, but this client uses cluster "
            + $"{_cluster:x}; its endpoints must be members of one cluster";
        return new(StatusCode.Unavailable, message, wasSent);
    }

    // The server may only be slow, so the call goes on trying for as long as it has time.
    private RpcFailure Silent(int endpoint) =>
        new(StatusCode.Unavailable, $"{_addresses[endpoint]} did not answer in time", wasSent: false)
        {
            Kind = FailureKind.NotNow,
        };

    // Under the lock. Concurrent calls share one question, and a failed one is repeated.
    private Task<RpcFailure?> Probe(int endpoint)
    {
        if (_probes[endpoint] is { IsCompleted: false } or { IsCompletedSuccessfully: true, Result: null })
        {
            return _probes[endpoint]!;
        }

        return _probes[endpoint] = Task.Run(() => ProbeAsync(endpoint));
    }

    private async Task<RpcFailure?> ProbeAsync(int endpoint)
    {
        Uri address = _addresses[endpoint];
        using var time = new CancellationTokenSource(options.CallTimeout, options.Time);
        bool isThere = false;
        Proto.ResponseHeader? header = null;
        try
        {
            try
            {
                header = (await transport.CallAsync(address, Rpcs.Status, new(), default, time.Token)
                    .ConfigureAwait(false)).Header;
            }
            catch (RpcFailure e) when (e.InnerException is null)
            {
                isThere = true; // With authentication enabled, the status needs a login and this call does not.
                var withoutQuorum = new CallHeaders(Token: null, Read: new("any"));
                header = (await transport.CallAsync(address, Rpcs.AuthStatus, new(), withoutQuorum, time.Token)
                    .ConfigureAwait(false)).Header;
            }
        }
        catch (Exception e) when (e is RpcFailure or OperationCanceledException)
        {
            // A server that will not say its cluster is used, and its answers are checked.
            if (!isThere)
            {
                return e is RpcFailure ? new(StatusCode.Unavailable, e.Message, wasSent: false, e) : Silent(endpoint);
            }
        }

        lock (_gate) { _ids[endpoint] = header?.ClusterId ?? _ids[endpoint]; }
        return null;
    }

    private async Task<bool> EndsWithinAsync(Task task, TimeSpan time, CancellationToken stop)
    {
        await task.WaitAsync(time, options.Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return stop.IsCancellationRequested
            ? throw new AttemptCanceledException(wasSent: false, new OperationCanceledException(stop))
            : task.IsCompleted;
    }
}
