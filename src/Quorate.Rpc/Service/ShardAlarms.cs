using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>
/// Lists and changes the alarms of a keyspace's shards other than the first, on whichever members they are. Each shard
/// keeps its own alarms, because it raises CORRUPT by itself when its replicas differ.
/// </summary>
internal static class ShardAlarms
{
    /// <summary>The first byte of its questions. An alarm command follows, or nothing for a listing.</summary>
    public const byte Mark = 17;

    /// <summary>Applies a change to each shard, or lists their alarms. The caller has checked the rights.</summary>
    /// <remarks>It omits shards without a quorum. They accept no writes, and the health checks name them.</remarks>
    public static async Task<(KvAlarm[] Alarms, RpcError? Error)> AskAllAsync(
        INodeClient node, ShardId first, KvCommand.Alarm? change, CancellationToken stop)
    {
        if (node.Keyspaces.Find(first) is not { } keyspace) { return ([], null); }
        var question = new ByteWriter();
        question.U8(Mark);
        change?.Encode(question);
        ProposeResult[] answers = await Task.WhenAll(
            from shard in keyspace.AllShards
            where shard != first && shard != keyspace.ActiveSplit?.Child.Shard && node.ReachesQuorumOf(shard)
                && (node.CanServe(shard) || node.Level >= FeatureLevel.RemoteHealth)
            select AskAsync(node, shard, question.WrittenMemory, stop)).ConfigureAwait(false);
        List<KvAlarm> alarms = [];
        foreach (ProposeResult answer in answers)
        {
            if (answer.Outcome != RequestOutcome.Done) { return ([], RpcErrors.TimedOut); }
            KvReply reply = ServedKeyspace.Decoded(answer.Reply);
            if (reply is KvReply.Refused refused) { return ([], RpcErrors.Of(refused.Refusal)); }
            alarms.AddRange(((KvReply.Alarm)reply).Alarms);
        }

        return ([.. alarms], null);
    }

    /// <summary>Answers a question about a replica of this member.</summary>
    public static async ValueTask<ProposeResult> AnswerAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var bytes = new ByteWriter();
        if (question.Length > 1)
        {
            if (!KvCommand.TryDecode(question[1..], out KvCommand? change) || change is not KvCommand.Alarm)
            {
                return new(RequestOutcome.NoShard, default);
            }

            KvCommand.EncodeFrom(bytes, KvCaller.Member, question.Span[1..]);
            return await node.ProposeAsync(shard, bytes.WrittenMemory, stop).ConfigureAwait(false);
        }

        ReadResult read = await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is not null) { new KvReply.Alarm(0, KvQueries.Alarms(view)).Encode(bytes); }
        return new(read.Outcome, bytes.WrittenMemory);
    }

    private static async Task<ProposeResult> AskAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var request = new ShardRequest(DoorNames.Transactions, shard, question, IsRetryable: question.Length == 1);
        ProposeResult? remote = node.CanServe(shard) || node.ShardCalls is not { } others
            ? null
            : await others.CallShardAsync(request, stop).ConfigureAwait(false);
        return remote ?? await AnswerAsync(node, shard, question, stop).ConfigureAwait(false);
    }
}
