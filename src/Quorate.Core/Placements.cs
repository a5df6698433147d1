using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>What a replica does in its group, or is to do.</summary>
public enum ReplicaPart : byte
{
    /// <summary>Nothing: it is to leave.</summary>
    None = 0,

    /// <summary>It gets the log and has no vote.</summary>
    Learner = 1,

    /// <summary>It votes.</summary>
    Voter = 2,
}

/// <summary>One replica of one shard on one node.</summary>
/// <param name="Replica">Its id, given to one placement of the shard only: a replica that comes back has another one.</param>
/// <param name="Node">Where it lives.</param>
/// <param name="Part">What it does, or is to do.</param>
public readonly record struct Placement(ReplicaId Replica, NodeId Node, ReplicaPart Part)
{
    private const int Bytes = 17;

    /// <summary>n varuint, n x (replica u64 | node u64 | part u8).</summary>
    public static void WriteAll(ByteWriter writer, ImmutableArray<Placement> placements)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.VarUInt((ulong)placements.Length);
        foreach ((ReplicaId replica, NodeId node, ReplicaPart part) in placements)
        {
            writer.U64(replica.Value);
            writer.U64(node.Value);
            writer.U8((byte)part);
        }
    }

    /// <summary>Reads what <see cref="WriteAll"/> wrote.</summary>
    public static ImmutableArray<Placement> ReadAll(ref ByteReader reader)
    {
        ImmutableArray<Placement>.Builder placements = ImmutableArray.CreateBuilder<Placement>(reader.Count(reader.Remaining / Bytes));
        while (placements.Count < placements.Capacity) { placements.Add(new(new(reader.U64()), new(reader.U64()), (ReplicaPart)reader.U8())); }
        return placements.MoveToImmutable();
    }
}

/// <summary>What an operator has said of a member.</summary>
public enum MemberMode : byte
{
    /// <summary>Nothing: it holds its part.</summary>
    Full = 0,

    /// <summary>It may be switched off for a while: it leads nothing, gets nothing new, and is not replaced.</summary>
    Maintenance = 1,

    /// <summary>It gives away all it holds, and gets nothing new.</summary>
    Leaving = 2,
}

/// <summary>A member's part in a standby region. The numbers are stored.</summary>
public enum StandbyRole : byte
{
    /// <summary>It is a full member or an ordinary learner.</summary>
    None = 0,

    /// <summary>It is a learner whose replicas have no vote.</summary>
    Standby = 1,

    /// <summary>It is a standby member that a planned switch is about to promote.</summary>
    Promoting = 2,

    /// <summary>It is a full member that a planned switch is about to turn into a standby member.</summary>
    Demoting = 3,
}

/// <summary>What the cluster's map knows of a member beside its part in the cluster's own group.</summary>
/// <param name="Node">The member.</param>
/// <param name="Zone">Where it stands, as <c>region/rack</c>, with as many levels as there are: members whose zones begin alike may fail together. Empty: not said.</param>
/// <param name="Weight">How much it is to hold beside the others; more than 0.</param>
public sealed record MemberTraits(NodeId Node, string Zone, long Weight)
{
    /// <summary>Most bytes of a zone's name.</summary>
    public const int MostZoneBytes = 128;

    /// <summary>The labels with which it was last started.</summary>
    public MemberLabels Labels { get; init; }

    /// <summary>Its part in a standby region.</summary>
    public StandbyRole Standby { get; init; }

    /// <summary>Its number among the standby members, from 1 and without gaps; 0 for any other member.</summary>
    public int StandbyNumber { get; init; }

    /// <summary>True if it is a standby member now.</summary>
    public bool IsStandby => Standby is StandbyRole.Standby or StandbyRole.Promoting;

    /// <summary>What an operator has said of it.</summary>
    public MemberMode Mode { get; init; }

    /// <summary>When its maintenance ends, by the clock of the cluster's own group, in milliseconds.</summary>
    public long Until { get; init; }

    /// <summary>True if the first level of its zone is this region. Every member is in the empty region.</summary>
    public bool IsIn(string region) => string.IsNullOrEmpty(region) || Zone.Split('/')[0] == region;

    /// <summary>What it is to do as of a time of that clock.</summary>
    public MemberMode ModeAt(long clock) => Mode == MemberMode.Maintenance && clock >= Until ? MemberMode.Full : Mode;
}

/// <summary>What the cluster's map says of a shard.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Wanted">Where its replicas are to be, one a node at most, in order of id; and those that are to leave, until their group has let them go.</param>
/// <param name="WantedAt">The map's entry that last changed what is wanted.</param>
/// <param name="Members">Who belongs to its group, in order of id, as its leader has last reported; empty if none has.</param>
/// <param name="MembersAt">The entry of the shard's log as of which they do.</param>
public sealed record ShardPlacements(ShardId Shard, ImmutableArray<Placement> Wanted, LogIndex WantedAt, ImmutableArray<Placement> Members, LogIndex MembersAt)
{
    /// <summary>How many members are to hold it. Default: 0, all.</summary>
    public int Copies { get; init; }

    /// <summary>The label that its members should have; empty if it is not tied to one. It requires a factor.</summary>
    public string Label { get; init; } = "";

    /// <summary>The replica that the node is to have; null if none.</summary>
    public Placement? On(NodeId node) =>
        Wanted.Where(placement => placement.Node == node && placement.Part != ReplicaPart.None).Select(static placement => (Placement?)placement).FirstOrDefault();

    /// <summary>What is wanted of a replica; null of one that is not listed, or not any more.</summary>
    public ReplicaPart? PartOf(ReplicaId replica) => Wanted.Where(placement => placement.Replica == replica).Select(static placement => (ReplicaPart?)placement.Part).FirstOrDefault();

    /// <summary>
    /// The voters with which the group began, until its first report; else empty. Replicas that were placed since then
    /// may be empty, so they do not count toward its quorum.
    /// </summary>
    public ImmutableArray<Placement> UnreportedVoters(KeyspaceList keyspaces)
    {
        ArgumentNullException.ThrowIfNull(keyspaces);
        ImmutableArray<ReplicaPlace> initial = Members.IsEmpty ? keyspaces.Find(Shard)?.VotersOf(Shard) ?? [] : [];

        // A group that is older than the map may have replaced its initial voters.
        return initial.All(voter => PartOf(voter.Replica) is not null)
            ? [.. initial.Select(static voter => new Placement(voter.Replica, voter.Node, ReplicaPart.Voter))]
            : [];
    }
}

/// <summary>Where the replicas of all shards are to be. Immutable: any thread.</summary>
public sealed class PlacementTable
{
    /// <summary>Of no shard.</summary>
    public static readonly PlacementTable Empty = new(ImmutableSortedDictionary<ShardId, ShardPlacements>.Empty, ShardChanges.Begin());

    private readonly ImmutableSortedDictionary<ShardId, ShardPlacements> _byShard;
    private readonly ShardChanges _changes;

    private PlacementTable(ImmutableSortedDictionary<ShardId, ShardPlacements> byShard, ShardChanges changes) => (_byShard, _changes) = (byShard, changes);

    /// <summary>Ordered by shard.</summary>
    public IEnumerable<ShardPlacements> All => _byShard.Values;

    /// <summary>What is known of members that have told, or of which an operator has said something.</summary>
    public ImmutableSortedDictionary<NodeId, MemberTraits> Traits { get; init; } = ImmutableSortedDictionary<NodeId, MemberTraits>.Empty;

    /// <summary>The next id to be given to a replica. Who has a later one, or this one, is not known yet: that it is not listed says nothing.</summary>
    public ReplicaId Next { get; init; }

    /// <summary>What is known of a shard, or null.</summary>
    public ShardPlacements? Find(ShardId shard) => _byShard.GetValueOrDefault(shard);

    /// <summary>The standby members, in order of id.</summary>
    public IEnumerable<NodeId> StandbyMembers =>
        Traits.Values.Where(static member => member.IsStandby).Select(static member => member.Node);

    /// <summary>
    /// The table without the non-voting replicas of standby members. They do not count toward a replication factor, so
    /// the planner and its reports use this table.
    /// </summary>
    public PlacementTable Serving => !StandbyMembers.Any() ? this
        : new(_byShard.SetItems(All.Select(shard => KeyValuePair.Create(shard.Shard, ServingOf(shard)))), _changes)
        {
            Next = Next,
            Traits = Traits,
            IsChosen = IsChosen,
            Encryption = Encryption,
            SpreadsStandby = SpreadsStandby,
        };

    /// <summary>True for a standby member.</summary>
    public bool IsStandby(NodeId node) => Traits.GetValueOrDefault(node)?.IsStandby == true;

    /// <summary>One shard of <see cref="Serving"/>, or null.</summary>
    public ShardPlacements? FindServing(ShardId shard) => Find(shard) is { } found ? ServingOf(found) : null;

    /// <summary>The table with a shard, or with something else of one that it has.</summary>
    public PlacementTable With(ShardPlacements shard)
    {
        ArgumentNullException.ThrowIfNull(shard);
        return new(_byShard.SetItem(shard.Shard, shard), _changes.With(shard.Shard))
        {
            Next = Next,
            Traits = Traits,
            IsChosen = IsChosen || shard.Copies > 0,
            Encryption = Encryption,
            SpreadsStandby = SpreadsStandby,
        };
    }

    /// <summary>The table without a shard.</summary>
    public PlacementTable Without(ShardId shard) => new(_byShard.Remove(shard), _changes.With(shard))
    {
        Next = Next,
        Traits = Traits,
        IsChosen = IsChosen,
        Encryption = Encryption,
        SpreadsStandby = SpreadsStandby,
    };

    /// <summary>The table that gives another id next.</summary>
    public PlacementTable WithNext(ReplicaId next) => next == Next ? this : new(_byShard, _changes)
    {
        Next = next,
        Traits = Traits,
        IsChosen = IsChosen,
        Encryption = Encryption,
        SpreadsStandby = SpreadsStandby,
    };

    /// <summary>The table that knows something else of members.</summary>
    public PlacementTable WithTraits(ImmutableSortedDictionary<NodeId, MemberTraits> traits) => new(_byShard, _changes)
    {
        Next = Next,
        Traits = traits,
        IsChosen = IsChosen,
        Encryption = Encryption,
        SpreadsStandby = SpreadsStandby,
    };

    /// <summary>Which members encrypt at rest, and whether all must.</summary>
    public ClusterEncryption Encryption { get; private init; } = ClusterEncryption.None;

    /// <summary>The table with another state of encryption.</summary>
    public PlacementTable WithEncryption(ClusterEncryption encryption) => ReferenceEquals(encryption, Encryption)
        ? this
        : With(encryption, SpreadsStandby);

    /// <summary>False while each standby member holds every shard. See <see cref="StandbyLayout"/>.</summary>
    public bool SpreadsStandby { get; private init; }

    /// <summary>The table with <see cref="SpreadsStandby"/> set.</summary>
    public PlacementTable WithSpreadStandby() => With(Encryption, spreadsStandby: true);

    /// <summary>True if some shard has, or once had, a number of copies: then somebody has to choose who holds it.</summary>
    public bool IsChosen { get; private init; }

    /// <summary>What is known of a member; what it would be if nobody had told anything.</summary>
    public MemberTraits TraitsOf(NodeId node) => Traits.GetValueOrDefault(node) ?? new(node, "", Weight: 1);

    /// <summary>The label that a keyspace is tied to; empty if there is none.</summary>
    public string LabelOf(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return keyspace.PlacedShards.Select(Find).FirstOrDefault(static shard => shard is not null)?.Label ?? "";
    }

    /// <summary>The replication factor of a keyspace's replicated volumes.</summary>
    /// <param name="keyspace">The keyspace. If it has no factor, they have 3 replicas, or one on each member.</param>
    /// <param name="members">The number of full members that are not being drained.</param>
    public int VolumeReplicas(Keyspace keyspace, int members)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return Find(keyspace.PlacedShards.First()) is { Copies: > 0 and var own } ? own : Math.Clamp(members, 1, 3);
    }

    /// <summary>The members that hold or are to hold a keyspace's sites, except for one site.</summary>
    public IEnumerable<NodeId> OtherSites(Keyspace keyspace, ShardId except)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return keyspace.RedundantShards.Where(shard => shard != except)
            .SelectMany(shard => FindServing(shard)?.Wanted ?? []).Select(static placement => placement.Node);
    }

    /// <summary>True if a site of the region may be on the member. Any will do if it has no full members.</summary>
    public bool RegionAdmits(string region, NodeId member) =>
        TraitsOf(member).IsIn(region) || !Traits.Values.Any(other => !other.IsStandby && other.IsIn(region));

    /// <summary>False if the shard is a site, and the member is not in its region or is another site's.</summary>
    /// <param name="keyspaces">Shows which shards are sites.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="member">The member.</param>
    /// <param name="mayLeaveRegion">See <see cref="PlacementChange.Move.MayLeaveRegion"/>.</param>
    public bool SiteFits(KeyspaceList keyspaces, ShardId shard, NodeId member, bool mayLeaveRegion = true)
    {
        ArgumentNullException.ThrowIfNull(keyspaces);
        ShardRole role = keyspaces.RoleOf(shard);
        if (!role.IsRedundant || Find(shard) is not { Copies: > 0 }) { return true; }

        // A site of another region must not keep this one from a member, or two misplaced sites could never swap.
        return role.Region is { Length: > 0 } region
            ? mayLeaveRegion ? RegionAdmits(region, member) : TraitsOf(member).IsIn(region)
            : !OtherSites(keyspaces.Find(shard)!, shard).Contains(member);
    }

    /// <summary>As <see cref="KeyspaceList.ChangedSince"/>.</summary>
    public IReadOnlyCollection<ShardId>? ChangedSince(PlacementTable earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return _changes.Since(earlier._changes);
    }

    private PlacementTable With(ClusterEncryption encryption, bool spreadsStandby) => new(_byShard, _changes)
    {
        Next = Next,
        Traits = Traits,
        IsChosen = IsChosen,
        Encryption = encryption,
        SpreadsStandby = spreadsStandby,
    };

    private ShardPlacements ServingOf(ShardPlacements shard)
    {
        return shard.Wanted.Any(StandsBy) || shard.Members.Any(StandsBy)
            ? shard with { Wanted = shard.Wanted.RemoveAll(StandsBy), Members = shard.Members.RemoveAll(StandsBy) }
            : shard;

        bool StandsBy(Placement replica) => replica.Part == ReplicaPart.Learner && IsStandby(replica.Node);
    }
}

/// <summary>A change of where replicas are to be, or of what is known of where they are.</summary>
public abstract record PlacementChange
{
    private PlacementChange()
    {
    }

    /// <summary>Who belongs to the cluster now: each member has a replica of every shard, and who has left the cluster has none.</summary>
    /// <param name="All">The members of the cluster's own group.</param>
    /// <param name="Begins">From here on the map says where replicas are. Until then it says nothing, whoever comes and goes.</param>
    public sealed record Cluster(ImmutableArray<Placement> All, bool Begins) : PlacementChange;

    /// <summary>A node is to have a replica of the shard, or to give it up.</summary>
    public sealed record Place(ShardId Shard, NodeId Node, ReplicaPart Part) : PlacementChange;

    /// <summary>A member tells where it stands, and how much it is to hold.</summary>
    public sealed record Describe(NodeId Node, string Zone, long Weight) : PlacementChange
    {
        /// <summary>Its labels, which replace those that it had.</summary>
        public MemberLabels Labels { get; init; }
    }

    /// <summary>
    /// One replica of a shard comes, one goes, or both. Does nothing if something else is wanted of the shard by now than when it was judged: so it does no harm if two plan at once.
    /// </summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="WantedAt">What was known to be wanted.</param>
    /// <param name="To">Who is to get one, or none.</param>
    /// <param name="From">Who is to give up its own, or none.</param>
    public sealed record Move(ShardId Shard, LogIndex WantedAt, NodeId To, NodeId From) : PlacementChange
    {
        /// <summary>
        /// True if a site whose region has no members may move to any member. The level of the entry decides that.
        /// </summary>
        public bool MayLeaveRegion { get; init; }
    }

    /// <summary>The cluster's leader begins an automatic split, unless the keyspace has turned them off.</summary>
    /// <param name="Shard">The shard to split.</param>
    /// <param name="Slot">The first slot of the new shard.</param>
    public sealed record BeginSplit(ShardId Shard, int Slot) : PlacementChange;

    /// <summary>A step towards <see cref="Keyspace.WantedShards"/>. A late or repeated one does no harm.</summary>
    /// <param name="Keyspace">The keyspace's first shard.</param>
    /// <param name="Step">The step.</param>
    /// <param name="Percent">That shard's <see cref="ISplitMachine.ConvertedPercent"/>.</param>
    /// <param name="GivenUp">How many members recoveries have given up.</param>
    public sealed record Growth(ShardId Keyspace, GrowthStep Step, int Percent, int GivenUp) : PlacementChange;

    /// <summary>A group tells how far its split has come.</summary>
    /// <param name="Child">The shard that it makes.</param>
    /// <param name="Stage">How far.</param>
    public sealed record Split(ShardId Child, SplitStage Stage) : PlacementChange;

    /// <summary>An operator says how many members are to hold the shard. What comes or goes is decided later, by other changes.</summary>
    public sealed record Copies(ShardId Shard, int Count) : PlacementChange;

    /// <summary>An operator says something of a member.</summary>
    /// <param name="Node">The member.</param>
    /// <param name="Is">What it is to do.</param>
    /// <param name="Until">When a maintenance ends, by the clock of the cluster's own group.</param>
    public sealed record Mode(NodeId Node, MemberMode Is, long Until) : PlacementChange;

    /// <summary>
    /// Recovery makes the map agree with the surviving replicas of a shard, whose log may have become shorter.
    /// </summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="WantedAt">The version that the recovery knew. If that has changed, nothing happens.</param>
    /// <param name="Replicas">Listed replicas with their new parts. One without an id is a new replica.</param>
    public sealed record Reinstate(ShardId Shard, LogIndex WantedAt, ImmutableArray<Placement> Replicas)
        : PlacementChange;

    /// <summary>Adds a volume to a keyspace, unless another one was added first or a member cannot hold it.</summary>
    /// <param name="Keyspace">The keyspace's first shard.</param>
    /// <param name="Expected">The number of volumes that the keyspace must have before.</param>
    /// <param name="IsCoded">True if the volume is to use the keyspace's erasure code.</param>
    /// <param name="Places">The members of its initial voters.</param>
    public sealed record AddVolume(ShardId Keyspace, int Expected, bool IsCoded, ImmutableArray<NodeId> Places)
        : PlacementChange;

    /// <summary>A member reports the state of a site.</summary>
    /// <param name="Shard">The site.</param>
    /// <param name="IsFilled">True if it has caught up. False if it is unusable, and must be replaced.</param>
    public sealed record Site(ShardId Shard, bool IsFilled) : PlacementChange
    {
        /// <summary>The members of its replacement. Default: none, which means its own.</summary>
        public ImmutableArray<NodeId> Members { get; init; } = [];
    }

    /// <summary>A learner becomes a standby member. This has no effect on a full member.</summary>
    /// <param name="Node">The learner.</param>
    public sealed record StandBy(NodeId Node) : PlacementChange;

    /// <summary>Sets <see cref="PlacementTable.SpreadsStandby"/> for good.</summary>
    public sealed record SpreadStandby : PlacementChange;

    /// <summary>A move among the standby members. It never takes a shard below its factor there.</summary>
    /// <param name="Step">The move.</param>
    public sealed record StandbyMove(Move Step) : PlacementChange;

    /// <summary>Begins a planned switch, in which the standby members and the full members exchange roles.</summary>
    /// <param name="To">One of the standby members. Once it is a full member, a repetition has no effect.</param>
    public sealed record Switch(NodeId To) : PlacementChange;

    /// <summary>A member reports that it encrypts its data directory, which it does for as long as it exists.</summary>
    public sealed record Encrypts(NodeId Node) : PlacementChange;

    /// <summary>The map may have lost its newest entries, so it skips the replica ids that they assigned.</summary>
    public sealed record SkipIds : PlacementChange;

    /// <summary>The shard's leader says who belongs to its group. Who was to leave and is no member any more is not listed any longer.</summary>
    /// <param name="Shard">The shard.</param>
    /// <param name="WantedAt">What the leader knew to be wanted; if that has changed, the report says nothing.</param>
    /// <param name="Members">All members, in order of id.</param>
    /// <param name="At">The entry of the shard's log as of which they are.</param>
    public sealed record Report(ShardId Shard, LogIndex WantedAt, ImmutableArray<Placement> Members, LogIndex At) : PlacementChange;
}
