using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// A request from a protocol server (a door) to the server of the same protocol on another member, about a shard that
/// this node does not serve.
/// </summary>
/// <param name="Door">The door's name.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Body">The request in the door's own format. It must not change until it is answered.</param>
/// <param name="IsRetryable">
/// True if the request may be repeated, even if an earlier attempt may have arrived.
/// </param>
public sealed record ShardRequest(string Door, ShardId Shard, ReadOnlyMemory<byte> Body, bool IsRetryable)
{
    /// <summary>
    /// The value of <see cref="Shard"/> for a request that concerns the member instead of a shard. Older releases
    /// decline such a request.
    /// </summary>
    public static ShardId NoShard => default;

    /// <summary>Receives the reply in pieces, as it arrives. If it is null, the result has the whole reply.</summary>
    public Func<ReadOnlyMemory<byte>, ValueTask>? OnReplyChunk { get; init; }

    /// <inheritdoc cref="ProposalBuffers.AdmitsReply"/>
    public Func<int, bool>? AdmitsReply { get; init; }
}

/// <summary>Sends doors' requests about shards to other members. Thread-safe.</summary>
public interface IShardCalls
{
    /// <summary>Finds a member that serves the shard, and sends the request to it.</summary>
    /// <returns>The result, as for a proposal; null if this node now serves the shard and nothing was done.</returns>
    ValueTask<ProposeResult?> CallShardAsync(ShardRequest question, CancellationToken cancellationToken = default);

    /// <summary>Sends the request to one particular member, without retries.</summary>
    /// <returns>NoShard if the member cannot be reached or does not serve the shard, and nothing happened.</returns>
    ValueTask<ProposeResult> CallMemberAsync(NodeId member, ShardRequest question, CancellationToken stop) =>
        new(new ProposeResult(RequestOutcome.NoShard, default));
}
