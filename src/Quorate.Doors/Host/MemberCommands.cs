using Quorate.Core;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Doors.Host;

/// <summary>Changes the cluster's records in the name of a member, not of a client.</summary>
internal static class MemberCommands
{
    /// <summary>Proposes a command to the shard that keeps those records.</summary>
    /// <returns>Null if no reply came.</returns>
    public static async ValueTask<KvReply?> ProposeAsync(INodeClient node, KvCommand command, CancellationToken stop)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        var own = new ByteWriter(); // Once there are users, a client would have to be root.
        KvCommand.EncodeFrom(own, KvCaller.Member, bytes.Written);
        KvReply? reply = await ProposeAsync(node, node.ClusterShard, own.WrittenMemory, stop).ConfigureAwait(false);
        return reply is KvReply.Refused { Refusal: KvRefusal.KeptElsewhere }
            ? await ProposeAsync(node, ShardId.Cluster, own.WrittenMemory, stop).ConfigureAwait(false)
            : reply;
    }

    private static async ValueTask<KvReply?> ProposeAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> command, CancellationToken stop)
    {
        ProposeResult result = await node.ProposeAsync(shard, command, stop).ConfigureAwait(false);
        return result.Outcome == RequestOutcome.Done && KvReply.TryDecode(result.Reply, out KvReply? reply)
            ? reply
            : null;
    }
}
