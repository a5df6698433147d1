using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>Where replicas are to be, as the cluster's own machine keeps it.</summary>
public sealed class PlacementBookTests
{
    private static readonly ulong[] Five = [1, 2, 3, 4, 5];

    private readonly ClusterMachine _machine = new(TestKinds.Catalog);
    private readonly CheckedStore _store;
    private ulong _index;

    public PlacementBookTests() => _store = new(_machine);

    // Goal: replicas that are there keep the number of their node; whatever comes later gets an id that no node has or had, and none gets one twice.
    [Fact]
    public void Ids_are_given_once_and_are_no_numbers_of_nodes()
    {
        Create("old", Cluster(1, 2, 3));
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: true));
        Assert.Equal([1UL, 2, 3], Wanted(1));
        Assert.Equal([1UL, 2, 3], Wanted(2));
        ulong next = _machine.Placements!.Next.Value;
        Apply(new KvCommand.MemberSeed([new MemberRecord(next, "n", ["http://n:1"], [])]), Cluster(1, 2, 3));
        Create("new", Cluster(1, 2, 3));
        Assert.Equal([next + 1, next + 2, next + 3], Wanted(3));
        Assert.Equal([next + 1, next + 2, next + 3], _machine.Keyspaces.Find("new")!.Voters.Select(static voter => voter.Replica.Value));
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4), ActivatesMap: false));
        Assert.Equal([next + 4, next + 5, next + 6], new ulong[] { 1, 2, 3 }.Select(shard => Shard(shard).DesiredOn(new(4))!.Value.Replica.Value));
    }

    // Goal: a refused creation uses up no id: memory and store must not part.
    [Fact]
    public void What_is_refused_changes_nothing()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2), ActivatesMap: true));
        Create("a", Cluster(1, 2));
        ReplicaId next = _machine.Placements!.Next;
        Create("a", Cluster(1, 2));
        Assert.Equal(next, _machine.Placements.Next);
        ExpectSameAfterOpening();
    }

    // Goal: who is to leave is listed until the group says that it has; a report that was made before that was wanted says nothing of it. Then the shard can come back, as another
    // replica.
    [Fact]
    public void A_replica_leaves_and_another_one_comes_back()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: true));
        Create("a", Cluster(1, 2, 3));
        ShardPlacements before = Shard(2);
        ReplicaId leaving = before.DesiredOn(new(3))!.Value.Replica;
        ImmutableArray<Placement> rest = [.. before.Desired.Where(placement => placement.Replica != leaving)];
        Change(new PlacementChange.Place(new(2), new(3), ReplicaRole.None));
        Assert.Equal(ReplicaRole.None, Shard(2).DesiredRoleOf(leaving));
        Change(new PlacementChange.Place(new(2), new(3), ReplicaRole.Voter)); // First it goes.
        Change(new PlacementChange.Report(new(2), before.DesiredAt, rest, new(9)));
        Assert.Equal(ReplicaRole.None, Shard(2).DesiredRoleOf(leaving));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, before.Desired, new(9)));
        Assert.Equal(ReplicaRole.None, Shard(2).DesiredRoleOf(leaving));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, rest, new(10)));
        Assert.Null(Shard(2).DesiredRoleOf(leaving));
        Change(new PlacementChange.Place(new(2), new(3), ReplicaRole.Voter));
        Assert.True(Shard(2).DesiredOn(new(3))!.Value.Replica > leaving);
        ExpectSameAfterOpening();
    }

    // Goal: with its last voter no shard is taken from anywhere; and when a member leaves the cluster, those that had given up the shard get it again.
    [Fact]
    public void No_shard_is_left_without_a_place()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2), ActivatesMap: true));
        Create("a", Cluster(1, 2));
        Change(new PlacementChange.Place(new(2), new(1), ReplicaRole.None));
        Change(new PlacementChange.Place(new(2), new(2), ReplicaRole.None));
        Assert.NotNull(Shard(2).DesiredOn(new(2)));
        Change(new PlacementChange.Cluster(Cluster(1), ActivatesMap: false));
        Assert.Equal(ReplicaRole.Voter, Shard(2).DesiredOn(new(1))!.Value.Role);
        Assert.Null(Shard(2).DesiredOn(new(2)));
        ExpectSameAfterOpening();
    }

    // Goal: a new keyspace begins on all full members, or on those that were chosen, though only some of them vote in the cluster's own group.
    [Fact]
    public void A_new_keyspace_begins_on_members_that_only_stand_by()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4, 5, 6, 7), ActivatesMap: true));
        Create("all", Cluster(1, 2, 3, 4, 5));
        Assert.Equal([1UL, 2, 3, 4, 5, 6, 7], _machine.Keyspaces.Find("all")!.Voters.Select(static voter => voter.Node.Value));
        Apply(new KvCommand.KeyspaceCreate("some", 0) { Copies = 3, Places = [new(1), new(6), new(7)] }, Cluster(1, 2, 3, 4, 5));
        Assert.Equal([1UL, 6, 7], _machine.Keyspaces.Find("some")!.Voters.Select(static voter => voter.Node.Value));
        ExpectSameAfterOpening();
    }

    // Goal: a step does something only as long as the map says what it was judged by, and gives nothing to a member that leaves, or that has one; so two that plan do no harm.
    [Fact]
    public void A_step_names_what_it_was_judged_by()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4), ActivatesMap: true));
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Copies = 3, Places = [new(1), new(2), new(3)] }, Cluster(1, 2, 3, 4));
        Assert.Equal([1UL, 2, 3], Shard(2).Desired.Select(static placement => placement.Node.Value));
        LogIndex judged = Shard(2).DesiredAt;
        Change(new PlacementChange.Move(new(2), judged, To: new(2), From: new(1)));
        Change(new PlacementChange.Move(new(2), judged, To: new(9), From: new(1)));
        Apply(new KvCommand.MemberSetMode(4, MemberMode.Leaving, 0), Cluster(1, 2, 3, 4));
        Change(new PlacementChange.Move(new(2), judged, To: new(4), From: new(1)));
        Assert.Equal(judged, Shard(2).DesiredAt);
        Apply(new KvCommand.MemberSetMode(4, MemberMode.Full, 0), Cluster(1, 2, 3, 4));
        Change(new PlacementChange.Move(new(2), judged, To: new(4), From: new(1)));
        Change(new PlacementChange.Move(new(2), judged, To: NodeId.None, From: new(2)));
        Assert.Equal(["1 None", "2 Voter", "3 Voter", "4 Voter"], Shard(2).Desired.Select(static placement => $"{placement.Node.Value} {placement.Role}"));
        ExpectSameAfterOpening();
    }

    // Goal: of several groups the first stays with all members; the others have the number of copies, and places of their own from then on. So has what the first gives away.
    [Fact]
    public void Groups_have_copies_but_for_the_first()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4), ActivatesMap: true));
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Machine = TestKinds.Sharded.Id, Groups = 3, Copies = 3 }, Cluster(1, 2, 3, 4));
        Assert.Equal([(4, 0), (4, 3), (4, 3)], new ulong[] { 2, 3, 4 }.Select(shard => (Shard(shard).Desired.Length, Shard(shard).ReplicationFactor)));
        Change(new PlacementChange.Move(new(3), Shard(3).DesiredAt, To: NodeId.None, From: new(2)));
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4, 5), ActivatesMap: false));
        Assert.Equal([true, false, false], new ulong[] { 2, 3, 4 }.Select(shard => Shard(shard).DesiredOn(new(5)) is not null));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Desired, new(5)));
        Apply(new KvCommand.ShardSplit(2, 0), Cluster(1, 2, 3, 4, 5));
        Assert.Equal((5, 3), (Shard(5).Desired.Length, Shard(5).ReplicationFactor));
        Apply(new KvCommand.KeyspaceCopies("a", 1), Cluster(1, 2, 3, 4, 5));
        Assert.Equal([0, 1, 1, 1], new ulong[] { 2, 3, 4, 5 }.Select(shard => Shard(shard).ReplicationFactor));
        ExpectSameAfterOpening();
    }

    // Goal: who comes to the cluster gets what all members hold, and nothing that has a number of copies; what operators and members have said is kept until the member goes.
    [Fact]
    public void What_has_a_number_of_copies_stays_where_it_is()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: true));
        Create("a", Cluster(1, 2, 3));
        Apply(new KvCommand.KeyspaceCopies("a", 3), Cluster(1, 2, 3));
        Change(new PlacementChange.Describe(new(3), "north/1", 7));
        Apply(new KvCommand.MemberSetMode(3, MemberMode.Maintenance, 500), Cluster(1, 2, 3));
        Assert.Equal(new MemberTraits(new(3), "north/1", 7) { Mode = MemberMode.Maintenance, MaintenanceEnd = 500 }, _machine.Placements!.TraitsOf(new(3)));
        ExpectSameAfterOpening();
        Change(new PlacementChange.Cluster(Cluster(1, 2, 4), ActivatesMap: false));
        Assert.Null(Shard(2).DesiredOn(new(4)));
        Assert.NotNull(Shard(1).DesiredOn(new(4)));
        Assert.Empty(_machine.Placements.Traits);
        ExpectSameAfterOpening();
    }

    // Goal: all that could be chosen of a split is fixed when it begins; the new group has its slots once it says so, one is under way at a time, and a refused one leaves nothing but a used
    // number.
    [Fact]
    public void A_split_is_fixed_when_it_begins()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: true));
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Machine = TestKinds.Sharded.Id, Groups = 2 }, Cluster(1, 2, 3));
        Apply(new KvCommand.ShardSplit(2, 0), Cluster(1, 2, 3)); // Nobody has told its members yet.
        Assert.Empty(Spread().Splits);
        foreach (ulong shard in new ulong[] { 2, 3 }) { Change(new PlacementChange.Report(new(shard), Shard(shard).DesiredAt, Shard(shard).Desired, new(5))); }
        foreach (int slot in new[] { 1, 8192, 12000 }) { Apply(new KvCommand.ShardSplit(2, slot), Cluster(1, 2, 3)); }
        Assert.Empty(Spread().Splits);
        Apply(new KvCommand.ShardSplit(2, 0), Cluster(1, 2, 3));
        Apply(new KvCommand.ShardSplit(3, 0), Cluster(1, 2, 3));
        GroupSplit split = Assert.Single(Spread().Splits);
        Assert.Equal((new ShardId(2), new KeyspaceGroup(new(4), new(4096, 8191))), (split.Parent, split.Child));
        Assert.Equal(split.Voters.Select(static voter => voter.Replica), Shard(4).Desired.Select(static placement => placement.Replica));
        Assert.Empty(split.Voters.Select(static voter => voter.Replica).Intersect(Shard(2).Desired.Select(static placement => placement.Replica)));
        Assert.Equal((2, 3), (Spread().Groups.Length, _machine.Keyspaces.ShardCount));
        ExpectSameAfterOpening();

        Change(new PlacementChange.Split(new(4), SplitStage.Refused));
        Assert.Equal((0, 2, true), (Spread().Splits.Length, _machine.Keyspaces.ShardCount, _machine.Keyspaces.IsDeleted(new(4))));
        Assert.Null(_machine.Placements!.Find(new(4)));
        Apply(new KvCommand.ShardSplit(2, 5000), Cluster(1, 2, 3));
        Change(new PlacementChange.Split(new(5), SplitStage.Made));
        Assert.Equal("2: 0-4999, 5: 5000-8191, 3: 8192-16383", string.Join(", ", Spread().Groups.Select(static group => $"{group.Shard.Value}: {group.Slots.First}-{group.Slots.Last}")));
        Assert.Equal((new ShardId(2), new ShardId(5)), (Spread().ShardOf(4999), Spread().ShardOf(5000)));
        Assert.Equal((new SlotRange(0, 8191), new SlotRange(5000, 8191)), (Spread().InitialSlotsOf(new(2)), Spread().InitialSlotsOf(new(5))));
        foreach (SplitStage next in new[] { SplitStage.Held, SplitStage.Done })
        {
            Apply(new KvCommand.ShardSplit(3, 0), Cluster(1, 2, 3));
            Assert.Single(Spread().Splits);
            Change(new PlacementChange.Split(new(5), next));
            Assert.Equal((next, 0), (Spread().Splits[0].Stage, Spread().Splits[0].Voters.Length));
        }

        Change(new PlacementChange.Split(new(5), SplitStage.Made)); // Late.
        Apply(new KvCommand.ShardSplit(3, 0), Cluster(1, 2, 3));
        Assert.Equal(new ShardId(3), Spread().ActiveSplit!.Parent);
        ExpectSameAfterOpening();

        Keyspace Spread() => _machine.Keyspaces.Find("a")!;
    }

    // Goal: nobody is removed from the cluster who has the last copy of a shard, or whom its majority needs, while another member gives up its copy; all others are.
    [Fact]
    public void A_member_that_a_shard_needs_is_not_removed()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: true));
        Apply(new KvCommand.MemberSeed([.. new ulong[] { 1, 2, 3 }.Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))]), Cluster(1, 2, 3));
        foreach (ulong id in new ulong[] { 1, 2, 3 }) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(1, 2, 3)); }
        Create("a", Cluster(1, 2, 3));
        Assert.Equal(KvRefusal.None, Removal(1, 1, 2, 3));
        Change(new PlacementChange.Place(new(2), new(3), ReplicaRole.None));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, [.. Shard(2).Desired.Where(static placement => placement.Role != ReplicaRole.None)], new(9)));
        Change(new PlacementChange.Place(new(2), new(2), ReplicaRole.None));
        Assert.Equal(KvRefusal.Unhealthy, Removal(1, 1, 2, 3));
        Assert.Equal(KvRefusal.None, Removal(2, 1, 2, 3));
        Assert.Equal(KvRefusal.None, Removal(3, 1, 2, 3));
        Assert.Equal(KvRefusal.Unhealthy, Removal(2, 2, 3)); // Only the one that gives it up is heard.
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_only_voter_of_a_shard_stays_until_the_new_members_vote(bool hasReportedBefore)
    {
        Change(new PlacementChange.Cluster(Cluster(1), ActivatesMap: true));
        MemberRecord[] records = [.. Five[..3].Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))];
        Apply(new KvCommand.MemberSeed([.. records]), Cluster(1));
        foreach (ulong id in Five[..3]) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(1)); }
        Create("a", Cluster(1));
        if (hasReportedBefore) { ReportAsWanted(); }
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: false));
        Assert.Equal(KvRefusal.Unhealthy, Removal(1, 1, 2, 3));
        Assert.Equal(KvRefusal.Unhealthy, Removal(1, 2, 3));
        Assert.Equal(KvRefusal.None, Removal(3, 1, 2, 3));

        ReportAsWanted();
        Assert.Equal(KvRefusal.None, Removal(1, 2, 3));

        void ReportAsWanted() =>
            Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Desired, new(9)));
    }

    [Fact]
    public void Replicas_that_were_placed_before_the_first_report_do_not_count_toward_the_quorum()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2), ActivatesMap: true));
        MemberRecord[] records = [.. Five.Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))];
        Apply(new KvCommand.MemberSeed([.. records]), Cluster(1, 2));
        foreach (ulong id in Five) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(1, 2)); }
        Create("a", Cluster(1, 2));
        Change(new PlacementChange.Cluster(Cluster(Five), ActivatesMap: false));
        Assert.Equal((KvRefusal.Unhealthy, false), WithDead(1));
        Assert.Equal((KvRefusal.None, true), WithDead(3));

        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Desired, new(9)));
        Assert.Equal((KvRefusal.None, true), WithDead(1));

        (KvRefusal Removal, bool HasQuorum) WithDead(ulong dead)
        {
            IEnumerable<NodeFacts> members = Five.Select(id =>
                new NodeFacts(new MemberTraits(new(id), "", 1))
                {
                    IsVoter = true,
                    UnreachableMilliseconds = id == dead ? 60_000 : 0,
                });
            var report = new PlacementReport(_machine.Placements!, [.. members]) { Keyspaces = _machine.Keyspaces };
            PlacedGroup group = report.Groups().Single(static one => one.Shard.Shard.Value == 2);
            return (RemovalOfFive(dead, dead), group.HasQuorum);
        }
    }

    // Goal: as long as the map does not say where replicas are, nothing is written that an older build would not know.
    [Fact]
    public void Before_it_begins_nothing_is_written()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3), ActivatesMap: false));
        Create("a", Cluster(1, 2, 3));
        Assert.Null(_machine.Placements);
        Assert.Equal([1UL, 2, 3], _machine.Keyspaces.Find("a")!.Voters.Select(static voter => voter.Replica.Value));
        Assert.All(_store.Records, static record => Assert.True(record.Key[0] <= 0x10));
    }

    // Goal: nobody is removed from the cluster without whom a group that a split makes would have no majority to begin with.
    [Fact]
    public void A_member_that_a_split_needs_is_not_removed()
    {
        Change(new PlacementChange.Cluster(Cluster(1, 2), ActivatesMap: true));
        Apply(new KvCommand.MemberSeed([.. new ulong[] { 1, 2, 3 }.Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))]), Cluster(1, 2));
        foreach (ulong id in new ulong[] { 1, 2, 3 }) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(1, 2)); }
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Machine = TestKinds.Sharded.Id, Groups = 2 }, Cluster(1, 2));
        foreach (ulong shard in new ulong[] { 2, 3 }) { Change(new PlacementChange.Report(new(shard), Shard(shard).DesiredAt, Shard(shard).Desired, new(5))); }
        Assert.Equal(KvRefusal.None, Removal(2, 1, 2, 3));
        Apply(new KvCommand.ShardSplit(2, 0), Cluster(1, 2));
        Assert.Equal(KvRefusal.Unhealthy, Removal(2, 1, 2, 3));
        Change(new PlacementChange.Split(new(4), SplitStage.Made));
        Assert.Equal(KvRefusal.None, Removal(2, 1, 2, 3));
    }

    private KvRefusal Removal(ulong id, params ulong[] heard) => Removal(id, [1, 2, 3], heard);

    private KvRefusal Removal(ulong id, ulong[] all, ulong[] heard)
    {
        var bytes = new ByteWriter();
        new KvCommand.MemberRemove(id).Encode(bytes);
        ImmutableArray<MemberHealth> members = [.. all.Select(node => new MemberHealth(new(node), IsLearner: false, heard.Contains(node), IsInSync: true, IsLeader: node == 1))];
        Assert.True(KvCommand.TryDecode(_machine.ValidateMemberChange(bytes.Written, members, new(9), _store)!.Command, out KvCommand? judged));
        return ((KvCommand.MemberRemove)judged).Refusal;
    }

    private static ImmutableArray<Placement> Cluster(params ulong[] nodes) => [.. nodes.Select(static node => new Placement(new(node), new(node), ReplicaRole.Voter))];

    private ShardPlacements Shard(ulong shard) => _machine.Placements!.Find(new(shard))!;

    private IEnumerable<ulong> Wanted(ulong shard) => Shard(shard).Desired.Select(static placement => placement.Replica.Value);

    // Goal: a cluster whose disks are nearly full can get members, and copies can go to them.
    [Fact]
    public void Members_and_copies_come_and_go_without_space()
    {
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(new KvCommand.MemberAdd(IsLearner: true, ["http://n:1"])));
        Assert.Equal(CommandUrgency.FreesSpace, UrgencyOf(new KvCommand.KeyspaceCopies("a", 3)));
        Assert.Equal(CommandUrgency.Ordinary, UrgencyOf(new KvCommand.KeyspaceCreate("a", 0)));

        CommandUrgency UrgencyOf(KvCommand command)
        {
            var payload = new ByteWriter();
            command.Encode(payload);
            return _machine.UrgencyOf(payload.Written);
        }
    }

    private void Change(PlacementChange change) => _machine.ChangePlacements(change, new(++_index), _store);

    private void Create(string name, ImmutableArray<Placement> cluster) => Apply(new KvCommand.KeyspaceCreate(name, 0), cluster);

    private void Apply(KvCommand command, ImmutableArray<Placement> cluster)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        ImmutableArray<ReplicaLocation> voters = [.. cluster.Select(static member => new ReplicaLocation(member.Replica, member.Node))];
        _machine.Apply(new(new(++_index), default, bytes.Written, clock: 0, voters) { Level = FeatureLevel.Newest }, _store, new ByteWriter());
    }

    private void ExpectSameAfterOpening()
    {
        var opened = new ClusterMachine();
        opened.Open(_store);
        Assert.Equal(_machine.Placements!.Next, opened.Placements!.Next);
        Assert.Equal(_machine.Placements.All.Select(Text), opened.Placements.All.Select(Text));
        Assert.Equal(_machine.Placements.Traits, opened.Placements.Traits);
    }

    private static string Text(ShardPlacements shard) => $"{shard.Shard} {string.Join(' ', shard.Desired)} {shard.DesiredAt} {string.Join(' ', shard.Members)} {shard.MembersAt} {shard.ReplicationFactor}";

    // Goal: while the copy of a dead member is made anew, the dead one still votes: so the others stay.
    [Fact]
    public void A_member_is_needed_until_the_copy_of_a_dead_one_is_made_anew()
    {
        BeginMove(holders: [1, 2, 3], to: 4, from: 3);
        Assert.Equal(KvRefusal.Unhealthy, RemovalOfFive(2, dead: 3));
        Assert.Equal(KvRefusal.None, RemovalOfFive(3, dead: 3));
    }

    // Goal: the group tells of a move when it is over, so until then who gets the only copy may be the only one that has all writes; also if the move is called off.
    [Fact]
    public void A_member_that_gets_the_only_copy_is_needed_until_its_group_has_let_it_go()
    {
        BeginMove(holders: [1], to: 4, from: 1);
        Assert.Equal(KvRefusal.Unhealthy, RemovalOfFive(4, dead: 0));
        Change(new PlacementChange.Move(new(2), Shard(2).DesiredAt, To: new(5), From: new(4)));
        Assert.Equal(KvRefusal.Unhealthy, RemovalOfFive(4, dead: 4));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Members, new(10)));
        Assert.Equal(KvRefusal.None, RemovalOfFive(4, dead: 4));
    }

    // Goal: who was getting a copy when it died may vote already: so the others stay, and it may go.
    [Fact]
    public void A_member_is_needed_while_a_dead_one_may_have_got_a_vote()
    {
        BeginMove(holders: [1, 2, 3], to: 4, from: 3);
        Assert.Equal(KvRefusal.Unhealthy, RemovalOfFive(2, dead: 4));
        Assert.Equal(KvRefusal.None, RemovalOfFive(4, dead: 4));
    }

    // Goal: a group of two voters stands still without one of them, so that one must stay able to come back.
    [Fact]
    public void A_dead_member_is_needed_by_a_group_that_cannot_let_it_go()
    {
        BeginMove(holders: [1, 2, 3], to: 0, from: 3);
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Desired[..2], new(10)));
        Assert.Equal(KvRefusal.Unhealthy, RemovalOfFive(2, dead: 2));
        Assert.Equal(KvRefusal.None, RemovalOfFive(2, dead: 0));
    }

    // Goal: a new machine that breaks while it gets a copy, and is removed, costs no good one.
    [Fact]
    public void Who_was_to_give_up_its_copy_keeps_it_if_the_receiver_is_removed()
    {
        BeginMove(holders: [1, 2, 3], to: 4, from: 3);
        ImmutableArray<Placement> before = Shard(2).Members;
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 5), ActivatesMap: false));
        LogIndex removedAt = Shard(2).DesiredAt;
        Change(new PlacementChange.Report(new(2), removedAt, before, new(10)));
        Assert.Equal<Placement>(before, Shard(2).Desired);
        Assert.True(Shard(2).DesiredAt > removedAt);
        ExpectSameAfterOpening();
    }

    // Goal: members of a healthy cluster are removed one after the other, faster than groups tell that they have followed.
    [Fact]
    public void Who_was_removed_a_moment_ago_does_not_count_as_silent()
    {
        Change(new PlacementChange.Cluster(Cluster(Five), ActivatesMap: true));
        Apply(new KvCommand.MemberSeed([.. Five.Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))]), Cluster(Five));
        foreach (ulong id in Five) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(Five)); }
        Change(new PlacementChange.Report(ShardId.First, Shard(1).DesiredAt, Shard(1).Desired, new(9)));
        Change(new PlacementChange.Cluster(Cluster(1, 2), ActivatesMap: false));
        Assert.Equal(KvRefusal.None, Removal(2, all: [1, 2], heard: [1, 2]));
    }

    [Fact]
    public void A_standby_member_gets_a_learner_of_every_shard_which_no_factor_counts()
    {
        BeginStandby();
        Change(new PlacementChange.StandBy(new(1))); // A full member stays one.
        Apply(new KvCommand.KeyspaceCreate("later", 0) { Copies = 1, Places = [new(2)] }, Cluster(1, 2));
        PlacementTable table = _machine.Placements!;
        Assert.Equal([new(3), new(4)], table.StandbyMembers);
        Assert.Equal(3, table.All.Count());
        Assert.All(table.All, static shard => Assert.Equal([3UL, 4], NodesOf(shard, ReplicaRole.Learner)));
        Assert.All(table.WithoutStandby.All, static shard => Assert.Empty(NodesOf(shard, ReplicaRole.Learner)));
        ExpectSameAfterOpening();
        Assert.Equal([new(3), new(4)], _machine.Placements!.StandbyMembers);
    }

    [Fact]
    public void A_switch_exchanges_the_roles_once_however_often_it_is_requested()
    {
        BeginStandby();
        Change(new PlacementChange.Switch(new(3)));
        Change(new PlacementChange.Cluster(Cluster(1, 2, 3, 4), ActivatesMap: false)); // The joint membership.
        Change(new PlacementChange.Cluster([.. Learners(1, 2), .. Cluster(3, 4)], ActivatesMap: false));
        Change(new PlacementChange.Switch(new(3)));
        Assert.Equal([StandbyRole.Standby, StandbyRole.Standby, StandbyRole.None, StandbyRole.None], Roles(1, 2, 3, 4));
        Assert.Equal([1UL, 2], NodesOf(Shard(2), ReplicaRole.Learner));
        Assert.Equal([3UL, 4], NodesOf(Shard(2), ReplicaRole.Voter));
    }

    // Goal: a standby member that dies after the request does not leave the switch waiting for ever.
    [Fact]
    public void The_removal_of_a_member_calls_a_switch_off()
    {
        BeginStandby();
        Change(new PlacementChange.Switch(new(3)));
        Assert.Equal([StandbyRole.Demoting, StandbyRole.Promoting], Roles(1, 3));
        Change(new PlacementChange.Cluster([.. Cluster(1, 2), .. Learners(3)], ActivatesMap: false));
        Assert.Equal([StandbyRole.None, StandbyRole.Standby], Roles(1, 3));
    }

    [Fact]
    public void A_region_with_only_standby_members_admits_its_sites_elsewhere()
    {
        BeginStandby();
        Change(new PlacementChange.Describe(new(1), "west/1", 1));
        Change(new PlacementChange.Describe(new(3), "east/1", 1));
        Assert.True(_machine.Placements!.RegionAllows("east", new(1)));
        Change(new PlacementChange.Describe(new(2), "east/2", 1));
        Assert.False(_machine.Placements!.RegionAllows("east", new(1)));
    }

    [Fact]
    public void A_change_of_the_standby_members_renumbers_at_most_the_last_one()
    {
        Change(new PlacementChange.Cluster([.. Cluster(1), .. Learners(2, 3, 4, 5)], ActivatesMap: true));
        foreach (ulong node in (ulong[])[3, 4, 5, 2]) { Change(new PlacementChange.StandBy(new(node))); }
        Assert.Equal([4, 1, 2, 3], Numbers());
        Change(new PlacementChange.Cluster([.. Cluster(1), .. Learners(2, 4, 5)], ActivatesMap: false));
        Assert.Equal([1, 2, 3], Numbers());
        Change(new PlacementChange.Cluster([.. Cluster(1), .. Learners(4, 5)], ActivatesMap: false));
        Assert.Equal([2, 1], Numbers());
        ExpectSameAfterOpening();

        IEnumerable<int> Numbers() => _machine.Placements!.Traits.Values.Where(static member => member.IsStandby)
            .Select(static member => member.StandbyNumber);
    }

    [Theory]
    [InlineData(3UL, KvRefusal.StandbyMember)]
    [InlineData(4UL, KvRefusal.None)]
    public void Only_an_ordinary_learner_can_be_promoted(ulong id, KvRefusal refusal)
    {
        Change(new PlacementChange.Cluster([.. Cluster(1), .. Learners(3, 4)], ActivatesMap: true));
        Apply(new KvCommand.MemberSeed([new MemberRecord(1, "n", ["http://n:1"], [])]), Cluster(1));
        Apply(new KvCommand.MemberPublish(1, "n1", []), Cluster(1));
        Change(new PlacementChange.StandBy(new(3)));
        var bytes = new ByteWriter();
        new KvCommand.MemberPromote(id, KvRefusal.NotJudged).Encode(bytes);
        ImmutableArray<MemberHealth> members =
        [
            new(new(1), IsLearner: false, IsReachable: true, IsInSync: true, IsLeader: true),
            new(new(id), IsLearner: true, IsReachable: true, IsInSync: true, IsLeader: false),
        ];
        MemberVerdict verdict = _machine.ValidateMemberChange(bytes.Written, members, new(9), _store)!;
        Assert.True(KvCommand.TryDecode(verdict.Command, out KvCommand? judged));
        Assert.Equal(refusal, ((KvCommand.MemberPromote)judged).Refusal);
        Assert.Equal(refusal != KvRefusal.None, verdict.Steps.IsEmpty);
    }

    [Fact]
    public void A_switch_ends_a_drain_that_began_during_it()
    {
        BeginStandby();
        Change(new PlacementChange.Switch(new(3)));
        Apply(new KvCommand.MemberSeed([new MemberRecord(2, "n", ["http://n:1"], [])]), Cluster(1, 2));
        Apply(new KvCommand.MemberSetMode(2, MemberMode.Leaving, 0), Cluster(1, 2));
        Assert.Equal(MemberMode.Leaving, _machine.Placements!.TraitsOf(new(2)).Mode);
        Change(new PlacementChange.Cluster([.. Learners(1, 2), .. Cluster(3, 4)], ActivatesMap: false));
        Assert.Equal(MemberMode.Full, _machine.Placements!.TraitsOf(new(2)).Mode);
    }

    private static IEnumerable<Placement> Learners(params ulong[] nodes) =>
        Cluster(nodes).Select(static member => member with { Role = ReplicaRole.Learner });

    private static IEnumerable<ulong> NodesOf(ShardPlacements shard, ReplicaRole part) =>
        shard.Desired.Where(one => one.Role == part).Select(static one => one.Node.Value).Order();

    private IEnumerable<StandbyRole> Roles(params ulong[] nodes) =>
        nodes.Select(node => _machine.Placements!.TraitsOf(new(node)).Standby);

    // Shard 2 has one replica, on member 1. Members 3 and 4 stand by.
    private void BeginStandby()
    {
        Change(new PlacementChange.Cluster([.. Cluster(1, 2), .. Learners(3, 4)], ActivatesMap: true));
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Copies = 1, Places = [new(1)] }, Cluster(1, 2));
        Change(new PlacementChange.StandBy(new(3)));
        Change(new PlacementChange.StandBy(new(4)));
    }

    // In a cluster of five.
    private void BeginMove(ulong[] holders, ulong to, ulong from)
    {
        Change(new PlacementChange.Cluster(Cluster(Five), ActivatesMap: true));
        Apply(new KvCommand.MemberSeed([.. Five.Select(static id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))]), Cluster(Five));
        foreach (ulong id in Five) { Apply(new KvCommand.MemberPublish(id, $"n{id}", []), Cluster(Five)); }
        Apply(new KvCommand.KeyspaceCreate("a", 0) { Copies = holders.Length, Places = [.. holders.Select(static id => new NodeId(id))] }, Cluster(Five));
        Change(new PlacementChange.Report(new(2), Shard(2).DesiredAt, Shard(2).Desired, new(9)));
        Change(new PlacementChange.Move(new(2), Shard(2).DesiredAt, new(to), new(from)));
    }

    private KvRefusal RemovalOfFive(ulong id, ulong dead) => Removal(id, Five, [.. Five.Where(node => node != dead)]);
}
