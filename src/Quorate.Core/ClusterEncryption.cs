using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>
/// The cluster's state of encryption at rest. It is replicated as part of the <see cref="PlacementTable"/>, the
/// cluster's map of replicas to members.
/// </summary>
/// <param name="Members">
/// The members that have reported that they encrypt their data. Empty once encryption is required.
/// </param>
/// <param name="IsRequired">True once all members encrypt their data. The value never becomes false again.</param>
public sealed record ClusterEncryption(ImmutableSortedSet<NodeId> Members, bool IsRequired)
{
    /// <summary>The state of a cluster in which no member has reported that it encrypts its data.</summary>
    public static ClusterEncryption None { get; } = new([], IsRequired: false);

    /// <summary>True if the cluster relies on this member to encrypt its data.</summary>
    public bool Includes(NodeId member) => IsRequired || Members.Contains(member);
}
