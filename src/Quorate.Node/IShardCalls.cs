using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// A request from a protocol server (a door) to the server of the same protocol on another member, about a shard that
/// this node does not serve.
/// </summary>
/// <param name="Door">The name of the protocol server.</param>
/// <param name="Shard">The shard.</param>
/// <param name="Body">
/// The request in the protocol server's own format. The bytes must not change until the request completes.
/// </param>
/// <param name="IsRetryable">
/// True if the request may be retried even though an earlier attempt may have been delivered.
/// </param>
public sealed record ShardRequest(string Door, ShardId Shard, ReadOnlyMemory<byte> Body, bool IsRetryable)
{
    /// <summary>
    /// The value of <see cref="Shard"/> for a request that concerns the member instead of a shard. Older releases
    /// reject such a request.
    /// </summary>
    public static ShardId NoShard => default;

    /// <summary>
    /// Receives the reply in chunks as it arrives. If the callback is null, the result contains the whole reply.
    /// </summary>
    public Func<ReadOnlyMemory<byte>, ValueTask>? OnReplyChunk { get; init; }

    /// <inheritdoc cref="ProposalBuffers.AdmitsReply"/>
    public Func<int, bool>? AdmitsReply { get; init; }
}

/// <summary>Sends the shard requests of protocol servers to other members. Thread-safe.</summary>
public interface IShardCalls
{
    /// <summary>Finds a member that serves the shard, and sends the request to it.</summary>
    /// <returns>
    /// The result, in the same form as for a proposal. Null if this node now serves the shard itself, in which case the
    /// request was not executed.
    /// </returns>
    ValueTask<ProposeResult?> CallShardAsync(ShardRequest request, CancellationToken cancellationToken = default);

    /// <summary>Sends the request to one particular member, without retries.</summary>
    /// <returns>
    /// The result. The outcome is <see cref="RequestOutcome.NoShard"/> if the member is unreachable or does not serve
    /// the shard, in which case the request was not executed.
    /// </returns>
    ValueTask<ProposeResult> CallMemberAsync(NodeId member, ShardRequest request, CancellationToken stop) =>
        new(new ProposeResult(RequestOutcome.NoShard, default));
}
