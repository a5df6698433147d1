using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>A node's part in the recovery from quorum loss. None of it needs a quorum. Any thread.</summary>
public interface IRecoverableNode
{
    /// <summary>Reports this member's replicas and the members that it hears from.</summary>
    Task<RecoverySurvey> SurveyAsync();

    /// <summary>Carries out one order of a recovery plan.</summary>
    /// <returns>Null if it was accepted, or else the reason.</returns>
    Task<string?> RecoverAsync(RecoveryOrder order);

    /// <summary>True if this node has declared the member lost in a recovery.</summary>
    bool HasGivenUp(NodeId member);
}
