using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Node;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Shards;

/// <summary>Asks a member for the last index of its Raft log of a shard. The answer is a varuint.</summary>
internal static class LogEnds
{
    /// <summary>The only byte of the question.</summary>
    public const byte Question = 16;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns the index, or -1 if the member does not answer in time.</summary>
    public static async Task<long> AskAsync(KafkaKeyspace keyspace, ShardStatus own, NodeId member)
    {
        INodeClient node = keyspace.Node;
        if (member == node.Node) { return (long)own.LastIndex.Value; }
        if (node.Level < FeatureLevel.Kafka4 || !node.IsConnectedTo(member) || node.ShardCalls is null) { return -1; }
        var request = new ShardRequest(KafkaKind.Machine.Name, own.Shard, new[] { Question }, ChangesNothing: true);
        using var time = new CancellationTokenSource(Timeout, keyspace.Scheduler);
        try
        {
            ProposeResult answer =
                await node.ShardCalls.AskMemberAsync(member, request, time.Token).ConfigureAwait(false);
            return answer.Outcome == RequestOutcome.Done ? (long)new ByteReader(answer.Reply.Span).VarUInt() : -1;
        }
        catch (OperationCanceledException)
        {
            return -1;
        }
    }

    /// <summary>Answers the question.</summary>
    public static ProposeResult Answer(INodeClient node, ShardId shard)
    {
        if (node.StatusOf(shard) is not { } status) { return new(RequestOutcome.NoShard, default); }
        var reply = new ByteWriter(10);
        reply.VarUInt(status.LastIndex.Value);
        return new(RequestOutcome.Done, reply.WrittenMemory);
    }
}
