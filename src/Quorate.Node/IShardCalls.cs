using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>What a door asks the same door of other members about a shard that this node does not show.</summary>
/// <param name="Door">The door's name.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Body">In the door's own form. Unchanged until it is answered.</param>
/// <param name="ChangesNothing">It may be asked again, though nobody knows whether it was heard.</param>
public sealed record ShardRequest(string Door, ShardId Shard, ReadOnlyMemory<byte> Body, bool ChangesNothing)
{
    /// <summary>The shard of a question about the member itself. Older releases decline such a question.</summary>
    public static ShardId NoShard => default;

    /// <summary>Takes the reply piece by piece, as it comes. Default: null, the answer has all of it.</summary>
    public Func<ReadOnlyMemory<byte>, ValueTask>? Take { get; init; }

    /// <inheritdoc cref="ProposalBuffers.AdmitsReply"/>
    public Func<int, bool>? AdmitsReply { get; init; }
}

/// <summary>How doors ask other members about shards. Any thread.</summary>
public interface IShardCalls
{
    /// <summary>Finds a member that shows the shard, and has it answer.</summary>
    /// <returns>As of a command; null: this node shows the shard by now, and nothing has happened.</returns>
    ValueTask<ProposeResult?> AskAsync(ShardRequest question, CancellationToken cancellationToken = default);

    /// <summary>Asks one particular member, once.</summary>
    /// <returns>NoShard if the member cannot be reached or does not serve the shard, and nothing happened.</returns>
    ValueTask<ProposeResult> AskMemberAsync(NodeId member, ShardRequest question, CancellationToken stop) =>
        new(new ProposeResult(RequestOutcome.NoShard, default));
}
