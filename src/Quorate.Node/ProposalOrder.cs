using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// Keeps one connection's pipelined commands in order, even if the shard's replica is removed from this node and the
/// commands are forwarded to another member.
/// </summary>
public sealed class ProposalOrder : CommandOrder
{
    /// <summary>
    /// Completes when the last forwarded command has an outcome. The result is true if that command was applied. Only
    /// the shard's event loop uses this property.
    /// </summary>
    internal Task<bool>? LastForwarded { get; set; }
}
