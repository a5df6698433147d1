using System.Diagnostics.CodeAnalysis;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// etcdserverpb.Lease. Time passes by the shard's clock, which the log carries: this node's clock decides nothing.
internal sealed partial class EtcdService
{
    // Renewals of one stream that are under way at once: a client with thousands of leases sends all on one stream.
    private const int MostRenewalsAtOnce = 256;

    // As etcd: whoever loses its leader must find the next one before its lease ends.
    private long LeastLeaseSeconds => (long)Math.Ceiling(1.5 * _options.ElectionTimeout.TotalSeconds);

    public ValueTask<RpcResult> LeaseGrant(LeaseGrantRequest request, RpcCall call) => ExceedsQuota(CostOfLease)
        ? RefuseForSpace(call, KvNeeds.User)
        : Propose(new KvCommand.LeaseGrant(request.ID, Math.Max(request.TTL, LeastLeaseSeconds)), call);

    public ValueTask<RpcResult> LeaseRevoke(LeaseRevokeRequest request, RpcCall call) =>
        Propose(new KvCommand.LeaseRevoke(request.ID), call);

    /// <summary>One renewal; a lease that does not exist is answered with a TTL of 0.</summary>
    public async ValueTask<RpcResult> LeaseRenew(LeaseKeepAliveRequest request, RpcCall call)
    {
        RpcResult result = await Propose(new KvCommand.LeaseRenew(request.ID), call).ConfigureAwait(false);
        if (result.Response is LeaseKeepAliveResponse response) { response.ID = request.ID; }
        return result;
    }

    /// <summary>Renews as often as asked, and answers in that order, until the caller has half-closed or a renewal fails.</summary>
    [SuppressMessage("Reliability", "CA2012", Justification = "Each is awaited once.")]
    public async ValueTask<RpcError?> LeaseKeepAlive(IRpcStream stream, RpcCall call)
    {
        var renewals = new List<Renewal>();
        RpcError? failure = null;
        bool hasEnded = false;
        ValueTask<StreamRead> read = stream.ReadAsync(call.Stop);
        while (!hasEnded)
        {
            // All that has come is renewed together, by one entry of the log.
            int count = 0;
            do
            {
                StreamRead next = await read.ConfigureAwait(false);
                failure = next.Error;
                hasEnded = next.Request is null;
                if (hasEnded) { break; }
                if (count == 0 && _node.CallConnections is not null && !_node.CanServe(_shard))
                {
                    stream.Leave(new CarriedRenewals(next.Request!));
                    return RpcErrors.KeyspaceNotHere;
                }

                if (count == renewals.Count) { renewals.Add(new Renewal()); }
                Begin(renewals[count++], (LeaseKeepAliveRequest)next.Request!, call);
                read = stream.ReadAsync(call.Stop);
            }
            while (read.IsCompletedSuccessfully && count < MostRenewalsAtOnce);

            // First all their ends, so that none is left behind if one has failed.
            for (int i = 0; i < count; i++)
            {
                Renewal renewal = renewals[i];
                if (renewal.IsDirect && TryAnswer(renewal, await renewal.Proposing.ConfigureAwait(false), call)) { continue; }
                RpcResult result = await renewal.Serving.ConfigureAwait(false);
                renewal.Error = result.Error;
                if (result.Error is null) { renewal.Response = (LeaseKeepAliveResponse)result.Response!; }
            }

            for (int i = 0; i < count; i++)
            {
                if (renewals[i].Error is { } error) { return error; }
                renewals[i].Response.ID = renewals[i].Id;
                await stream.WriteAsync(renewals[i].Response, call.Stop).ConfigureAwait(false);
            }

            if (count > 0) { await stream.FlushAsync(call.Stop).ConfigureAwait(false); }
        }

        return failure;
    }

    [SuppressMessage("Reliability", "CA2012", Justification = "LeaseKeepAlive awaits each once.")]
    private void Begin(Renewal renewal, LeaseKeepAliveRequest request, RpcCall call)
    {
        renewal.Id = request.ID;
        renewal.IsDirect = Served.ServesDirectly(call, allowedOnLearner: false);
        if (renewal.IsDirect)
        {
            renewal.Buffers.Command.Clear();
            new KvCommand.LeaseRenew(request.ID).Encode(renewal.Buffers.Command);
            renewal.Proposing = Served.ProposeDirectly(renewal.Buffers, call, out renewal.Term);
        }
        else
        {
            renewal.Serving = LeaseRenew(request, call);
        }
    }

    // False: its answer is under way like that of any other request.
    [SuppressMessage("Reliability", "CA2012", Justification = "LeaseKeepAlive awaits it once.")]
    private bool TryAnswer(Renewal renewal, in ProposeResult proposed, RpcCall call)
    {
        renewal.Error = Served.FailureOf(proposed.Outcome, renewal.Term);
        if (renewal.Error is not null) { return true; }
        if (!KvReply.TryReadRenewal(proposed.Reply.Span, out long revision, out long seconds))
        {
            renewal.Serving = AnswerAtLength(renewal.Buffers, call);
            return false;
        }

        Served.FillHeader(renewal.Response.Header, revision);
        renewal.Response.TTL = seconds;
        return true;
    }

    // One of those that a stream has under way; used again by its later ones.
    private sealed class Renewal
    {
        public readonly ProposalBuffers Buffers = new();
        public long Id;
        public bool IsDirect;
        public Term Term;
        public ValueTask<ProposeResult> Proposing;
        public ValueTask<RpcResult> Serving;
        public LeaseKeepAliveResponse Response = new() { Header = new() };
        public RpcError? Error;
    }

    public async ValueTask<RpcResult> LeaseTimeToLive(LeaseTimeToLiveRequest request, RpcCall call)
    {
        if (Served.Refusal(call, allowedOnLearner: false) is { } refusal) { return refusal; }
        (ReadResult read, RpcError? error) = await Served.OpenUnlocked(
            call, request.Keys ? KvNeeds.LeaseKeys(request.ID) : KvNeeds.User).ConfigureAwait(false);
        if (read.View is not { } view) { return error!; }
        using (view)
        {
            var response = new LeaseTimeToLiveResponse
            {
                Header = Served.Header(KvQueries.CurrentRevision(view)),
                ID = request.ID,
                TTL = -1,
            };
            if (LeaseQueries.Find(view, request.ID) is not { } lease) { return RpcResult.Of(response); }
            response.TTL = Math.Max(0, lease.Deadline - read.Clock) / 1000;
            response.GrantedTTL = lease.Seconds;
            return request.Keys ? await AddKeys(response, view, call).ConfigureAwait(false) : RpcResult.Of(response);
        }
    }

    private ValueTask<RpcResult> AddKeys(LeaseTimeToLiveResponse response, IReadView view, RpcCall call) => Shared(async share =>
    {
        var walk = new LeaseKeyWalk(response.ID, share);
        await _scans.RunAsync(view, walk.Step, call.Stop).ConfigureAwait(false);
        if (walk.IsRefused) { return RpcErrors.NoMemory(_options.Memory.Bytes); }
        response.Keys.AddRange(walk.Keys.Select(EtcdMessages.Wrap));
        return share.Used <= PageBytes ? RpcResult.Of(response) : InParts([response], response.CalculateSize(), share, call);
    });

    public async ValueTask<RpcResult> LeaseLeases(LeaseLeasesRequest request, RpcCall call)
    {
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Linearizable, call, allowedOnLearner: false, KvNeeds.AllLeaseKeys).ConfigureAwait(false);
        if (view is null) { return error!; }
        using (view)
        {
            return await Shared(async share =>
            {
                var walk = new LeaseWalk(share);
                await _scans.RunAsync(view, walk.Step, call.Stop).ConfigureAwait(false);
                if (walk.IsRefused) { return RpcErrors.NoMemory(_options.Memory.Bytes); }
                var response = new LeaseLeasesResponse { Header = Served.Header(KvQueries.CurrentRevision(view)) };
                response.Leases.AddRange(walk.Take().Select(static id => new LeaseStatus { ID = id }));
                return share.Used <= PageBytes ? RpcResult.Of(response) : InParts([response], response.CalculateSize(), share, call);
            }).ConfigureAwait(false);
        }
    }
}
