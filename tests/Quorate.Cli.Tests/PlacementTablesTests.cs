using Quorate.Admin;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Quorate.Replication;
using Xunit;

namespace Quorate.Cli.Tests;

/// <summary>What operators read of copies.</summary>
public sealed class PlacementTablesTests
{
    // Goal: a copy that is on its way says how far it is and how long it takes at its pace; before anything has arrived it says no time.
    [Fact]
    public void A_copy_says_how_far_it_is()
    {
        PlacementStatusResponse status = StatusOf(members: 3, voters: 3);
        var group = new GroupPlacement { Keyspace = "big", Shard = 2, Copies = 3, HasMajority = true, Sent = { new CopyProgress { To = 3, Bytes = 1L << 30, Total = 4L << 30, Milliseconds = 60_000 } } };
        status.Notable.Add(group);
        Assert.Contains("moving; n3 has 25 % of 4 GiB, 3 min left", TextOf(status), StringComparison.Ordinal);
        group.Sent[0].Bytes = 0;
        Assert.Contains("moving; n3 has 0 % of 4 GiB\n", TextOf(status), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unreachable_standby_member_is_in_the_summary()
    {
        PlacementStatusResponse status = StatusOf(members: 2, voters: 1);
        (status.Members[1].IsLearner, status.Members[1].IsStandby) = (true, true);
        Assert.Contains("1 shard: fully replicated", TextOf(status), StringComparison.Ordinal);
        status.Members[1].SilenceMilliseconds = 60_000;
        Assert.Contains("1 shard: 1 standby member is unreachable\n", TextOf(status), StringComparison.Ordinal);
        Assert.Contains("quorate member remove n2", TextOf(status), StringComparison.Ordinal);
    }

    // Goal: who votes for the cluster is told only where not all do.
    [Theory]
    [InlineData(5, 5, false)]
    [InlineData(7, 5, true)]
    [InlineData(7, 0, false)] // An older server does not say.
    public void Who_votes_is_told_where_not_all_do(int members, int voters, bool isTold) =>
        Assert.Equal(
            isTold,
            TextOf(StatusOf(members, voters)).Contains("need a quorum of n1,n2,n3,n4,n5;", StringComparison.Ordinal));

    // Goal: nobody reads that all is where it should be while the plan has copies to move; who leads them says nothing about that.
    [Theory]
    [InlineData("1 shard: fully replicated, all replicas in place\n")]
    [InlineData("1 shard: fully replicated, all replicas in place; 1 shard will change its leader: quorate cluster "
        + "plan\n", "leader")]
    [InlineData("1 shard: fully replicated; 1 replica will be moved or removed: quorate cluster plan\n", "balance")]
    [InlineData("1 shard: fully replicated; 2 replicas will be moved or removed, 1 shard will change its leader: "
        + "quorate cluster plan\n", "balance", "surplus", "leader")]
    public void What_is_planned_is_not_where_it_should_be(string told, params string[] reasons)
    {
        PlacementStatusResponse status = StatusOf(members: 3, voters: 3);
        status.Next.AddRange(reasons.Select(static reason => new PlannedStep { Keyspace = "big", Reason = reason, To = 2, From = 1 }));
        Assert.Contains(told, TextOf(status), StringComparison.Ordinal);
    }

    // Goal: who waits for --replace-after is not told to add members.
    [Theory]
    [InlineData(false, "nothing yet:")]
    [InlineData(true, "nothing can be done now")]
    public void An_empty_plan_says_why_copies_are_missing(bool isLost, string told)
    {
        PlacementStatusResponse status = StatusOf(members: 4, voters: 4);
        status.UnderReplicated = 1;
        (status.Members[0].SilenceMilliseconds, status.Members[0].Copies, status.Members[0].IsLost) = (5_000, 1, isLost);
        using var text = new StringWriter { NewLine = "\n" };
        PlacementTables.WritePlan(text, status);
        Assert.StartsWith(told, text.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_plan_has_no_steps_for_a_shard_without_a_quorum()
    {
        PlacementStatusResponse status = StatusOf(members: 3, voters: 3);
        status.WithoutMajority = 1;
        status.Notable.Add(new GroupPlacement { Keyspace = "lone", Shard = 2 });
        status.Next.Add(new PlannedStep { Keyspace = "lone", Shard = 2, Reason = "leave", From = 1, To = 2 });
        status.Next.Add(new PlannedStep { Keyspace = "other", Shard = 3, Reason = "leave", From = 1, To = 2 });
        Assert.Matches(
            @"^There is no quorum for 1 shard \(lone\).*\n.*quorate recover.*\n\nKEY.*\nother .*\n$", Plan());

        status.Members[0].SilenceMilliseconds = status.Members[1].SilenceMilliseconds = 1;
        Assert.Matches("^There is no quorum for the cluster's metadata and .*\n.*quorate recover.*\n$", Plan());

        string Plan()
        {
            using var text = new StringWriter { NewLine = "\n" };
            PlacementTables.WritePlan(text, status);
            return text.ToString();
        }
    }

    // Goal: beyond seven members a keyspace that is on all of them is warned of; not one whose first group alone is. Method: a letter is the keyspace of a shard; only the last shard may have a number of copies.
    [Theory]
    [InlineData(7, "ab", 0, null)]
    [InlineData(8, "a", 3, null)]
    [InlineData(8, "aa", 3, null)]
    [InlineData(8, "aa", 0, "warning: a is on all members")]
    [InlineData(8, "abb", 3, "warning: a is on all members")]
    [InlineData(8, "abcd", 0, "warning: a, b, c and others are on all members")]
    public void What_is_on_more_than_seven_members_is_warned_of(int members, string keyspaces, int copiesOfLast, string? warning)
    {
        PlacementReport report = new PlannedCluster(members, keyspaces.Length, copies: 0).Report();
        report = report with { Table = report.Table.With(report.Table.Find(new((ulong)keyspaces.Length))! with { ReplicationFactor = copiesOfLast }) };
        var status = new PlacementStatusResponse();
        PlacementAnswer.Fill(status, report, static _ => "", shard => $"{keyspaces[(int)shard.Value - 1]}", mostNotable: 100);
        Assert.Equal(warning, TextOf(status).Split('\n').SingleOrDefault(static line => line.StartsWith("warning", StringComparison.Ordinal))?.Split(", and each")[0]);
    }

    private static PlacementStatusResponse StatusOf(int members, int voters)
    {
        var status = new PlacementStatusResponse { Groups = 1 };
        status.Members.AddRange(Enumerable.Range(1, members).Select(static id => new MemberPlacement { Id = (ulong)id, Name = $"n{id}", Mode = "full" }));
        status.Voters.AddRange(Enumerable.Range(1, voters).Select(static id => (ulong)id));
        return status;
    }

    private static string TextOf(PlacementStatusResponse status)
    {
        using var text = new StringWriter { NewLine = "\n" };
        PlacementTables.WriteStatus(text, status);
        return text.ToString();
    }
}
