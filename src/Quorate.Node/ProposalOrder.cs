using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// Keeps one connection's pipelined commands in order, even if their replica leaves this node and they are forwarded to
/// another member.
/// </summary>
public sealed class ProposalOrder : CommandOrder
{
    /// <summary>
    /// Completes when the last forwarded command has its outcome, with true if it was applied. Only the shard's event
    /// loop uses it.
    /// </summary>
    internal Task<bool>? LastForwarded { get; set; }
}
