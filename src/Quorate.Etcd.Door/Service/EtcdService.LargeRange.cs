using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// Answers that may be large. Beyond a page they take what they hold of the memory that all requests share, before they hold it and until they have been
// sent, and are sent in parts. A range in order of key holds a page of it, whatever its size: its rest is walked twice, to measure and to send it.
internal sealed partial class EtcdService
{
    /// <summary>What an answer may take, by <see cref="RangeWalk.CostOf"/>, without asking; and the parts of a large one.</summary>
    public const int PageBytes = 64 * 1024;

    // What is sent is there as records, as messages, and as bytes in a buffer that doubles as it grows.
    private const int Copies = 3;

    /// <summary>Answers with a message that exists already.</summary>
    /// <param name="response">The message.</param>
    /// <param name="bytes">About its size.</param>
    /// <param name="call">Who gets it.</param>
    private ValueTask<RpcResult> Whole(IMessage response, long bytes, RpcCall call) =>
        bytes <= PageBytes ? new(RpcResult.Of(response)) : Large(response, bytes, call);

    // By itself, so that small answers do not pay for what this captures.
    private ValueTask<RpcResult> Large(IMessage response, long bytes, RpcCall call) =>
        Shared(share => new(InParts([response], bytes, share, call)));

    /// <summary>Makes an answer with a share of the memory, which is given back when the answer has been sent.</summary>
    private async ValueTask<RpcResult> Shared(Func<RequestShare, ValueTask<RpcResult>> answer)
    {
        RequestShare share = NewShare();
        bool isSending = false;
        try
        {
            RpcResult result = await answer(share).ConfigureAwait(false);
            isSending = result.Parts is not null;
            return result;
        }
        catch (OutOfMemoryException)
        {
            return RpcErrors.NoMemory(_options.Memory.Bytes);
        }
        finally
        {
            if (!isSending) { share.Dispose(); }
        }
    }

    private RequestShare NewShare() => new(_options.Memory, Served.Name);

    private RpcError ErrorOf(KvRefusal refusal) =>
        refusal == KvRefusal.TooLargeToSort ? RpcErrors.NoMemory(_options.Memory.Bytes) : RpcErrors.Of(refusal);

    /// <summary>Reads a range over many keys.</summary>
    private ValueTask<RpcResult> ReadMany(IReadView view, RangeQuery query, RpcCall call) => Shared(async share =>
    {
        var rest = new RangeRest();
        var walk = new RangeWalk(view, query, share, PageBytes, rest);
        await _scans.RunAsync(view, walk.Step, call.Stop).ConfigureAwait(false);
        RangeResult result = walk.Take();
        if (result.Refusal != KvRefusal.None) { return ErrorOf(result.Refusal); }
        ResponseHeader header = Served.Header(result.Revision);
        long restRecords = rest.Records;
        long cost = 0;
        foreach (KeyValueRecord record in result.Records)
        {
            cost += RangeWalk.CostOf(record.Key.Length, record.Value.Length);
            rest.Add(record.Key.Length, record.Value.Length, record);
        }

        if (restRecords == 0 && cost <= PageBytes) { return RpcResult.Of(EtcdMessages.ToMessage(result, header)); }
        var first = new RangeResponse { Header = header };
        var last = new RangeResponse { More = result.More, Count = result.Count };
        RangeQuery next = restRecords == 0 ? default : After(query, result) with
        {
            Revision = query.Revision <= 0 ? result.Revision : query.Revision,
            Limit = restRecords,
        };
        long size = first.CalculateSize() + rest.EncodedBytes + last.CalculateSize();
        return InParts(Parts(first, result.Records, next, last, call), size, rest.LargestRecord, share, call);
    });

    /// <summary>Runs a transaction that only reads. Its answer goes out range by range.</summary>
    private ValueTask<RpcResult> ReadTxn(IReadView view, KvCommand.Txn txn, RpcCall call) => Shared(async share =>
    {
        var walk = new TxnWalk(txn, share);
        await _scans.RunAsync(view, walk.Step, call.Stop).ConfigureAwait(false);
        KvReply reply = walk.Take();
        if (reply is KvReply.Refused refused) { return ErrorOf(refused.Refusal); }
        var response = (TxnResponse)EtcdMessages.ToMessage(reply, Served.Header(reply.Revision));
        if (share.Used <= PageBytes) { return RpcResult.Of(response); }
        IMessage[] parts =
        [
            new TxnResponse { Header = response.Header, Succeeded = response.Succeeded },
            .. response.Responses.Select(static one => new TxnResponse { Responses = { one } }),
        ];
        return InParts(parts, parts.Max(static part => (long)part.CalculateSize()), share, call);
    });

    private RpcResult InParts(IReadOnlyList<IMessage> parts, long largest, RequestShare share, RpcCall call) =>
        InParts(parts.ToAsyncEnumerable(), parts.Sum(static part => (long)part.CalculateSize()), largest, share, call);

    /// <summary>Sends an answer in parts. The share is theirs from now on, unless this refuses.</summary>
    /// <param name="parts">The answer when merged.</param>
    /// <param name="size">Of all of them, encoded.</param>
    /// <param name="largest">About the size of the largest, if that is beyond a page.</param>
    /// <param name="share">What the answer has taken already.</param>
    /// <param name="call">Who gets it.</param>
    private RpcResult InParts(IAsyncEnumerable<IMessage> parts, long size, long largest, RequestShare share, RpcCall call)
    {
        if (size > int.MaxValue) { return RpcErrors.AnswerTooLarge; }
        if (!share.TryTake(Copies * Math.Max(largest, PageBytes))) { return RpcErrors.NoMemory(_options.Memory.Bytes); }

        return Send(parts, size, share, call);
    }

    /// <summary>The same for an answer that has taken all that it needs.</summary>
    private static RpcResult Send(ImmutableArray<IMessage> parts, RequestShare share, RpcCall call) =>
        Send(parts.ToAsyncEnumerable(), parts.Sum(static part => (long)part.CalculateSize()), share, call);

    private static RpcResult Send(IAsyncEnumerable<IMessage> parts, long size, RequestShare share, RpcCall call)
    {
        // If the caller goes before the first part is asked for, nobody comes to the end of them.
        call.Stop.UnsafeRegister(static share => ((RequestShare)share!).Dispose(), share);
        return RpcResult.Of(new RpcParts(size, Until(parts, share)));
    }

    private static async IAsyncEnumerable<IMessage> Until(IAsyncEnumerable<IMessage> parts, RequestShare share)
    {
        using RequestShare held = share;
        await foreach (IMessage part in parts.ConfigureAwait(false)) { yield return part; }
    }

    /// <remarks>
    /// As in a stream no view is held while the client reads. All pages are of one revision, so what was measured stays true; a compaction
    /// of that revision in between cuts the answer.
    /// </remarks>
    private async IAsyncEnumerable<IMessage> Parts(
        RangeResponse first, ImmutableArray<KeyValueRecord> records, RangeQuery next, RangeResponse last, RpcCall call)
    {
        yield return first;
        for (int from = 0; from < records.Length;)
        {
            int end = EndOfPage(records, from);
            yield return EtcdMessages.ToMessage(new RangeResult(records[from..end], More: false, Count: 0, 0, KvRefusal.None), header: null);
            from = end;
        }

        while (next.Limit > 0)
        {
            ReadResult read = await _node.ReadAsync(_shard, ReadLevel.Local, call.Stop).ConfigureAwait(false);
            if (read.View is null) { throw new AnswerCutException($"no view of the rest of a range: {read.Outcome}"); }
            RangeResult page;
            using (read.View) { page = await ReadPage(read.View, next, call.Stop).ConfigureAwait(false); }
            if (page.Records.IsDefaultOrEmpty)
            {
                throw new AnswerCutException($"the rest of a range cannot be read: {page.Refusal}");
            }

            next = After(next, page);
            yield return EtcdMessages.ToMessage(page with { More = false, Count = 0 }, header: null);
        }

        yield return last;
    }

    private async ValueTask<RangeResult> ReadPage(IReadView view, RangeQuery query, CancellationToken stop)
    {
        if (query.RangeEnd.IsEmpty) { return KvQueries.Page(view, query, PageBytes); }
        var walk = new RangeWalk(view, query, memory: null, PageBytes, beyond: null) { IsPage = true };
        await _scans.RunAsync(view, walk.Step, stop).ConfigureAwait(false);
        return walk.Take();
    }

    private static int EndOfPage(ImmutableArray<KeyValueRecord> records, int from)
    {
        int end = from;
        for (long bytes = 0; end < records.Length && (end == from || bytes < PageBytes); end++)
        {
            bytes += RangeWalk.CostOf(records[end].Key.Length, records[end].Value.Length);
        }

        return end;
    }

    /// <summary>Counts what records take as the repeated field <c>kvs</c>.</summary>
    private sealed class RangeRest : IRecordMeter
    {
        public long Records { get; private set; }

        public long EncodedBytes { get; private set; }

        public long LargestRecord { get; private set; }

        // Tags of the fields up to 15 take a byte.
        public void Add(int keyBytes, int valueBytes, in KeyValueRecord record)
        {
            long size = OfBytes(keyBytes) + OfNumber(record.CreateRevision) + OfNumber(record.ModRevision) + OfNumber(record.Version)
                + OfBytes(valueBytes) + OfNumber(record.Lease);
            Records++;
            EncodedBytes += 1 + CodedOutputStream.ComputeInt64Size(size) + size;
            LargestRecord = Math.Max(LargestRecord, size);
        }

        private static long OfBytes(int length) => length == 0 ? 0 : 1 + CodedOutputStream.ComputeLengthSize(length) + length;

        private static long OfNumber(long number) => number == 0 ? 0 : 1 + CodedOutputStream.ComputeInt64Size(number);
    }

    /// <summary>Reads the first keys of a range, about a page of them, without a look at the rest.</summary>
    /// <param name="query">Not sorted.</param>
    /// <param name="call">Who may read them all.</param>
    public async ValueTask<(RangeResult Result, RpcError? Error)> ReadSome(RangeQuery query, RpcCall call)
    {
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Local, call, allowedOnLearner: true,
            KvNeeds.Range(query.Key, query.RangeEnd)).ConfigureAwait(false);
        if (view is null) { return (default, error); }
        RangeResult result;
        using (view) { result = await ReadPage(view, query, call.Stop).ConfigureAwait(false); }
        return result.Refusal == KvRefusal.None ? (result, null) : (default, ErrorOf(result.Refusal));
    }
}
