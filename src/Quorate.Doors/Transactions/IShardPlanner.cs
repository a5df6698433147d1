using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.FrontDoors.Transactions;

/// <summary>A planner that needs more than a view of the first shard.</summary>
internal interface IShardPlanner : IPartPlanner
{
    /// <summary>Replaces <see cref="IPartPlanner.Plan"/> from <see cref="FeatureLevel.FifthRelease"/> on.</summary>
    /// <exception cref="PartRefusedException">The request is refused, or a shard is unavailable.</exception>
    ValueTask<ImmutableArray<ShardPlan>> PlanAsync(IReadView view, PartRequest request, PlannerShards shards);

    /// <summary>Answers a question of <see cref="PlannerShards.AskAsync"/>; null if this shard cannot.</summary>
    byte[]? Answer(IReadView shard, ReadOnlySpan<byte> question);
}

/// <summary>
/// Lets a planner reach the shards of its keyspace. If a shard does not answer, its methods throw a
/// <see cref="PartRefusedException"/> with the status Unavailable.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="planner">The planner.</param>
/// <param name="stop">Ends the planning.</param>
internal sealed class PlannerShards(INodeClient node, IShardPlanner planner, CancellationToken stop)
{
    /// <summary>The first byte of a question to another member. Is linearizable bool | question follow.</summary>
    public const byte Mark = 40;

    /// <summary>Has the planner on a member that holds a shard answer a question from a view of it.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> AskAsync(
        ShardId shard, ReadOnlyMemory<byte> question, bool isLinearizable)
    {
        byte[] bytes = [Mark, isLinearizable ? (byte)1 : (byte)0, .. question.Span];
        var router = RoutedNodeClient.ForAnyMember(node, DoorNames.Transactions);
        ProposeResult? away =
            router.IsAway(shard) ? await router.AskAsync(shard, bytes, stop).ConfigureAwait(false) : null;
        return ReplyOf(away ?? await AnswerAsync(shard, bytes).ConfigureAwait(false));
    }

    /// <summary>Proposes a command to a shard that this member holds. It must tolerate duplicates.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command) =>
        ReplyOf(await node.ProposeAsync(shard, command, stop).ConfigureAwait(false));

    /// <summary>Answers a question that begins with <see cref="Mark"/>.</summary>
    public async ValueTask<ProposeResult> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question)
    {
        if (question.Length < 2) { return new(RequestOutcome.NoShard, default); }
        ReadLevel level = question.Span[1] == 0 ? ReadLevel.Local : ReadLevel.Linearizable;
        ReadResult read = await node.ReadAsync(shard, level, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return new(read.Outcome, default); }
        try
        {
            return planner.Answer(view, question.Span[2..]) is { } answer
                ? new(RequestOutcome.Done, answer)
                : new(RequestOutcome.NoShard, default);
        }
        catch (CorruptFileException damage)
        {
            node.Damaged(shard, damage);
            return new(RequestOutcome.NoShard, default);
        }
    }

    private static ReadOnlyMemory<byte> ReplyOf(ProposeResult result) => result.Outcome switch
    {
        RequestOutcome.Done => result.Reply,
        RequestOutcome.NoSpace or RequestOutcome.OverQuota =>
            throw new PartRefusedException("", TransactionStatus.NoSpace),
        _ => throw new PartRefusedException(
            "A shard has no leader, or no member that holds it answers.", TransactionStatus.Unavailable),
    };
}
