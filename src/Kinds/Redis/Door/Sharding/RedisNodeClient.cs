using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>Reaches the shards of a Redis keyspace. <see cref="RedisShardHandler"/> answers on other members.</summary>
internal sealed class RedisNodeClient(INodeClient node) : RoutedNodeClient(node, RedisServer.DoorName)
{
    /// <summary>Has a member that holds the shard answer; null if this node holds it by now.</summary>
    public ValueTask<ProposeResult?> AskAsync(
        GroupQuestion question, ShardId group, ReadOnlyMemory<byte> body, CancellationToken stop) =>
        AskAsync((byte)question, group, body, stop);

    /// <summary>Proposes a client's command. If the replica is busy, the command waits there for room.</summary>
    public static async ValueTask<ProposeResult> ProposeOrWaitAsync(
        INodeClient node, ShardId shard, ReadOnlyMemory<byte> command)
    {
        ProposeResult result = await node.ProposeAsync(shard, command).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.TooBusy) { return result; }
        var buffers = new ProposalBuffers { Order = new ProposalOrder() };
        buffers.Command.Raw(command.Span);
        return await node.ProposeAsync(shard, buffers).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <remarks>The view of a shard that is not here is an <see cref="AwayView"/>.</remarks>
    public override ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        level == ReadLevel.Linearizable && !IsNeverAway(shard)
            ? ReadHereOrAwayAsync(shard, cancellationToken)
            : base.ReadAsync(shard, level, cancellationToken);

    /// <inheritdoc/>
    protected override bool ChangesNothing(byte question, ReadOnlyMemory<byte> body) => (GroupQuestion)question switch
    {
        GroupQuestion.Run => ViewBatch.Of(body) is { HasPolls: false },
        GroupQuestion.Wait or GroupQuestion.WaitAsClient => false,
        _ => true,
    };

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> ReadHereOrAwayAsync(ShardId shard, CancellationToken stop)
    {
        if (IsAway(shard)) { return new(RequestOutcome.Done, AwayView.Instance); }
        ReadResult read = await base.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false);
        bool hasLeft = read.Outcome == RequestOutcome.NoShard && IsAway(shard);
        return hasLeft ? new(RequestOutcome.Done, AwayView.Instance) : read;
    }
}
