using Quorate.Core;

namespace Quorate.Node;

/// <summary>The feature level that another member reported when it was last asked.</summary>
/// <param name="Node">The member.</param>
/// <param name="Name">The member's name, for messages.</param>
/// <param name="Level">See <see cref="FeatureLevel"/>; null if it did not answer.</param>
public sealed record MemberLevel(NodeId Node, string Name, int? Level);
