using Quorate.Admin;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Server.Tests.StateMachines;

/// <summary>Volumes in the cluster's records and in the placement map.</summary>
public sealed class VolumeRecordsTests
{
    private static readonly MachineKind Kind =
        Catalog.KeyValue with { Id = 90, Name = "files", Volumes = Catalog.KeyValue with { Id = 91 } };

    private static readonly KvCommand.KeyspaceCreate Plain = new("a", 0) { Machine = Kind.Id };
    private static readonly KvCommand.KeyspaceCreate Coded = Plain with { Erasure = new(4, 2) };
    private static readonly ShardId Index = new(2);
    private static readonly ShardId Volume = new(3);

    private readonly ClusterMachine _machine = new(new(Kind));
    private readonly CheckedStore _store;
    private ulong[] _members = [];
    private ulong _entry;

    public VolumeRecordsTests() => _store = new(_machine);

    private Keyspace Keyspace => _machine.Keyspaces.Find(Index)!;

    private ShardPlacements Placed => _machine.Placements!.Find(Volume)!;

    [Fact]
    public void A_volume_is_added_once_and_goes_with_its_keyspace()
    {
        Begin(5, Plain);
        Add(expected: 0, isCoded: false, 1, 3, 5);
        Add(expected: 0, isCoded: false, 2, 3, 4);
        Assert.Equal([Index, Volume], Keyspace.AllShards);
        Assert.Equal([Index], Keyspace.Shards);
        Assert.Equal((90, 91), (Keyspace.MachineOf(Index), Keyspace.MachineOf(Volume)));
        Assert.Equal([1UL, 3, 5], Placed.Desired.Select(static replica => replica.Node.Value));
        Assert.Empty(Keyspace.VotersOf(Volume).Intersect(Keyspace.Voters));

        for (int count = 1; count < 6; count++) { Add(count, isCoded: false, 2, 3, 4); }
        Assert.Equal(6, Keyspace.Volumes.Count(volume => Keyspace.VolumeOf(volume.Shard) == volume));
        Apply(new KvCommand.KeyspaceDelete("a"));
        Assert.True(_machine.Keyspaces.IsDeleted(Volume));
        Assert.Equal(ShardId.First, Assert.Single(_machine.Placements!.All).Shard);
    }

    [Theory]
    [InlineData(false, new ulong[] { 1, 2 })]
    [InlineData(false, new ulong[] { 1, 2, 2 })]
    [InlineData(false, new ulong[] { 1, 2, 9 })]
    [InlineData(true, new ulong[] { 1, 2, 3 })]
    [InlineData(true, new ulong[0])]
    public void A_volume_on_the_wrong_members_is_not_added(bool isCoded, ulong[] places)
    {
        Begin(5, Plain);
        Add(expected: 0, isCoded, places);
        Assert.Empty(Keyspace.Volumes);
    }

    [Fact]
    public void Other_kinds_and_older_levels_get_neither_volumes_nor_a_code()
    {
        Begin(1, Coded with { Machine = Catalog.KeyValue.Id });
        Apply(Coded, level: 13);
        Apply(Coded with { Erasure = new(2, 2) });
        Assert.Equal(0, _machine.Keyspaces.Count);
        Apply(Plain with { Machine = Catalog.KeyValue.Id });
        Add(expected: 0, isCoded: false, 1);
        Assert.Empty(Keyspace.Volumes);
    }

    [Fact]
    public void The_stored_format_changes_only_with_the_first_volume()
    {
        const string Common = "025A00" + "01" + "0000000001000000" + "0100000000000000";
        Begin(1, Plain);
        Assert.Equal("01" + Common, Stored());
        Add(expected: 0, isCoded: false, 1);
        Assert.Equal(
            "05" + Common + "000000" + "0000" + "01035B01" + "01000000010000000100000000000000" + "0000", Stored());

        string Stored() => _store.TryGet([0x10, 0x61], out ReadOnlySpan<byte> value) ? Convert.ToHexString(value) : "";
    }

    [Fact]
    public void A_keyspace_gets_volumes_during_its_restore_and_keeps_them()
    {
        Begin(6, Coded with { Restore = new(7, 8) });
        Add(expected: 0, isCoded: true, _members);
        Keyspace before = Keyspace;
        _machine.Open(_store);
        Assert.Equal((new KeyspaceRestore(7, 8), Coded.Erasure), (Keyspace.Restore, Keyspace.Erasure));
        Assert.Equal<ReplicaLocation>(before.VotersOf(Volume), Keyspace.VotersOf(Volume));
        Assert.Equal(Coded.Erasure, Assert.Single(Keyspace.Volumes).Erasure);
        Assert.Equal(new ShardId(4), _machine.Keyspaces.Next);
        Assert.False(RestoreState.IsRestoreTarget(Keyspace, Volume));
    }

    [Fact]
    public void The_replication_factor_follows_the_cluster_and_the_keyspace()
    {
        Begin(1, Plain);
        Add(expected: 0, isCoded: false, 1);
        Assert.Equal(1, Placed.ReplicationFactor);
        SetMembers(5);
        Assert.Equal(3, Placed.ReplicationFactor);
        Apply(new KvCommand.KeyspaceCopies("a", 5));
        Assert.Equal(5, Placed.ReplicationFactor);
        Apply(new KvCommand.KeyspaceCopies("a", 0));
        Assert.Equal(3, Placed.ReplicationFactor);
        SetMembers(3);
        Apply(new KvCommand.MemberSetMode(3, MemberMode.Leaving, 0));
        Assert.Equal(2, Placed.ReplicationFactor);
    }

    [Fact]
    public void A_running_member_must_be_drained_and_a_dead_one_can_be_removed()
    {
        Begin(4, Plain);
        Add(expected: 0, isCoded: false, 1, 2, 3);
        Assert.Equal(KvRefusal.HoldsVolumes, Removal(3, isRunning: true));
        Assert.Equal(KvRefusal.None, Removal(3, isRunning: false));
        Assert.Equal(KvRefusal.None, Removal(4, isRunning: true));
    }

    [Fact]
    public void A_coded_volume_lets_only_as_many_members_go_as_it_has_parity()
    {
        Begin(6, Coded);
        Add(expected: 0, isCoded: true, _members);
        Assert.Contains("erasure code 4+2", Drain(6));
        Assert.Equal(KvRefusal.None, Removal(6, isRunning: false));
        SetMembers(5);
        Assert.Equal(KvRefusal.None, Removal(5, isRunning: false));
        SetMembers(4);
        Assert.Equal(KvRefusal.HoldsLastFragments, Removal(4, isRunning: false));
        Assert.Equal(6, Placed.ReplicationFactor);
    }

    [Fact]
    public void One_of_three_members_can_be_drained_unless_the_keyspace_demands_three()
    {
        Begin(3, Plain);
        Add(expected: 0, isCoded: false, _members);
        Assert.Null(Drain(3));
        Apply(new KvCommand.KeyspaceCopies("a", 3));
        Assert.Contains("needs 3 replicas", Drain(3));
    }

    [Fact]
    public void A_removed_member_keeps_the_files_of_its_volumes()
    {
        Begin(3, Plain);
        Add(expected: 0, isCoded: false, _members);
        SetMembers(2);
        var map = new ShardMap(
            ShardId.Cluster, _machine.Keyspaces, _machine.Placements, [.. _members.Select(Voter)], new(_entry));
        Assert.True(map.MayDiscard(new(3), Index, Keyspace.Voters[2].Replica, hasLeft: true));
        Assert.False(map.MayDiscard(new(3), Volume, Keyspace.VotersOf(Volume)[2].Replica, hasLeft: true));
    }

    private static Placement Voter(ulong id) => new(new(id), new(id), ReplicaRole.Voter);

    private static byte[] Encode(KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        return bytes.ToArray();
    }

    private void Begin(int members, KvCommand create)
    {
        SetMembers(members);
        Apply(new KvCommand.MemberSeed([.. _members.Select(id => new MemberRecord(id, "n", [$"http://n{id}:1"], []))]));
        Apply(create);
    }

    private void SetMembers(int count)
    {
        _members = [.. Enumerable.Range(1, count).Select(static id => (ulong)id)];
        Change(new PlacementChange.Cluster([.. _members.Select(Voter)], ActivatesMap: true));
    }

    private void Add(int expected, bool isCoded, params ulong[] places) =>
        Change(new PlacementChange.AddVolume(Index, expected, isCoded, [.. places.Select(id => new NodeId(id))]));

    private void Change(PlacementChange change) => _machine.ChangePlacements(change, new(++_entry), _store);

    private void Apply(KvCommand command, int level = 14) =>
        _machine.Apply(new(new(++_entry), default, Encode(command), 0, []) { Level = level }, _store, new ByteWriter());

    private string? Drain(ulong id)
    {
        NodeFacts[] all = [.. _members.Select(static one => new NodeFacts(new(new(one), "", 1)) { IsVoter = true })];
        return LeaveRules.Objection(new(_machine.Placements!, [.. all]), new(id), _ => "a", false, _machine.Keyspaces);
    }

    private KvRefusal Removal(ulong id, bool isRunning)
    {
        MemberVerdict verdict = _machine.ValidateMemberChange(
            Encode(new KvCommand.MemberRemove(id, KvRefusal.NotJudged)),
            [.. _members.Select(one => new MemberHealth(new(one), false, isRunning || one != id, true, one == 1))],
            new(99), _store)!;
        Assert.True(KvCommand.TryDecode(verdict.Command, out KvCommand? judged));
        return Assert.IsType<KvCommand.MemberRemove>(judged).Refusal;
    }
}
