using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// What a DirectCall asks for: the steps of Put, Txn and Range for requests without a message.
internal sealed partial class EtcdService
{
    /// <summary>Appends the command of a write that may be proposed as it is.</summary>
    public bool TryEncode(DirectForm form, ReadOnlySpan<byte> request, ByteWriter command)
    {
        bool isWrite = form == DirectForm.Put
            ? DirectRequests.TryPut(request, command, out int bytes)
            : DirectRequests.TryTxn(request, _options.MaxTxnOps, command, out bytes);
        return isWrite && command.Length <= _options.MaxRequestBytes && !ExceedsQuota(CostOfPut(bytes, 0));
    }

    /// <summary>Opens a view; see <see cref="INodeClient.ReadAsync"/>.</summary>
    public ValueTask<ReadResult> ReadDirectly(ReadLevel level, RpcCall call) => _node.ReadAsync(_shard, level, call.Stop);

    /// <summary>The answer to a short reply.</summary>
    public DirectAnswer AnswerOf(in KvShortReply reply) =>
        new(reply, _node.Cluster.Value, _node.Node.Value, _node.StatusOf(_shard)?.Term.Value ?? 0);

    /// <summary>The answer to any other reply.</summary>
    /// <param name="buffers">What was proposed, and what the machine said.</param>
    /// <param name="call">The call.</param>
    public ValueTask<RpcResult> AnswerAtLength(ProposalBuffers buffers, RpcCall call)
    {
        KvReply reply = ServedKeyspace.Decoded(buffers.Reply.ToArray());

        // Nothing has happened yet. The general path adds the sender, or waits for the lock.
        if (reply is KvReply.Refused { Refusal: KvRefusal.UserNameEmpty or KvRefusal.Locked })
        {
            return Propose(buffers.Command.ToArray(), call);
        }

        return AnswerLittle(reply, call);
    }
}
