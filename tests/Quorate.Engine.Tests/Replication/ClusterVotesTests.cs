using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Who votes in the cluster's own group.</summary>
public sealed class ClusterVotesTests
{
    // Goal: from any members, in any zones, a few are chosen, and the same ones again when nothing has changed; nobody votes who leaves or is gone while another one could, and no zone has
    // more votes than it must. Method: random clusters, of which members come, go and are back.
    [Fact]
    public void A_few_vote_and_stay_as_long_as_nothing_changes()
    {
        for (ulong seed = 1; seed <= 500; seed++)
        {
            var random = new Prng(seed);
            int count = 1 + random.Below(30);
            ImmutableArray<Placement> members = Members(count);
            var unfit = new HashSet<NodeId>();
            ImmutableArray<MemberTraits> traits = [.. members.Select(member => new MemberTraits(member.Node, $"{random.Below(4)}", 1))];
            var votes = members.Select(static member => member.Replica).ToHashSet();
            for (int change = 0; change < 6; change++)
            {
                NodeId some = members[random.Below(count)].Node;
                if (!unfit.Remove(some)) { unfit.Add(some); }
                HashSet<ReplicaId> before = votes;
                votes = Choose(members, before, unfit, traits);
                Assert.Equal(Math.Min(count, ClusterVotes.MaxVoters), votes.Count);
                Assert.True(votes.SetEquals(Choose(members, votes, unfit, traits)), $"seed {seed}: of equals others are chosen");
                Placement[] fit = [.. members.Where(member => !unfit.Contains(member.Node))];
                Assert.Equal(Math.Min(fit.Length, votes.Count), fit.Count(member => votes.Contains(member.Replica)));
                if (fit.Length < ClusterVotes.MaxVoters || count <= ClusterVotes.MaxVoters) { continue; }
                int most = (ClusterVotes.MaxVoters + traits.Select(static member => member.Zone).Distinct().Count() - 1) / traits.Select(static member => member.Zone).Distinct().Count();
                foreach (IGrouping<string, MemberTraits> zone in traits.GroupBy(static member => member.Zone))
                {
                    // More than its part only if the others have no more members that could vote.
                    int here = zone.Count(member => votes.Contains(new(member.Node.Value)));
                    bool hasOther = traits.GroupBy(static member => member.Zone).Any(other =>
                        other.Count(member => votes.Contains(new(member.Node.Value))) < Math.Min(most, other.Count(member => !unfit.Contains(member.Node))));
                    Assert.True(here <= most || !hasOther, $"seed {seed}: zone {zone.Key} has {here} votes of at most {most}");
                }
            }
        }
    }

    // Goal: as long as there are no more full members than votes, all of them vote, whatever they are to do; who learns never does.
    [Fact]
    public void Of_few_members_all_vote()
    {
        ImmutableArray<Placement> members = [.. Members(5), new(new(6), new(6), ReplicaRole.Learner)];
        Assert.Equal(members, ClusterVotes.DesiredRoles(members, static _ => false, static _ => false, new ZoneRules([]), []));
    }

    // Goal: who is to lead gets a vote, in place of one of the others.
    [Fact]
    public void Who_is_to_lead_votes()
    {
        ImmutableArray<Placement> members = Members(9);
        ImmutableArray<Placement> wanted = ClusterVotes.DesiredRoles(members, static replica => replica.Value <= 5, static _ => true, new ZoneRules([]), [members[0], members[7]]);
        Assert.Equal([1UL, 2, 3, 4, 8], wanted.Where(static member => member.Role == ReplicaRole.Voter).Select(static member => member.Node.Value));
    }

    private static HashSet<ReplicaId> Choose(ImmutableArray<Placement> members, HashSet<ReplicaId> votes, HashSet<NodeId> unfit, ImmutableArray<MemberTraits> traits) =>
        [.. ClusterVotes.DesiredRoles(members, votes.Contains, member => !unfit.Contains(member.Node), new ZoneRules(traits), []).Where(static member => member.Role == ReplicaRole.Voter).Select(static member => member.Replica)];

    private static ImmutableArray<Placement> Members(int count) => [.. Enumerable.Range(1, count).Select(static node => new Placement(new((ulong)node), new((ulong)node), ReplicaRole.Voter))];
}
