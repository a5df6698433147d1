using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines;
using Xunit;

namespace Quorate.Engine.Tests.Replication;

/// <summary>Commands that the replicas of a shard give each other: what they make of the comparison that all of them keep.</summary>
public sealed class HostCommandTests
{
    private static readonly ImmutableArray<ReplicaLocation> Voters = [new(new(1), new(11)), new(new(2), new(12)), new(new(3), new(13))];

    [Fact]
    public void A_majority_decides_who_is_wrong()
    {
        StateCheck check = Begin(7);
        check = Report(check, 7, 3, 0xBAD);
        check = Report(check, 7, 1, 0xA);
        Assert.Null(check.MajorityHash);
        check = Report(check, 7, 2, 0xA);
        Assert.Equal(0xAUL, check.MajorityHash);
        Assert.Equal([new StateReport(new(3), 1, 0xBAD)], check.DivergentReports);
        Assert.False(check.BecameUndecided);
    }

    [Fact]
    public void Only_the_report_after_which_nobody_can_tell_ends_in_doubt()
    {
        StateCheck check = Report(Report(Begin(7), 7, 1, 0xA), 7, 2, 0xB);
        Assert.False(check.BecameUndecided);
        check = Report(check, 7, 3, 0xC);
        Assert.True(check.BecameUndecided);
        Assert.False(Report(check, 7, 4, 0xD).BecameUndecided); // A learner.
    }

    [Fact]
    public void What_does_not_count_changes_nothing()
    {
        StateCheck check = Report(Begin(7), 7, 1, 0xA);
        Assert.Same(check, Report(check, 7, 1, 0xB));
        Assert.Same(check, Report(check, 6, 2, 0xB));
        Assert.Null(HostCommand.Apply(HostCommand.Report(new(7), new(new(1), 1, 0xA)).Span, new(8), Voters, last: null));

        // Whatever a peer may send: cut short, longer, of no kind.
        foreach (ReadOnlyMemory<byte> command in new[] { HostCommand.BeginCheck(1), HostCommand.Report(new(7), new(new(2), 1, 0xA)) })
        {
            for (int length = 1; length < command.Length; length++) { Assert.Same(check, Apply(command.Span[..length], check)); }
            Assert.Same(check, Apply([.. command.Span, 0], check));
        }

        Assert.Same(check, Apply([0, 99, 1], check));
    }

    // Goal: the records of members and keyspaces are taken over once. A second leader may have asked for it too, and what has changed in between stays.
    [Fact]
    public void A_second_adoption_changes_nothing()
    {
        var frozen = new CheckedStore(Catalog.Cluster.Create());
        frozen.Put([0x10, 1], "frozen"u8);
        ReadOnlyMemory<byte> adopt = HostCommand.Adopt(frozen, [0x10], [0x11]);
        var store = new CheckedStore(Catalog.Cluster.Create());
        ClusterRecordsLocation kept = HostCommand.Apply(adopt.Span, Voters, ClusterRecordsLocation.InitialFor(ShardId.Cluster), store);
        Assert.Equal(ClusterRecordsState.Kept, kept.State);
        Assert.True(store.TryGet([0x10, 1], out ReadOnlySpan<byte> value) && value.SequenceEqual("frozen"u8));

        store.Put([0x10, 1], "changed"u8);
        ClusterRecordsLocation after = HostCommand.Apply(adopt.Span, Voters, kept, store);
        Assert.True(store.TryGet([0x10, 1], out value) && value.SequenceEqual("changed"u8));
        Assert.Same(kept, after);
    }

    // Goal: steps of splits are read as they were written, and nothing else is taken for one.
    [Fact]
    public void Steps_of_splits_are_read_as_they_were_written()
    {
        foreach (SplitStepKind kind in Enum.GetValues<SplitStepKind>())
        {
            var step = new SplitStep(kind, new(300), 5000, [new(11), new(12)]);
            byte[] command = HostCommand.Split(step).ToArray();
            SplitStep read = HostCommand.ReadSplit(command)!;
            Assert.Equal((step, 2), (read with { Nodes = step.Nodes }, read.Nodes.Length));
            Assert.Equal(kind == SplitStepKind.Split, HostCommand.NeedsOwnEntry(command));
            for (int length = 1; length < command.Length; length++) { Assert.Null(HostCommand.ReadSplit(command.AsSpan(0, length))); }
            Assert.Null(HostCommand.ReadSplit([.. command, 0]));
        }

        var told = new PlacementChange.Split(new(300), SplitStage.Held);
        Assert.Equal(told, HostCommand.ReadPlacementChange(HostCommand.ReportSplit(told).Span, [], FeatureLevel.Splits));
        Assert.Null(HostCommand.ReadPlacementChange(HostCommand.ReportSplit(told).Span, [], FeatureLevel.Copies));
        Assert.Null(HostCommand.ReadPlacementChange(HostCommand.ReportSplit(told with { Stage = SplitStage.Begun }).Span, [], FeatureLevel.Splits));
    }

    // Goal: what nodes ask of the map is read as it was written, and whatever else a peer may send asks for nothing.
    [Fact]
    public void Changes_of_placements_are_read_as_they_were_written()
    {
        ImmutableArray<Placement> members = [new(new(1), new(11), ReplicaRole.Voter), new(new(1UL << 40), new(12), ReplicaRole.Learner)];
        var report = new PlacementChange.Report(new(300), new(7), members, new(8));
        var place = new PlacementChange.Place(new(300), new(12), ReplicaRole.None);
        var read = Assert.IsType<PlacementChange.Report>(HostCommand.ReadPlacementChange(HostCommand.ReportMembers(report).Span, [], FeatureLevel.Newest));
        Assert.Equal(report with { Members = read.Members }, read);
        Assert.Equal(members, read.Members);
        Assert.Equal(place, HostCommand.ReadPlacementChange(HostCommand.Place(place).Span, [], FeatureLevel.Newest));
        Assert.Equal(new PlacementChange.Cluster(members, ActivatesMap: true), HostCommand.ReadPlacementChange(HostCommand.BeginPlacements.Span, members, FeatureLevel.Newest));
        var move = new PlacementChange.Move(new(300), new(7), To: new(12), From: NodeId.None);
        Assert.Equal(move, HostCommand.ReadPlacementChange(HostCommand.Move(move).Span, [], FeatureLevel.Copies));
        Assert.Null(HostCommand.ReadPlacementChange(HostCommand.Move(move).Span, [], FeatureLevel.Placements));
        var told = new PlacementChange.Describe(new(12), "north/1", 70);
        Assert.Equal(
            told, HostCommand.ReadPlacementChange(HostCommand.DescribeMember(told).Span, [], FeatureLevel.Copies));
        foreach (byte[] command in new[] { HostCommand.Move(move).ToArray(), HostCommand.DescribeMember(told).ToArray(), HostCommand.ReportMembers(report).ToArray(), HostCommand.Place(place).ToArray(), HostCommand.BeginPlacements.ToArray() })
        {
            for (int length = 1; length < command.Length; length++) { Assert.Null(HostCommand.ReadPlacementChange(command.AsSpan(0, length), members, FeatureLevel.Newest)); }
            Assert.Null(HostCommand.ReadPlacementChange([.. command, 0], members, FeatureLevel.Newest));
        }

        Assert.Null(HostCommand.ReadPlacementChange([.. HostCommand.Place(place).Span[..^1], 3], members, FeatureLevel.Newest));
    }

    [Fact]
    public void A_map_skips_ids_after_a_recovery_only_from_its_feature_level_on()
    {
        ReadOnlySpan<byte> command = HostCommand.RecreatePlacements.Span;
        Assert.Null(HostCommand.ReadPlacementChange(command, [], FeatureLevel.FifthRelease));
        Assert.True(HostCommand.ReadPlacementChange(command, [], FeatureLevel.RecreatedMaps)
            is PlacementChange.Cluster { ActivatesMap: true, SkipsIds: true });
    }

    [Fact]
    public void A_comparison_is_read_as_it_was_written()
    {
        StateCheck check = Report(Begin(300), 300, 2, 0x0102030405060708);
        var record = new ByteWriter();
        check.Write(record);
        Assert.Equal(
            "01 AC02 05 03 0100000000000000 0200000000000000 0300000000000000 01 0200000000000000 01 0807060504030201".Replace(" ", ""),
            Convert.ToHexString(record.Written));
        StateCheck read = StateCheck.Read(record.Written)!;
        Assert.Equal((check.At, check.Format), (read.At, read.Format));
        Assert.Equal(check.Voters, read.Voters);
        Assert.Equal(check.Reports, read.Reports);
        Assert.Null(StateCheck.Read(record.Written[..^1]));
    }

    private static StateCheck Begin(ulong index) => HostCommand.Apply(HostCommand.BeginCheck(5).Span, new(index), Voters, last: null)!;

    private static StateCheck Report(StateCheck check, ulong at, ulong replica, ulong hash) =>
        Apply(HostCommand.Report(new(at), new(new(replica), 1, hash)).Span, check);

    private static StateCheck Apply(ReadOnlySpan<byte> command, StateCheck check)
    {
        Assert.True(HostCommand.IsHostCommand(command));
        return HostCommand.Apply(command, new(1_000), Voters, check)!;
    }
}
