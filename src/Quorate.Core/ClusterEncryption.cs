using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>What the placement map knows about encryption at rest.</summary>
/// <param name="Members">The members that have reported that they encrypt. It is empty once that is required.</param>
/// <param name="IsRequired">True from the moment at which all members encrypted. It never becomes false again.</param>
public sealed record ClusterEncryption(ImmutableSortedSet<NodeId> Members, bool IsRequired)
{
    /// <summary>The state of a cluster in which no member has reported that it encrypts.</summary>
    public static ClusterEncryption None { get; } = new([], IsRequired: false);

    /// <summary>True if the cluster relies on this member to encrypt its data.</summary>
    public bool Includes(NodeId member) => IsRequired || Members.Contains(member);
}
