using Quorate.Replication;

namespace Quorate.Node;

/// <summary>The order of one connection's commands, which also holds when their replica leaves this node.</summary>
public sealed class ProposalOrder : CommandOrder
{
    /// <summary>
    /// Completes when the last forwarded command has its outcome, with true if it was applied. Loop only.
    /// </summary>
    internal Task<bool>? LastRouted { get; set; }
}
