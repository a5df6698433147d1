using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>What a member that has no leader heard from an address where it looked for another member.</summary>
/// <param name="Url">The address.</param>
/// <param name="Roster">The answer; null if there was none.</param>
/// <param name="Problem">Why not.</param>
internal readonly record struct PeerAnswer(ServerUrl Url, Roster? Roster, string Problem);

/// <summary>Says what a member that has no leader waits for, as far as the others' answers tell.</summary>
/// <param name="Cluster">The cluster that it belongs to.</param>
/// <param name="Node">The member.</param>
/// <param name="OwnUrls">Where its peers reach it.</param>
internal sealed record MissingLeader(ClusterId Cluster, NodeId Node, ImmutableArray<string> OwnUrls)
{
    /// <summary>A part of a sentence for each address, in the operator's words.</summary>
    public string Reason(IReadOnlyCollection<PeerAnswer> answers) => answers.Count == 0
        ? "no address of another member is known; list the members in --initial-cluster"
        : string.Join("; ", answers.Select(answer => $"{answer.Url} {(answer.Roster is { } roster ? Of(roster) : $"does not answer: {answer.Problem}")}"));

    /// <summary>True if a cluster has added a member with one of these peer URLs that has not started yet.</summary>
    public static bool IsAwaited(Roster roster, IEnumerable<string> peerUrls) =>
        roster.Members.Any(member => member.Record.Name.Length == 0 && member.Record.PeerUrls.Intersect(peerUrls).Any());

    private string Of(Roster roster)
    {
        if (roster.Cluster != Cluster)
        {
            return $"belongs to cluster {roster.Cluster.Value:x}, this member to {Cluster.Value:x}: " + (IsAwaited(roster, OwnUrls)
                ? "that cluster expects this member, but the member was first started without --initial-cluster-state "
                    + "existing; restart it with that flag and an empty data directory"
                : "they were first started with different values of --initial-cluster or --initial-cluster-token");
        }

        if (roster.Find(Node) is not { } self) { return "does not know this member"; }
        return OwnUrls.IsEmpty || self.PeerUrls.IsEmpty || self.PeerUrls.Intersect(OwnUrls).Any()
            ? "answers"
            : $"expects this member at {string.Join(',', self.PeerUrls)}; if this persists, run: quorate member update "
                + $"{Node.Value:x} --peer-urls {string.Join(',', OwnUrls)}";
    }
}
