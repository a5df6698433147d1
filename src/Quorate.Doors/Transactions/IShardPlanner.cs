using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Shards;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Transactions;

namespace Quorate.Doors.Transactions;

/// <summary>A planner that needs more than a view of the first shard.</summary>
internal interface IShardPlanner : IPartPlanner
{
    /// <summary>Replaces <see cref="IPartPlanner.Plan"/> from <see cref="FeatureLevel.ShardPlanners"/> on.</summary>
    /// <exception cref="PartRefusedException">The request is refused, or a shard is unavailable.</exception>
    ValueTask<ImmutableArray<ShardPlan>> PlanAsync(IReadView view, PartRequest request, PlannerShards shards);

    /// <summary>Answers a question of <see cref="PlannerShards.AskAsync"/>; null if this shard cannot.</summary>
    byte[]? Answer(IReadView shard, ReadOnlySpan<byte> question);

    /// <summary>True if a committed part needs <see cref="CompleteAsync"/>.</summary>
    bool NeedsCompletion(CommittedPart part) => false;

    /// <summary>Does what must precede the client's answer. It runs on any member, also for a repeated id.</summary>
    /// <exception cref="PartRefusedException">A shard is unavailable, so the caller tries again.</exception>
    /// <returns>False if the time has run out.</returns>
    ValueTask<bool> CompleteAsync(CommittedPart part, PlannerShards shards, LockWait wait) => new(true);
}

/// <summary>One shard's part of a transaction that has committed.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Shard">The shard. Unless it is the coordinator, it may not have applied the part yet.</param>
/// <param name="Coordinator">The shard that has decided.</param>
/// <param name="Results">The part's results; empty if they are lost.</param>
internal sealed record CommittedPart(
    Keyspace Keyspace, ShardId Shard, ShardId Coordinator, ReadOnlyMemory<byte> Results);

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

    private readonly ShardClient _shards = ShardClient.ForAnyMember(node, DoorNames.Transactions);

    /// <summary>This member.</summary>
    public INodeClient Node => node;

    /// <summary>Has the planner on a member that holds a shard answer a question from a view of it.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> AskAsync(
        ShardId shard, ReadOnlyMemory<byte> question, bool isLinearizable)
    {
        QueryResult<ReadOnlyMemory<byte>> answer =
            await _shards.QueryAsync(shard, new Query(planner, isLinearizable, question), stop: stop)
                .ConfigureAwait(false);
        return ReplyOf(new(answer.Outcome, answer.Value));
    }

    /// <summary>True if this member holds a shard.</summary>
    public bool Holds(ShardId shard) => node.CanServe(shard);

    /// <summary>Proposes a command to a shard that this member holds. It must tolerate duplicates.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command) =>
        ReplyOf(await _shards.ProposeHereAsync(shard, command, stop: stop).ConfigureAwait(false));

    /// <summary>Answers a question that begins with <see cref="Mark"/>.</summary>
    public ValueTask<ProposeResult> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question) => question.Length < 2
        ? new(new ProposeResult(RequestOutcome.NoShard, default))
        : new Query(planner, question.Span[1] != 0, question[2..]).ServeAsync(_shards, shard, stop);

    private static ReadOnlyMemory<byte> ReplyOf(ProposeResult result) => result.Outcome switch
    {
        RequestOutcome.Done => result.Reply,
        RequestOutcome.NoSpace or RequestOutcome.OverQuota =>
            throw new PartRefusedException("", TransactionStatus.NoSpace),
        _ => throw new PartRefusedException(
            "A shard has no leader, or no member that holds it answers.", TransactionStatus.Unavailable),
    };

    private sealed class Query(IShardPlanner planner, bool isLinearizable, ReadOnlyMemory<byte> question)
        : BytesQuery(Mark, isLinearizable ? ReadLevel.Linearizable : ReadLevel.Local)
    {
        public override ValueTask<QueryResult<ReadOnlyMemory<byte>>> RunAsync(QuerySource source) =>
            new(planner.Answer(source.View, question.Span) is { } answer ? Done(answer) : Declined);

        protected override void Write(ByteWriter to)
        {
            to.Bool(Consistency == ReadLevel.Linearizable);
            to.Raw(question.Span);
        }
    }
}
