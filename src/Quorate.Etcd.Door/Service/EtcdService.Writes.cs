using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// Writes that look at keys, or answer with them. All members must apply them, so what they cost is counted on this member's state first, in turns with other long
// walks; and the memory for the answer is taken before anything happens, since afterwards it would be too late to refuse.
internal sealed partial class EtcdService
{
    // Bytes of the store that a command may pass over, versions that are gone included: a second's work.
    private const long MostPassedBytes = 256 * 1024 * 1024;

    // From here on a write has its turn alone: what comes beside it then waits for one of them, not for all.
    private const long LargeWriteKeys = 10_000;
    private const long LargeWriteBytes = 4 * 1024 * 1024;

    private readonly SemaphoreSlim _largeWrites = new(1);

    /// <summary>Replicates a write that was checked, if its cost is within the limits.</summary>
    private ValueTask<RpcResult> ProposeWrite(KvCommand.Op operation, RpcCall call)
    {
        bool isLittle = operation switch
        {
            KvCommand.Txn txn => CommandCost.IsLittle(txn),
            KvCommand.DeleteRange delete => delete.RangeEnd.IsEmpty,
            _ => true,
        };
        return isLittle ? ProposeLittle(operation, call) : Shared(share => ProposeCounted(operation, share, call));
    }

    private async ValueTask<RpcResult> ProposeLittle(KvCommand.Op operation, RpcCall call)
    {
        var bytes = new ByteWriter();
        operation.Encode(bytes);
        (KvReply? reply, RpcError? error) = await Served.Replicate(bytes.WrittenMemory, call).ConfigureAwait(false);
        return reply is null ? error! : await AnswerLittle(reply, call).ConfigureAwait(false);
    }

    // A list that only read has changed nothing, so its answer may still be refused for want of memory.
    private ValueTask<RpcResult> AnswerLittle(KvReply reply, RpcCall call)
    {
        RpcResult answer = Answer(reply);
        return reply is KvReply.Txn { Responses.IsEmpty: false } txn && txn.Responses.All(static one => one is KvReply.Range)
            ? Whole(answer.Response!, answer.Response!.CalculateSize(), call)
            : new(answer);
    }

    private async ValueTask<RpcResult> ProposeCounted(KvCommand.Op operation, RequestShare share, RpcCall call)
    {
        bool isLarge = false;
        try
        {
            CommandCost? cost = await CostOf(operation, call).ConfigureAwait(false);
            if (IsLarge(cost))
            {
                await _largeWrites.WaitAsync(call.Stop).ConfigureAwait(false);
                isLarge = true;
                cost = await CostOf(operation, call).ConfigureAwait(false); // The one before may have left little of it.
            }

            bool takesSteps = operation is KvCommand.DeleteRange { PrevKv: false };
            if (cost is not null && !takesSteps && (cost.IsTooMuch || cost.PassedBytes > MostPassedBytes)) { return RpcErrors.TooMuch; }
            if (cost is not null && !share.TryTake(Copies * cost.AnswerBytes)) { return RpcErrors.NoMemory(_options.Memory.Bytes); }
            var bytes = new ByteWriter();
            operation.Encode(bytes);
            (KvReply? reply, RpcError? error) =
                await Served.Replicate(bytes.WrittenMemory, call).ConfigureAwait(false);
            if (reply is null) { return error!; }
            RpcResult result = Answer(reply);
            return share.Used > PageBytes && result.Response is { } response ? Send([.. PartsOf(response)], share, call) : result;
        }
        finally
        {
            if (isLarge) { _largeWrites.Release(); }
        }
    }

    private static bool IsLarge(CommandCost? cost) =>
        cost is not null && (cost.Keys > LargeWriteKeys || cost.AnswerBytes + cost.DeletedBytes > LargeWriteBytes || cost.PassedBytes > LargeWriteBytes);

    // Null if this member cannot tell whether the caller may: that is judged where the command is applied, and so is its cost.
    private async ValueTask<CommandCost?> CostOf(KvCommand.Op operation, RpcCall call)
    {
        KvCommand.Txn txn = operation as KvCommand.Txn ?? new([], [operation], []);
        (IReadView? view, _) =
            await Served.Read(ReadLevel.Local, call, allowedOnLearner: true, KvNeeds.Txn(txn)).ConfigureAwait(false);
        if (view is null) { return null; }
        using (view)
        {
            var cost = new CommandCost(KvQueries.CurrentRevision(view));
            cost.Add(operation);
            await _scans.RunAsync(view, cost.Step, call.Stop).ConfigureAwait(false);
            return cost;
        }
    }

    // The answer in messages that are it when merged.
    private static IEnumerable<IMessage> PartsOf(IMessage response)
    {
        if (response is TxnResponse txn)
        {
            yield return new TxnResponse { Header = txn.Header, Succeeded = txn.Succeeded };
            foreach (ResponseOp one in txn.Responses) { yield return new TxnResponse { Responses = { one } }; }
        }
        else if (response is DeleteRangeResponse delete)
        {
            yield return new DeleteRangeResponse { Header = delete.Header, Deleted = delete.Deleted };
            foreach (KeyValue[] some in delete.PrevKvs.Chunk(1000)) { yield return new DeleteRangeResponse { PrevKvs = { some } }; }
        }
        else
        {
            yield return response;
        }
    }
}
