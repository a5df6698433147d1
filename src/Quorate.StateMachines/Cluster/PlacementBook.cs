using System.Buffers.Binary;
using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Where the replicas of all shards are to be. Cluster: kind u8 (0x12); format u8 (1) | next replica varuint | placements of the cluster's own group. Shard: kind u8 (0x13) |
/// shard u64, big-endian; format u8 (1) | entry that changed what is wanted varuint | placements wanted | entry of the shard's log varuint | members as of that, as placements; format 2
/// ends with the number of copies varuint, which is 0 in format 1. Placements: n varuint, n x (replica u64 | node u64 | part u8). What is known of members: <see cref="TraitsBook"/>.
/// </summary>
/// <remarks>
/// Of a shard with 0 copies each member of the cluster has one, unless it was told to give it up: who comes gets it in the same entry. All else is the planner's to decide.
/// A shard that is tied to a label has format 3, which appends the label as text to format 2.
/// The row of the cluster has format 2, with the same fields, once the standby region spreads its shards.
/// </remarks>
internal sealed class PlacementBook
{
    private const byte ClusterKind = 0x12;
    private const byte ShardKind = 0x13;
    private const byte Format = 1;
    private const byte FormatWithCopies = 2;
    private const byte FormatWithLabel = 3;
    private const byte FormatWithDistributedStandby = 2;

    // Nodes of simulated clusters have small numbers, and not all that have left are on record.
    private const ulong FirstReplica = 1UL << 32;

    // Far more than the entries that a recovery loses can have assigned.
    private const ulong SkippedIds = 1UL << 24;

    private ulong _next = FirstReplica;
    private ImmutableArray<Placement> _cluster = [];

    /// <summary>As <see cref="IClusterMachine.Placements"/>.</summary>
    public PlacementTable? Table { get; private set; }

    /// <summary>The number of full members that are not being drained.</summary>
    public int StayingMembers => _cluster.Count(member => MayGet(member.Node));

    /// <summary>Reads what it keeps in memory.</summary>
    public void Open(IStoreReader store)
    {
        (Table, _next, _cluster) = (null, FirstReplica, []);
        if (!store.TryGet([ClusterKind], out ReadOnlySpan<byte> value)) { return; }
        var reader = new ByteReader(value);
        byte format = reader.U8();
        _next = reader.VarUInt();
        _cluster = Placement.ReadAll(ref reader);
        Invariant.Holds(
            reader.AtEnd && format is Format or FormatWithDistributedStandby,
            $"the cluster's placements have {value.Length} bytes, format {format}");
        Table = PlacementTable.Empty.WithNext(new(_next));
        if (format == FormatWithDistributedStandby) { Table = Table.WithDistributedStandby(); }
        using ICursor cursor = store.OpenCursor([ShardKind], [ShardKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { Table = Table.With(Read(cursor.Key, cursor.Value)); }
        Table = Table.WithTraits(TraitsBook.ReadAll(store)).WithEncryption(EncryptionBook.Read(store));
    }

    /// <summary>As <see cref="IClusterMachine.ChangePlacements"/>.</summary>
    public void Change(PlacementChange change, KeyspaceList keyspaces, LogIndex at, IStoreWriter store)
    {
        switch (change)
        {
            case PlacementChange.Cluster cluster when Table is null:
                if (!cluster.ActivatesMap) { break; }
                if (cluster.SkipsIds) { _next += SkippedIds; }
                Begin(cluster.All, keyspaces, at, store);
                break;
            case PlacementChange.Cluster cluster:
                ImmutableArray<Placement> before = _cluster;
                Follow(cluster.All, cluster.UsesDrainedVoters, at, store);
                Assign(StandbyRoles.After(Table!, before, _cluster), keyspaces, at, store);
                ResizeVolumes(keyspaces.All.Concat(keyspaces.Restoring), store);
                if (Table!.DistributesStandby) { FillStandbys(Table.All, keyspaces, at, store); }
                break;
            case PlacementChange.Place place when Table?.Find(place.Shard) is { } shard && MayChange(shard, place):
                ImmutableArray<Placement> wanted = With(shard.Desired, place.Node, place.Role, store);
                if (wanted.Any(static placement => placement.Role == ReplicaRole.Voter)) { Want(shard, wanted, at, store); }
                WriteCluster(store);
                break;
            case PlacementChange.Move move when Table?.Find(move.Shard) is { } shard && MayMove(shard, move):
                bool fits = Table.SiteRulesAllow(keyspaces, move.Shard, move.To, move.MayLeaveRegion);
                if (move.To != NodeId.None && !fits) { break; }
                ImmutableArray<Placement> left = move.From == NodeId.None ? shard.Desired : With(shard.Desired, move.From, ReplicaRole.None, store);
                ImmutableArray<Placement> moved = move.To == NodeId.None ? left : With(left, move.To, ReplicaRole.Voter, store);
                if (moved.Any(static placement => placement.Role == ReplicaRole.Voter)) { Want(shard, moved, at, store); }
                WriteCluster(store);
                break;
            case PlacementChange.ReplicationFactor copies when Table?.Find(copies.Shard) is { } shard:
                Write(shard with { ReplicationFactor = copies.Count }, store);
                if (keyspaces.Find(copies.Shard) is { } keyspace) { ResizeVolumes([keyspace], store); }
                break;
            case PlacementChange.Mode mode when Table is not null && _cluster.Any(member => member.Node == mode.Node):
                Know(Table.TraitsOf(mode.Node) with { Mode = mode.NewMode, MaintenanceEnd = mode.MaintenanceEnd },
                    store);
                ResizeVolumes(keyspaces.All.Concat(keyspaces.Restoring), store);
                break;
            case PlacementChange.Describe told when Table is not null && _cluster.Any(member => member.Node == told.Node):
                Know(
                    Table.TraitsOf(told.Node) with { Zone = told.Zone, Weight = told.Weight, Labels = told.Labels },
                    store);
                break;
            case PlacementChange.Report report when Table?.Find(report.Shard) is { } shard && report.DesiredAt == shard.DesiredAt && report.At >= shard.MembersAt:
                // Whoever leads the group later knows what is wanted, too: it does not take back who is dropped here. Placements.md.
                ImmutableArray<Placement> listed = [.. shard.Desired.Where(placement => placement.Role != ReplicaRole.None || report.Members.Any(member => member.Replica == placement.Replica))];
                ImmutableArray<Placement> kept = listed.Length < shard.Desired.Length ? WithCalledBack(listed, report.Members, shard.ReplicationFactor) : listed;
                if (!Table.DistributesStandby) { kept = WithStandbys(shard with { Desired = kept }, keyspaces, store); }
                Write(shard with { Desired = kept, DesiredAt = kept == listed ? shard.DesiredAt : at, Members = report.Members, MembersAt = report.At }, store);
                break;
            case PlacementChange.Reinstate found when Table?.Find(found.Shard) is { } shard:
                if (found.DesiredAt == shard.DesiredAt) { Reinstate(shard, found, at, store); }
                break;
            case PlacementChange.SkipIds when Table is not null:
                _next += SkippedIds;
                WriteCluster(store);
                Assign(StandbyRoles.WithoutSwitch(Table), keyspaces, at, store); // A recovery calls a switch off.
                break;
            case PlacementChange.StandBy learner when Table is not null:
                Assign(StandbyRoles.Enroll(Table, _cluster, learner.Node), keyspaces, at, store);
                break;
            case PlacementChange.DistributeStandby when Table is not null:
                Table = Table.WithDistributedStandby();
                WriteCluster(store);
                break;
            case PlacementChange.StandbyMove { Step: var step } when Table?.Find(step.Shard) is { } shard:
                if (!StandbyPlaces.MayMove(Table, keyspaces, step)) { break; }
                ImmutableArray<Placement> rest = With(shard.Desired, step.From, ReplicaRole.None, store);
                Want(shard, step.To == NodeId.None ? rest : With(rest, step.To, ReplicaRole.Learner, store), at, store);
                WriteCluster(store);
                break;
            case PlacementChange.Switch planned when Table is not null:
                Assign(StandbyRoles.Switch(Table, _cluster, planned.To), keyspaces, at, store);
                break;
            default: break;
        }

        UpdateEncryption(change is PlacementChange.Encrypts one ? one.Node : NodeId.None, store);
    }

    /// <summary>Ties a keyspace's shards to a label, or unties them. The planner then moves their replicas.</summary>
    public void Tie(Keyspace keyspace, string label, IStoreWriter store)
    {
        foreach (ShardId id in keyspace.ShardsWhere(static role => role.Replicas != ReplicaCountRule.AllMembers))
        {
            ShardPlacements shard = Table!.Find(id)!;
            if (shard.Label != label) { Write(shard with { Label = label }, store); }
        }
    }

    /// <summary>Takes a shard's replication factor and label away. The planner then gives it to all members.</summary>
    public void PlaceEverywhere(ShardId id, IStoreWriter store)
    {
        if (Table?.Find(id) is { } shard) { Write(shard with { ReplicationFactor = 0, Label = "" }, store); }
    }

    // Replicated volumes follow their keyspace and the size of the cluster. The planner then adds or drops replicas.
    private void ResizeVolumes(IEnumerable<Keyspace> keyspaces, IStoreWriter store)
    {
        foreach (Keyspace keyspace in keyspaces)
        {
            foreach (ShardId elastic in keyspace.ShardsWhere(static role => role.Replicas == ReplicaCountRule.Elastic))
            {
                int copies = Table!.VolumeReplicas(keyspace, StayingMembers);
                ShardPlacements shard = Table.Find(elastic)!;
                if (shard.ReplicationFactor != copies) { Write(shard with { ReplicationFactor = copies }, store); }
            }
        }
    }

    // The new version voids reports that are on their way, and the next report counts however short the log has become.
    private void Reinstate(ShardPlacements shard, PlacementChange.Reinstate change, LogIndex at, IStoreWriter store)
    {
        ImmutableArray<Placement> wanted = shard.Desired;
        foreach (Placement replica in change.Replicas.Where(replica => Has(replica.Node)))
        {
            bool isDropped = change.DropsLeaving && replica.Role == ReplicaRole.None && shard.Desired.Contains(replica);
            wanted = isDropped ? wanted.Remove(replica)
                : replica.Replica.IsNone ? With(wanted, replica.Node, replica.Role, store)
                : [.. wanted.Select(known => Reinstated(known, replica))];
        }

        Write(shard with { Desired = wanted, DesiredAt = at, MembersAt = LogIndex.Zero }, store);
        WriteCluster(store);

        // A node has one replica of a shard at most, so a replica that stays calls off its successor.
        static Placement Reinstated(Placement known, Placement replica) =>
            known.Node != replica.Node ? known
            : known.Replica == replica.Replica ? replica
            : replica.Role == ReplicaRole.None ? known
            : known with { Role = ReplicaRole.None };
    }

    // Who was to get a copy has gone instead: whoever was to give up its own for that, and still votes, keeps it. No leader takes that vote while the one that has gone is listed and
    // nobody else is to get one (GroupChange), so what the group has told still holds.
    private ImmutableArray<Placement> WithCalledBack(ImmutableArray<Placement> wanted, ImmutableArray<Placement> members, int copies)
    {
        Placement[] voters = [.. wanted.Where(static placement => placement.Role == ReplicaRole.Voter)];
        if (!voters.All(members.Contains)) { return wanted; }
        Placement[] back =
        [
            .. wanted.Where(placement => placement.Role == ReplicaRole.None && members.Contains(placement with { Role = ReplicaRole.Voter }) && Has(placement.Node) && wanted.Count(other => other.Node == placement.Node) == 1)
                .Take(copies - voters.Length),
        ];
        return back.Aggregate(wanted, static (all, placement) => all.Replace(placement, placement with { Role = ReplicaRole.Voter }));
    }

    // A node that is to give up a replica does so first: the group would have to do without it until the next one is filled.
    private bool MayChange(ShardPlacements shard, PlacementChange.Place place) =>
        _cluster.Any(member => member.Node == place.Node) && !shard.Desired.Any(placement => placement.Node == place.Node && placement.Role == ReplicaRole.None);

    // Whoever is to get one has none, has given back the last one, and is to keep what it gets.
    private bool MayMove(ShardPlacements shard, PlacementChange.Move move) =>
        shard.DesiredAt == move.DesiredAt && (move.From == NodeId.None || shard.DesiredOn(move.From) is not null) &&
        (move.To == NodeId.None || (MayGet(move.To) && shard.Desired.All(placement => placement.Node != move.To)));

    private bool MayGet(NodeId node) =>
        _cluster.Any(member => member.Node == node && member.Role == ReplicaRole.Voter) && Table!.TraitsOf(node).Mode != MemberMode.Leaving;

    /// <summary>True of a member of the cluster, a learner too.</summary>
    public bool Has(NodeId node) => _cluster.Any(member => member.Node == node);

    /// <summary>Why a new shard cannot begin on just these members; None if it can.</summary>
    public KvRefusal Against(ImmutableArray<NodeId> places, int copies) =>
        Table is null ? KvRefusal.KeptElsewhere
        : places.Length == copies && places.Distinct().Count() == copies && places.All(MayGet) ? KvRefusal.None : KvRefusal.KeyspacePlaces;

    /// <summary>Ids for the first voters of a new shard, in the order of the nodes. Given out only if the shard is there afterwards: see <see cref="Follow(KeyspaceList, KeyspaceList, int, LogIndex, IStoreWriter)"/>.</summary>
    /// <param name="places">Where they are to be; empty: on all that are to stay.</param>
    /// <param name="store">The state.</param>
    public ImmutableArray<ReplicaLocation> VotersOn(ImmutableArray<NodeId> places, IStoreReader store)
    {
        NodeId[] full = [.. _cluster.Where(static member => member.Role == ReplicaRole.Voter && member.Node != NodeId.None).Select(static member => member.Node)];
        NodeId[] staying = [.. full.Where(node => places.IsEmpty ? MayGet(node) : places.Contains(node))];
        return VotersAt(staying.Length > 0 ? staying : full, store);
    }

    /// <summary>The same on exactly these members.</summary>
    public ImmutableArray<ReplicaLocation> VotersAt(IEnumerable<NodeId> members, IStoreReader store)
    {
        ulong next = _next;
        ImmutableArray<ReplicaLocation> voters = [.. members.Select(node => new ReplicaLocation(Fresh(store), node))];
        _next = next;
        return voters;
    }

    /// <summary>Ids for the first voters of a shard that begins with a part of another one, on the same nodes; none if that one's members are about to change. Given out as above.</summary>
    public ImmutableArray<ReplicaLocation> VotersBeside(ShardId shard, IStoreReader store)
    {
        if (Table?.Find(shard) is not { } known || !known.Desired.SequenceEqual(known.Members)) { return []; }
        ulong next = _next;
        ImmutableArray<ReplicaLocation> voters = [.. known.Desired.Where(static member => member.Role == ReplicaRole.Voter).Select(member => new ReplicaLocation(Fresh(store), member.Node))];
        _next = next;
        return voters;
    }

    /// <summary>Keyspaces were made or deleted.</summary>
    /// <param name="before">Those that there were.</param>
    /// <param name="after">Those that there are.</param>
    /// <param name="copies">How many members are to hold one that is new; 0: all.</param>
    /// <param name="at">The entry.</param>
    /// <param name="store">The state.</param>
    public void Follow(KeyspaceList before, KeyspaceList after, int copies, LogIndex at, IStoreWriter store)
    {
        if (Table is null) { return; }
        foreach (ShardId shard in after.ChangedSince(before) ?? [.. after.Shards, .. before.Shards])
        {
            bool isPlaced = Table.Find(shard) is not null;
            if (after.Find(shard) is not { } keyspace)
            {
                if (!isPlaced) { continue; }
                store.Delete(KeyOf(shard));
                Table = Table.Without(shard);
            }
            else if (!isPlaced)
            {
                int own = keyspace.RoleOf(shard).Replicas == ReplicaCountRule.AllMembers ? 0 : copies;
                ImmutableArray<ReplicaLocation> voters = keyspace.VotersOf(shard);
                ImmutableArray<Placement> wanted = [.. voters.Select(static voter => new Placement(voter.Replica, voter.Node, ReplicaRole.Voter))];
                foreach (ReplicaLocation voter in voters) { _next = Math.Max(_next, voter.Replica.Value + 1); }
                foreach (Placement member in _cluster.Where(member => own == 0 && !IsLeaving(member.Node) && voters.All(voter => voter.Node != member.Node)))
                {
                    wanted = With(wanted, member.Node, member.Role, store);
                }

                string label = own == 0 ? "" : Table.LabelOf(keyspace);
                Write(new(shard, wanted, at, [], LogIndex.Zero) { ReplicationFactor = own, Label = label }, store);
                bool needsIndex = Table.DistributesStandby && keyspace.RoleOf(shard).StoresFiles;
                if (needsIndex && Table.Find(keyspace.Shard) is { } index) { FillStandbys([index], after, at, store); }
                FillStandbys([Table.Find(shard)!], after, at, store);
            }
        }

        UpdateEncryption(NodeId.None, store);
    }

    private void UpdateEncryption(NodeId reporter, IStoreWriter store) =>
        Table = Table?.WithEncryption(EncryptionBook.Update(Table, _cluster, reporter, store));

    // Replicas that are there have the number of their node.
    private void Begin(ImmutableArray<Placement> cluster, KeyspaceList keyspaces, LogIndex at, IStoreWriter store)
    {
        (Table, _cluster) = (PlacementTable.Empty, cluster);
        WriteCluster(store);
        foreach (ShardId shard in keyspaces.Shards.Prepend(ShardId.First)) { Write(new(shard, cluster, at, [], LogIndex.Zero), store); }
        ResizeVolumes(keyspaces.All, store);
    }

    private void Follow(ImmutableArray<Placement> cluster, bool usesDrainedVoters, LogIndex at, IStoreWriter store)
    {
        Placement[] gone = [.. _cluster.Where(member => cluster.All(other => other.Node != member.Node)).Select(static member => member with { Role = ReplicaRole.None })];
        Placement[] changed = [.. cluster.Except(_cluster), .. gone];
        if (changed.Length == 0) { return; }
        SortedSet<NodeId> known = [.. _cluster.Select(static member => member.Node)];
        _cluster = cluster;
        foreach (ShardPlacements shard in Table!.All)
        {
            ImmutableArray<Placement> wanted = shard.Desired;

            // Where one is lost, those that had given up theirs get another: there may be nobody else left. Unless it is the planner who looks for a place.
            bool isLost = gone.Any(member => shard.DesiredOn(member.Node) is not null);
            IEnumerable<Placement> changes = shard.ReplicationFactor > 0 ? changed.Where(member => shard.DesiredOn(member.Node) is not null)
                : isLost ? gone.Concat(cluster.Where(member => !IsLeaving(member.Node)))
                : changed.Where(member => !known.Contains(member.Node) || shard.DesiredOn(member.Node) is not null);
            foreach (Placement member in changes)
            {
                wanted = With(wanted, member.Node, member.Role, store);
            }

            // Without a desired voter, the group could never change again, not even to remove the lost replicas.
            if (usesDrainedVoters && isLost && shard.ReplicationFactor == 0
                && wanted.Max(static placement => placement.Role) == ReplicaRole.Learner)
            {
                wanted = cluster.Where(static member => member.Role == ReplicaRole.Voter)
                    .Aggregate(wanted, (all, member) => With(all, member.Node, ReplicaRole.Voter, store));
            }

            Want(shard, wanted, at, store);
        }

        foreach (Placement member in gone.Where(member => Table.Traits.ContainsKey(member.Node)))
        {
            TraitsBook.Delete(member.Node, store);
            Table = Table.WithTraits(Table.Traits.Remove(member.Node));
        }

        WriteCluster(store);
    }

    private void Assign(MemberTraits[] members, KeyspaceList keyspaces, LogIndex at, IStoreWriter store)
    {
        foreach (MemberTraits member in members) { Know(member, store); }
        foreach (MemberTraits member in StandbyRoles.Renumber(Table!)) { Know(member, store); }
        if (members.Length > 0) { FillStandbys(Table!.All, keyspaces, at, store); }
    }

    private void FillStandbys(
        IEnumerable<ShardPlacements> shards, KeyspaceList keyspaces, LogIndex at, IStoreWriter store)
    {
        foreach (ShardPlacements one in shards) { Want(one, WithStandbys(one, keyspaces, store), at, store); }
        WriteCluster(store);
    }

    // A replica that votes on a standby member after a recovery keeps its vote.
    private ImmutableArray<Placement> WithStandbys(ShardPlacements shard, KeyspaceList keyspaces, IStoreReader store) =>
        StandbyPlaces.Missing(Table!, keyspaces, shard)
            .Aggregate(shard.Desired, (all, member) => With(all, member, ReplicaRole.Learner, store));

    private bool IsLeaving(NodeId node) => Table!.TraitsOf(node).Mode == MemberMode.Leaving;

    private void Know(MemberTraits traits, IStoreWriter store)
    {
        TraitsBook.Write(traits, store);
        Table = Table!.WithTraits(Table.Traits.SetItem(traits.Node, traits));
    }

    // A replica that is to leave is not called back here, since its group may have let it go: another one comes in its place.
    private ImmutableArray<Placement> With(ImmutableArray<Placement> wanted, NodeId node, ReplicaRole part, IStoreReader store)
    {
        foreach (Placement known in wanted)
        {
            if (known.Node == node && known.Role != ReplicaRole.None) { return wanted.Replace(known, known with { Role = part }); }
        }

        return part == ReplicaRole.None ? wanted : [.. wanted.Add(new(Fresh(store), node, part)).OrderBy(static placement => placement.Replica)];
    }

    // Replicas made by older builds have the number of their node, which a removed one may have had, too.
    private ReplicaId Fresh(IStoreReader store)
    {
        while (MemberStore.Find(store, _next) is not null || MemberStore.IsRemoved(store, _next)) { _next++; }
        return new(_next++);
    }

    private void Want(ShardPlacements shard, ImmutableArray<Placement> wanted, LogIndex at, IStoreWriter store)
    {
        if (!wanted.SequenceEqual(shard.Desired)) { Write(shard with { Desired = wanted, DesiredAt = at }, store); }
    }

    private void WriteCluster(IStoreWriter store)
    {
        var value = new ByteWriter(64);
        value.U8(Table!.DistributesStandby ? FormatWithDistributedStandby : Format);
        value.VarUInt(_next);
        Placement.WriteAll(value, _cluster);
        store.Put([ClusterKind], value.Written);
        Table = Table!.WithNext(new(_next));
    }

    private void Write(ShardPlacements shard, IStoreWriter store)
    {
        var value = new ByteWriter(128);
        byte format =
            shard.Label.Length > 0 ? FormatWithLabel : shard.ReplicationFactor == 0 ? Format : FormatWithCopies;
        value.U8(format);
        value.VarUInt(shard.DesiredAt.Value);
        Placement.WriteAll(value, shard.Desired);
        value.VarUInt(shard.MembersAt.Value);
        Placement.WriteAll(value, shard.Members);
        if (format >= FormatWithCopies) { value.VarUInt((ulong)shard.ReplicationFactor); }
        if (format == FormatWithLabel) { value.Text(shard.Label); }
        store.Put(KeyOf(shard.Shard), value.Written);
        Table = Table!.With(shard);
    }

    private static ShardPlacements Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        byte format = reader.U8();
        var wantedAt = new LogIndex(reader.VarUInt());
        ImmutableArray<Placement> wanted = Placement.ReadAll(ref reader);
        var membersAt = new LogIndex(reader.VarUInt());
        ImmutableArray<Placement> members = Placement.ReadAll(ref reader);
        int copies = format >= FormatWithCopies ? reader.ReadCount(int.MaxValue) : 0;
        string label = format == FormatWithLabel ? reader.Text() : "";
        Invariant.Holds(
            reader.AtEnd && format is >= Format and <= FormatWithLabel,
            $"the placements of a shard have {value.Length} bytes, format {format}");
        return new(new(BinaryPrimitives.ReadUInt64BigEndian(key[1..])), wanted, wantedAt, members, membersAt)
        {
            ReplicationFactor = copies,
            Label = label,
        };
    }

    private static byte[] KeyOf(ShardId shard)
    {
        byte[] key = new byte[9];
        key[0] = ShardKind;
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(1), shard.Value);
        return key;
    }
}
