using Quorate.Doors.Host;

namespace Quorate.Rpc;

// What all RPCs that last share: they end when the server stops, and streams, if their callers want a leader, when there is none.
internal sealed partial class RpcService
{
    // As etcd's maxNoLeaderCnt.
    private const int MostChecksWithoutLeader = 3;

    private readonly Lock _streamsGate = new();
    private readonly HashSet<ServedStream> _streams = [];
    private int _checksWithoutLeader;
    private bool _streamsEnded;

    /// <summary>Streaming RPCs, and unary ones that may wait, that are being served.</summary>
    public int OpenStreams
    {
        get { lock (_streamsGate) { return _streams.Count; } }
    }

    /// <summary>True once the server stops or the keyspace is deleted.</summary>
    public bool HasEndedStreams => Volatile.Read(ref _streamsEnded);

    /// <summary>Serves one streaming RPC to its end. The read that may be under way then has been cancelled.</summary>
    /// <returns>Why it failed; null if it did not.</returns>
    /// <exception cref="IOException">The connection broke.</exception>
    public async ValueTask<RpcError?> Serve(StreamRpc rpc, IRpcStream stream, RpcCall call)
    {
        var audited = new AuditedCall(Served, rpc.Path, AuditedRpcs.ClassOf(rpc), call, isStream: true);
        RpcError? error = RpcErrors.Canceled;
        try { return error = await Dispatch(rpc, stream, call).ConfigureAwait(false); }
        finally { audited.End(request: null, error); }
    }

    private async ValueTask<RpcError?> Dispatch(StreamRpc rpc, IRpcStream stream, RpcCall call)
    {
        if (call.Reads is not null && ObjectionTo(call.Reads) is { } objection) { return objection; }
        bool requiresLeader = call.RequireLeader;
        if (rpc.BeginsInElection && Volatile.Read(ref _checksWithoutLeader) < MostChecksWithoutLeader)
        {
            // Members notice a killed leader at once, so the watches that it served resume here during the election.
            call = call with { RequireLeader = false };
        }

        if (Served.Refusal(call, rpc.AllowedOnLearner) is { } refusal) { return refusal; }
        if (rpc.NeedsNoQuorum)
        {
            (call, RpcError? unknown) = await Admin.IdentifyAsync(call).ConfigureAwait(false);
            if (unknown is not null) { return unknown; }
        }

        if (await Served.Access.Judge(rpc.Access, call).ConfigureAwait(false) is { } denied) { return denied; }
        using var open = new ServedStream(call with { RequireLeader = requiresLeader });
        lock (_streamsGate)
        {
            if (_streamsEnded) { return RpcErrors.Stopped; }
            _streams.Add(open);
        }

        RpcError? error;
        try
        {
            error = await rpc.Handler(this, stream, call with { Stop = open.Stop }).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            error = RpcErrors.Canceled;
        }
        catch (Exception e) when (!BrokenConnection.IsCauseOf(e))
        {
            error = Failed(rpc.Path, e);
        }
        finally
        {
            lock (_streamsGate) { _streams.Remove(open); }
            open.End(null);
        }

        return open.Reason ?? error;
    }

    /// <summary>Serves a unary call that may wait for long. It is cancelled when the streams are ended.</summary>
    public async ValueTask<RpcResult> ServeLasting(RpcCall call, Func<RpcCall, ValueTask<RpcResult>> handler)
    {
        using var open = new ServedStream(call);
        lock (_streamsGate)
        {
            if (_streamsEnded) { return RpcErrors.Stopped; }
            _streams.Add(open);
        }

        RpcError error;
        try
        {
            RpcResult result = await handler(call with { Stop = open.Stop }).ConfigureAwait(false);
            if (result.Error is null) { return result; }
            error = result.Error;
        }
        catch (OperationCanceledException)
        {
            error = RpcErrors.Canceled;
        }
        finally
        {
            lock (_streamsGate) { _streams.Remove(open); }
            open.End(null);
        }

        return open.Reason ?? error;
    }

    /// <summary>Ends all streams, and refuses new ones: the server is about to stop.</summary>
    public void EndStreams() => EndStreams(RpcErrors.Stopped);

    /// <summary>Ends all streams for that reason, and refuses new ones.</summary>
    public void EndStreams(RpcError reason) => EndStreams(reason, isLast: true, static _ => true);

    /// <summary>To be called every election timeout: ends the streams that want a leader if there has been none for three of them.</summary>
    public void CheckLeader()
    {
        bool hasLeader = _node.StatusOf(_shard) is { Leader.IsNone: false };
        _checksWithoutLeader = hasLeader ? 0 : _checksWithoutLeader + 1;
        if (_checksWithoutLeader < MostChecksWithoutLeader) { return; }
        EndStreams(RpcErrors.NoLeader, isLast: false, static stream => stream.RequiresLeader);
    }

    private void EndStreams(RpcError reason, bool isLast, Func<ServedStream, bool> which)
    {
        ServedStream[] ended;
        lock (_streamsGate)
        {
            _streamsEnded |= isLast;
            ended = [.. _streams.Where(which)];
        }

        foreach (ServedStream stream in ended) { stream.End(reason); }
    }

    private sealed class ServedStream : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly CancellationTokenSource _stop;
        private bool _hasEnded;

        public ServedStream(RpcCall call)
        {
            _stop = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
            Stop = _stop.Token;
            RequiresLeader = call.RequireLeader;
        }

        public CancellationToken Stop { get; }

        public bool RequiresLeader { get; }

        /// <summary>Why the server ended it; null if it did not.</summary>
        public RpcError? Reason { get; private set; }

        public void End(RpcError? reason)
        {
            lock (_gate)
            {
                if (_hasEnded) { return; }
                _hasEnded = true;
                Reason = reason;

                // Within the lock, so that it is not disposed of meanwhile.
                _stop.Cancel();
            }
        }

        public void Dispose()
        {
            lock (_gate) { _stop.Dispose(); }
        }
    }
}
