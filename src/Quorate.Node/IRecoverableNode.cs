using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>
/// The operations of a forced recovery from quorum loss. The operations need no quorum, and are thread-safe.
/// </summary>
public interface IRecoverableNode
{
    /// <summary>Reports this member's replicas and the members that it can reach.</summary>
    Task<RecoveryReport> GetRecoveryReportAsync();

    /// <summary>Executes one step of a recovery plan.</summary>
    /// <returns>Null if the step was accepted, and otherwise the reason why it was rejected.</returns>
    Task<string?> RecoverAsync(RecoveryOrder order);

    /// <summary>True if this node has declared the member lost in a recovery.</summary>
    bool HasDeclaredLost(NodeId member);
}
