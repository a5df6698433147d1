using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Etcd.Door;

// etcdserverpb.Watch. What it is about is in Watch/: this is a stream's loop around its session.
internal sealed partial class EtcdService
{
    // Streams that read the store for their watches at one moment. The rest of the thread pool is for those who ask and for the hub.
    private readonly SemaphoreSlim _catchingUp = new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <summary>Tells this node's watchers. Whoever owns the service calls it when the shard has changed.</summary>
    public WatchHub Watches { get; }

    public async ValueTask<RpcError?> Watch(IRpcStream stream, RpcCall call)
    {
        var session = new WatchSession(
            Watches, OpenLocal, Served.Header, stream.Wake, _options.MaxRequestBytes, _options.MaxWatchQueueBytes);
        var guard = new WatchGuard(Served.Access.Gate, OpenLocal);
        using CancellationTokenRegistration stopped = call.Stop.UnsafeRegister(static waiting => ((IRpcStream)waiting!).Wake(), stream);
        using var reads = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        try
        {
            Task<StreamRead>? reading = NextRequest(stream, reads.Token);
            while (!call.Stop.IsCancellationRequested)
            {
                bool hasMore = await CatchUp(session, call.Stop).ConfigureAwait(false);
                if (reading is { IsCompleted: true })
                {
                    StreamRead read = await reading.ConfigureAwait(false);
                    if (read.Error is { } error) { return error; }

                    if (read.Request is WatchRequest request)
                    {
                        (string? reason, RpcError? unjudged) =
                            await Denied(request, call, guard).ConfigureAwait(false);
                        bool isForwarded = unjudged == RpcErrors.KeyspaceNotHere && _node.CallConnections is not null;
                        if (isForwarded) { session.LeaveUnserved(request.CreateRequest); }
                        else if (unjudged is not null) { return unjudged; }
                        else if (reason is not null) { session.Refuse(reason); }
                        else { session.Take(request); }
                    }

                    reading = read.IsEnd ? null : NextRequest(stream, reads.Token);
                    hasMore = true;
                }

                if (session.Failure is { } failure)
                {
                    if (guard.IsDue && guard.Check(RangesOf(session)) is { } revoked) { return revoked; }
                    if (failure == RpcErrors.KeyspaceNotHere) { await Leave(stream, session, reading, reads, call.Stop).ConfigureAwait(false); }
                    return failure;
                }

                bool hasWritten = false;
                while (session.TryTake(out EncodedWatchResponse response))
                {
                    if (guard.IsDue && guard.Check(RangesOf(session)) is { } revoked) { return revoked; }
                    await stream.WriteAsync(response, call.Stop).ConfigureAwait(false);
                    hasWritten = true;

                    // A cancellation must not wait until a busy range falls silent.
                    if (reading is { IsCompleted: true }) { break; }
                }

                if (hasWritten) { await stream.FlushAsync(call.Stop).ConfigureAwait(false); }
                if (hasMore) { await stream.YieldAsync().ConfigureAwait(false); }
                else if (!hasWritten) { await stream.WaitAsync().ConfigureAwait(false); }
            }

            return RpcErrors.Canceled;
        }
        finally
        {
            session.Close();
            EndReads(reads);
        }
    }

    // Whoever closes the stream waits for its read, however the watches have ended. At once: the simulator has one thread.
    private static void EndReads(CancellationTokenSource reads) => reads.Cancel();

    // What there is to tell is told; the rest is for another member.
    private static async ValueTask Leave(IRpcStream stream, WatchSession session, Task<StreamRead>? reading, CancellationTokenSource reads, CancellationToken stop)
    {
        session.Detach();
        while (session.TryTake(out EncodedWatchResponse response)) { await stream.WriteAsync(response, stop).ConfigureAwait(false); }
        await stream.FlushAsync(stop).ConfigureAwait(false);
        CarriedWatches carried = session.Carry();
        EndReads(reads);
        try
        {
            if (reading is not null && (await reading.ConfigureAwait(false)).Request is { } request) { carried.Sent(request); }
        }
        catch (OperationCanceledException)
        {
            // None has come.
        }

        stream.Leave(carried);
    }

    // Why a watch is refused to its caller, in etcd's form; or why nobody can tell, which ends the stream.
    private async ValueTask<(string? Reason, RpcError? Unjudged)> Denied(
        WatchRequest request, RpcCall call, WatchGuard guard)
    {
        if (request.CreateRequest is not { StartRevision: >= 0 } create) { return default; }
        ByteString key = create.Key.IsEmpty ? ByteString.CopyFrom(0) : create.Key;
        (ReadResult read, RpcError? error) = await Served.Access.Open(
            ReadLevel.Local, call, KvNeeds.Range(key.Memory, create.RangeEnd.Memory)).ConfigureAwait(false);
        using (IReadView? view = read.View)
        {
            if (view is not null) { guard.Admit(view, call); }
        }

        new AuditedCall(Served, "/etcdserverpb.Watch/Watch", AuditClass.Read, call).End(create, error);
        if (error is null) { return default; }
        return read.Outcome == RequestOutcome.Done ? ($"rpc error: code = {error.Status} desc = {error.Message}", null) : (null, error);
    }

    private static IEnumerable<KvNeeds> RangesOf(WatchSession session) => session.Watchers.Select(
        static watcher => KvNeeds.Range(watcher.Key, watcher.End is [] ? [0] : watcher.End));

    private async ValueTask<bool> CatchUp(WatchSession session, CancellationToken stop)
    {
        if (!session.IsBehind) { return session.CatchUp(); }
        await _catchingUp.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            return session.CatchUp();
        }
        finally
        {
            _catchingUp.Release();
        }
    }

    private static Task<StreamRead> NextRequest(IRpcStream stream, CancellationToken stop)
    {
        Task<StreamRead> reading = stream.ReadAsync(stop).AsTask();
        if (reading.IsCompleted) { stream.Wake(); }
        else { reading.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(stream.Wake); }
        return reading;
    }

    private IReadView? OpenLocal()
    {
        ValueTask<ReadResult> read = _node.ReadAsync(_shard, ReadLevel.Local);
        if (!read.IsCompletedSuccessfully) { throw new InvariantException("a local read waits"); }
        IReadView? view = read.Result.View;
        try
        {
            // A WatchGuard must learn of a change of users before any event of this view is sent.
            if (view is not null) { Served.Access.Gate.StateOf(view); }
            return view;
        }
        catch
        {
            view?.Dispose();
            throw;
        }
    }
}
