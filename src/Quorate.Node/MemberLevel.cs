using Quorate.Core;

namespace Quorate.Node;

/// <summary>The feature level that another member reported when it was last polled.</summary>
/// <param name="Node">The member.</param>
/// <param name="Name">The member's name, for messages.</param>
/// <param name="Level">The member's <see cref="FeatureLevel"/>, or null if the member did not respond.</param>
public sealed record MemberLevel(NodeId Node, string Name, int? Level);
