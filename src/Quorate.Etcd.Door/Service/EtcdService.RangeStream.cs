using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// etcdserverpb.KV/RangeStream: a range of any size in bounded memory.
internal sealed partial class EtcdService
{
    /// <remarks>
    /// All pages are of the revision of the first. No view is held while the client reads: a compaction in between ends the
    /// stream with "compacted", as in etcd.
    /// </remarks>
    public async ValueTask<RpcError?> RangeStream(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not RangeRequest request) { return read.Error ?? RpcErrors.CutShort; }
        RangeQuery query = EtcdMessages.ToQuery(request);
        KvRefusal refusal = RequestChecks.Check(query);
        if (refusal != KvRefusal.None) { return RpcErrors.Of(refusal); }
        if (query.SortTarget != KvSortTarget.Key || query.SortOrder == KvSortOrder.Descending) { return RpcErrors.NoSortInStreams; }
        if (query.HasRevisionFilter) { return RpcErrors.NoFiltersInStreams; }

        ReadLevel level = Served.LevelOf(call, request.Serializable);
        KvNeeds needs = KvNeeds.Range(query.Key, query.RangeEnd);
        long sent = 0;
        var audited = new AuditedCall(Served, "/etcdserverpb.KV/RangeStream", AuditClass.Read, call);
        using RequestShare share = NewShare();
        while (true)
        {
            (IReadView? view, RpcError? error) =
                await Served.Read(level, call, allowedOnLearner: false, needs).ConfigureAwait(false);
            if (view is null) { return error; }
            if (sent == 0) { audited.End(request, error: null); }
            RangeResult page;
            bool isLast;
            using (view)
            {
                page = await ReadPage(view, query, call.Stop).ConfigureAwait(false);
                isLast = !page.More || page.Records.Length == query.Limit;
                if (isLast && page.More) { page = page with { Count = page.Count + await Rest(view, After(query, page), call.Stop).ConfigureAwait(false) }; }
            }

            if (page.Refusal != KvRefusal.None) { return RpcErrors.Of(page.Refusal); }
            if (!isLast) { sent += page.Count; }
            RangeResponse response = EtcdMessages.ToMessage(page, isLast ? Served.Header(page.Revision) : null);
            long held = (long)Copies * response.CalculateSize();
            if (held > share.Used && !share.TryTake(held - share.Used)) { return RpcErrors.NoMemory(_options.Memory.Bytes); }
            response.Count = isLast ? sent + page.Count : 0;
            response.More = isLast && page.More;
            await stream.WriteAsync(new RangeStreamResponse { RangeResponse = response }, call.Stop).ConfigureAwait(false);
            if (isLast) { return null; }

            // This node has that revision, so it need not ask the others again; and whoever may read it may read all of it.
            level = ReadLevel.Local;
            call = call with { Reads = null };
            needs = KvNeeds.Nothing;
            query = After(query, page);
        }
    }

    private static RangeQuery After(in RangeQuery query, in RangeResult page) => query with
    {
        Key = (byte[])[.. page.Records[^1].Key.Span, 0],
        Revision = page.Revision,
        Limit = query.Limit <= 0 ? 0 : query.Limit - page.Records.Length,
    };

    private async ValueTask<long> Rest(IReadView view, RangeQuery query, CancellationToken stop)
    {
        var walk = new RangeWalk(view, query with { Limit = 0, CountOnly = true }, memory: null, PageBytes, beyond: null);
        await _scans.RunAsync(view, walk.Step, stop).ConfigureAwait(false);
        return walk.Take().Count;
    }
}
