using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Doors;

/// <summary>When an operator may switch to the standby region.</summary>
public sealed class SwitchRulesTests
{
    [Fact]
    public void A_tied_keyspace_needs_its_label_in_the_standby_region()
    {
        Assert.Null(Objection("fast", MemberMode.Full));
        Assert.Contains("with the label fast", Objection("slow", MemberMode.Full), StringComparison.Ordinal);
    }

    [Fact]
    public void A_drain_must_end_first() =>
        Assert.Matches("n1 is being drained.*quorate member undrain n1$", Objection("fast", MemberMode.Leaving));

    [Theory]
    [InlineData(StandbyRole.Demoting)]
    [InlineData(StandbyRole.Promoting)]
    [InlineData(StandbyRole.Standby)]
    public void No_drain_begins_that_a_switch_would_cancel(StandbyRole role)
    {
        var member = new NodeFacts(new MemberTraits(new(1), "", 1) { Standby = role });
        Assert.Matches("quorate member remove n1$", ModeRules.Objection(member, "n1", MemberMode.Leaving));
        Assert.Null(ModeRules.Objection(member, "n1", MemberMode.Maintenance));
    }

    [Fact]
    public void A_standby_member_with_a_full_disk_cannot_take_over() => Assert.Contains(
        "n2 refuses writes", Objection("fast", MemberMode.Full, PlacementPlan.RefusalPressure),
        StringComparison.Ordinal);

    // Member 1 holds a shard that is tied to the label "fast". Member 2 stands by.
    private static string? Objection(string standbyLabel, MemberMode mode, int standbyPressure = 0)
    {
        var full = new MemberTraits(new(1), "", 1) { Labels = MemberLabels.Parse("fast") };
        var standby = new MemberTraits(new(2), "", 1)
        {
            Labels = MemberLabels.Parse(standbyLabel),
            Standby = StandbyRole.Standby,
        };
        ImmutableArray<Placement> replicas = [new(new(1), full.Node, ReplicaRole.Voter)];
        PlacementTable table = PlacementTable.Empty
            .With(new(ShardId.First, replicas, new(1), replicas, new(1)) { ReplicationFactor = 1, Label = "fast" })
            .WithTraits(PlacementTable.Empty.Traits.Add(full.Node, full).Add(standby.Node, standby));
        var report = new PlacementReport(
            table,
            [
                new NodeFacts(full) { IsVoter = true, Mode = mode },
                new NodeFacts(standby) { Load = new(100, 1, standbyPressure, []) },
            ]);
        return SwitchRules.Objection(
            new(report) { Names = table.Traits.Keys.ToDictionary(static id => id, static id => $"n{id.Value}") },
            standby.Node, isForced: false);
    }
}
