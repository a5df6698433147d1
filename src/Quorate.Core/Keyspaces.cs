using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A replica of a shard, and the node that hosts the replica.</summary>
/// <param name="Replica">The replica's id in its Raft group.</param>
/// <param name="Node">The node that hosts the replica.</param>
public readonly record struct ReplicaLocation(ReplicaId Replica, NodeId Node);

/// <summary>Identifies the restore that is loading, or has loaded, the data of a keyspace.</summary>
/// <param name="Id">The id of one restore attempt, chosen by the client. Never 0.</param>
/// <param name="Source">
/// The client's identifier for the backup. A repeated restore uses it to skip keyspaces that are already restored.
/// </param>
public sealed record KeyspaceRestore(ulong Id, ulong Source)
{
    /// <summary>
    /// True if the restore has replaced an unused keyspace. If the restore is canceled, a keyspace of that name then
    /// continues to exist.
    /// </summary>
    public bool HasReplaced { get; init; }

    /// <summary>True once all shards are restored and clients can use the keyspace.</summary>
    public bool IsDone { get; init; }
}

/// <summary>
/// A named, independent store. A keyspace has either one shard, which is a Raft group with its own log, revisions and
/// leases, or several shards that partition its keys by hash slot. A keyspace may also have volumes, which are shards
/// that store large values as files, or sites, which are shards that each store all of its data.
/// </summary>
/// <param name="Name">The name, which is unique among existing keyspaces and may be reused after a deletion.</param>
/// <param name="Shard">The keyspace's first or only shard. The id is never reused, even after a deletion.</param>
/// <param name="Machine">The id of the keyspace's state machine type in the catalog of state machines.</param>
/// <param name="Voters">
/// The initial voters of the first shard, and of the other shards with which the keyspace was created. See
/// <see cref="VotersOf"/> for all other shards.
/// </param>
/// <param name="QuotaBytes">The keyspace's maximum size on each node, or 0 if it has no quota of its own.</param>
public sealed record Keyspace(string Name, ShardId Shard, int Machine, ImmutableArray<ReplicaLocation> Voters, long QuotaBytes)
{
    /// <summary>
    /// The shards of a sharded keyspace and their ranges of hash slots, in slot order. Default: empty, which means that
    /// one shard stores all keys.
    /// </summary>
    public ImmutableArray<KeyspaceGroup> Groups { get; init; } = [];

    /// <summary>The shards that store the keyspace's large values as files, oldest first. Default: none.</summary>
    public ImmutableArray<KeyspaceVolume> Volumes { get; init; } = [];

    /// <summary>The erasure code of the keyspace's volumes. Default: none, so all volumes are replicated.</summary>
    public ErasureScheme Erasure { get; init; }

    /// <summary>
    /// The sites of an "available keyspace", which is a keyspace that favors availability over consistency, like
    /// Dynamo. Each site is a shard that stores all data and accepts writes independently. <see cref="Shard"/> then
    /// stores only the data that must stay consistent, such as users. A site that replaces another site gets the same
    /// list index as the replaced site. Default: none.
    /// </summary>
    public ImmutableArray<KeyspaceSite> Sites { get; init; } = [];

    /// <summary>
    /// The version of the site configuration. It starts at 1, and increases whenever a site is added or removed, or
    /// <see cref="Quorums"/> changes.
    /// </summary>
    public ulong SitesVersion { get; init; }

    /// <summary>
    /// The default number of sites that a write (W) and a read (R) must reach, if the keyspace has sites.
    /// </summary>
    public SiteQuorums Quorums { get; init; }

    /// <summary>True if the keyspace has <see cref="Sites"/>.</summary>
    public bool HasSites => !Sites.IsEmpty;

    /// <summary>True if the keyspace has one site in each of several regions.</summary>
    public bool HasRegions => Sites is [{ Region.Length: > 0 }, ..];

    /// <summary>The restore that created the keyspace, or null if the keyspace was created empty.</summary>
    public KeyspaceRestore? Restore { get; init; }

    /// <summary>
    /// True while a restore loads the keyspace's data. The shards already exist and the name is reserved, but clients
    /// cannot see the keyspace.
    /// </summary>
    public bool IsRestoring => Restore is { IsDone: false };

    /// <summary>True if the keyspace is sharded.</summary>
    public bool IsSharded => !Groups.IsEmpty;

    /// <summary>The splits of the keyspace's shards, oldest first. Only the last split can be in progress.</summary>
    public ImmutableArray<GroupSplit> Splits { get; init; } = [];

    /// <summary>The thresholds for automatic splits of a sharded keyspace. Default: no automatic splits.</summary>
    public SplitPolicy AutoSplit { get; init; }

    /// <summary>
    /// The shard count that an operator has requested, while the keyspace is being split to reach that count. Otherwise
    /// 0.
    /// </summary>
    public int TargetShardCount { get; init; }

    /// <summary>
    /// The last reported <see cref="ISplitMachine.ConvertedPercent"/>, while <see cref="TargetShardCount"/> is set.
    /// </summary>
    public int ConvertedPercent { get; init; }

    /// <summary>
    /// The number of members that forced recoveries had declared lost before the keyspace was converted to a sharded
    /// keyspace, or 0 if it was not converted. If the cluster's current count of lost members is higher, a recovery
    /// took place after the conversion.
    /// </summary>
    public int LostMembersBeforeSharding { get; init; }

    /// <summary>True if the keyspace began with one shard, and has been split since.</summary>
    public bool IsConverted =>
        IsSharded && Groups.Length == Splits.Count(static split => split.Stage != SplitStage.Begun) + 1;

    /// <summary>The split in progress, or null.</summary>
    public GroupSplit? ActiveSplit => Splits is [.., { Stage: not SplitStage.Done } last] ? last : null;

    /// <summary>The keyspace's shards that own slots, in slot order.</summary>
    public IEnumerable<ShardId> Shards => IsSharded ? Groups.Select(static group => group.Shard) : [Shard];

    /// <summary><see cref="Shards"/>, plus the child of a pending split, the sites and the volumes.</summary>
    public IEnumerable<ShardId> AllShards =>
        Volumes.IsEmpty ? NonVolumeShards : NonVolumeShards.Concat(Volumes.Select(static volume => volume.Shard));

    /// <summary>True if <see cref="Shard"/> is the keyspace's only shard.</summary>
    public bool HasOneShard => DataRole.IsOnlyDataShard && Volumes.IsEmpty;

    /// <summary>The shards to which the keyspace's replication factor applies.</summary>
    public IEnumerable<ShardId> PlacedShards => ShardsWhere(static role => role.Replicas == ReplicaCountRule.Keyspace);

    /// <summary>
    /// The shards that each store a redundant copy of all the keyspace's data, which are its sites. Empty if it has no
    /// sites.
    /// </summary>
    public IEnumerable<ShardId> RedundantShards => ShardsWhere(static role => role.IsRedundant);

    /// <summary>The role of the shards that store the clients' data.</summary>
    public ShardRole DataRole => HasSites ? ShardRole.Site : IsSharded ? ShardRole.Slots : ShardRole.Whole;

    private ShardRole FirstShardRole => HasSites ? ShardRole.Metadata
        : IsSharded ? ShardRole.Slots with { Replicas = ReplicaCountRule.AllMembers } : ShardRole.Whole;

    private IEnumerable<ShardId> NonVolumeShards =>
        HasSites ? Shards.Concat(Sites.Select(static site => site.Shard))
        : Splits is [.., { Stage: SplitStage.Begun } pending] ? Shards.Append(pending.Child.Shard) : Shards;

    /// <summary>Returns the role of one of the keyspace's shards.</summary>
    public ShardRole RoleOf(ShardId shard) =>
        shard == Shard ? FirstShardRole
        : VolumeOf(shard)?.Role ?? SiteOf(shard)?.Role
            ?? (Splits is [.., { Stage: SplitStage.Begun } pending] && pending.Child.Shard == shard
                ? ShardRole.Slots with { IsPendingSplit = true, IsRestoredFromDump = false }
                : DataRole);

    /// <summary>The shards whose role meets a condition, in the order of <see cref="AllShards"/>.</summary>
    public IEnumerable<ShardId> ShardsWhere(Func<ShardRole, bool> condition) =>
        AllShards.Where(shard => condition(RoleOf(shard)));

    /// <summary>
    /// True if every write that W sites acknowledged survives the loss of the given sites. That holds if the number of
    /// sites that are lost or still catching up is less than W.
    /// </summary>
    public bool ToleratesLossOf(Func<ShardId, bool> isLost) =>
        RedundantShards.Count(shard => RoleOf(shard).IsCatchingUp || isLost(shard)) < Quorums.Write;

    /// <summary>Returns the site with this shard id, or null if the keyspace has none.</summary>
    public KeyspaceSite? SiteOf(ShardId shard)
    {
        foreach (KeyspaceSite site in Sites)
        {
            if (site.Shard == shard) { return site; }
        }

        return null;
    }

    /// <summary>Returns the volume with this shard id, or null if the keyspace has none.</summary>
    public KeyspaceVolume? VolumeOf(ShardId shard)
    {
        for ((int low, int high) = (0, Volumes.Length); low < high;)
        {
            int middle = (low + high) / 2;
            if (Volumes[middle].Shard == shard) { return Volumes[middle]; }
            (low, high) = Volumes[middle].Shard.Value < shard.Value ? (middle + 1, high) : (low, middle);
        }

        return null;
    }

    /// <summary>Returns the id of the state machine type of one of the keyspace's shards.</summary>
    public int MachineOf(ShardId shard) => VolumeOf(shard)?.Machine ?? Machine;

    /// <summary>Returns the split that creates or created a shard, or null for the keyspace's initial shards.</summary>
    public GroupSplit? SplitThatCreated(ShardId shard) => Splits.FirstOrDefault(split => split.Child.Shard == shard);

    /// <summary>
    /// Returns a shard's initial voters, which are the same on every node that creates a replica of the shard. The
    /// result is empty for the child of a split that has reached <see cref="SplitStage.Held"/>.
    /// </summary>
    public ImmutableArray<ReplicaLocation> VotersOf(ShardId shard) =>
        VolumeOf(shard)?.Voters ?? SiteOf(shard)?.Voters ?? SplitThatCreated(shard) switch
        {
            null => Voters,
            { Stage: < SplitStage.Held } split => split.Voters,
            _ => ImmutableArray<ReplicaLocation>.Empty,
        };

    /// <summary>Returns the slots that a shard owned when it was created, at the start of its log.</summary>
    public SlotRange InitialSlotsOf(ShardId shard)
    {
        if (shard == Shard && (!IsSharded || IsConverted)) { return default; }
        SlotRange slots = SplitThatCreated(shard)?.Child.Slots ?? SlotsOf(shard);
        return Splits.FirstOrDefault(split => split.Parent == shard) is { } first ? slots with { Last = first.Child.Slots.Last } : slots;
    }

    /// <summary>Returns the keyspace with its pending split applied, or this object if no split is pending.</summary>
    public Keyspace AfterSplit()
    {
        if (Splits is not [.. var before, { Stage: SplitStage.Begun } pending]) { return this; }
        ImmutableArray<KeyspaceGroup> groups = IsSharded ? Groups : [new(Shard, SlotRange.Part(0, 1))];
        KeyspaceGroup parent = groups.First(group => group.Shard == pending.Parent);
        KeyspaceGroup kept = parent with { Slots = parent.Slots with { Last = pending.Child.Slots.First - 1 } };
        int parentIndex = groups.IndexOf(parent);
        return this with
        {
            Groups = groups.SetItem(parentIndex, kept).Insert(parentIndex + 1, pending.Child),
            Splits = before.Add(pending with { Stage = SplitStage.Made }),
        };
    }

    /// <summary>Returns the slots that a shard owns.</summary>
    public SlotRange SlotsOf(ShardId shard) => Groups.FirstOrDefault(group => group.Shard == shard).Slots;

    /// <summary>Returns the shard that owns a slot.</summary>
    public ShardId ShardOf(int slot) => IsSharded ? GroupOf(slot).Shard : Shard;

    /// <summary>Returns the shard that owns a slot, with its slot range. The keyspace must be sharded.</summary>
    public KeyspaceGroup GroupOf(int slot)
    {
        (int low, int high) = (0, Groups.Length - 1);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (slot <= Groups[middle].Slots.Last) { high = middle; }
            else { low = middle + 1; }
        }

        return Groups[low];
    }
}

/// <summary>
/// All keyspaces of a cluster except <c>default</c>, as the cluster's state machine stores them. Immutable and
/// thread-safe.
/// </summary>
public sealed class KeyspaceList
{
    /// <summary>The list of a cluster that has never created a keyspace.</summary>
    public static readonly KeyspaceList Empty = new(new ShardId(2), []);

    private readonly ImmutableSortedDictionary<string, Keyspace> _byName;
    private readonly ImmutableSortedDictionary<ShardId, Keyspace> _byShard;
    private readonly ShardChangeLog _changes;

    /// <summary>Creates a list.</summary>
    /// <param name="next">The next unused shard id.</param>
    /// <param name="keyspaces">
    /// The keyspaces, whose shard ids are at least 2 and less than <paramref name="next"/>.
    /// </param>
    public KeyspaceList(ShardId next, IEnumerable<Keyspace> keyspaces)
    {
        Next = next;
        Keyspace[] all = [.. keyspaces];
        _byName = all.ToImmutableSortedDictionary(keyspace => keyspace.Name, keyspace => keyspace, StringComparer.Ordinal);
        _byShard = all.SelectMany(static keyspace => keyspace.AllShards, static (keyspace, shard) => (Shard: shard, Keyspace: keyspace)).ToImmutableSortedDictionary(static pair => pair.Shard, static pair => pair.Keyspace);
        _changes = ShardChangeLog.Begin();
    }

    private KeyspaceList(ShardId next, ImmutableSortedDictionary<string, Keyspace> byName, ImmutableSortedDictionary<ShardId, Keyspace> byShard, ShardChangeLog changes) =>
        (Next, _byName, _byShard, _changes) = (next, byName, byShard, changes);

    /// <summary>The next unused shard id.</summary>
    public ShardId Next { get; }

    /// <summary>
    /// The names of the keyspaces that publish their changes as a Kafka topic (change data capture). The set may
    /// include <c>default</c>.
    /// </summary>
    public ImmutableSortedSet<string> CdcKeyspaces { get; init; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>
    /// The version of the cluster-wide lock, which makes all keyspaces reject anonymous clients. The version is 0 until
    /// the cluster's users have permissions in keyspaces other than <c>default</c>. From then on it is odd while the
    /// cluster is locked, and even otherwise. Each lock and unlock operation assigns a new version.
    /// </summary>
    public ulong LockVersion { get; private init; }

    /// <summary>The limits that differ from <see cref="KeyspaceLimits.None"/>, by keyspace name.</summary>
    public ImmutableSortedDictionary<string, KeyspaceLimits> Limits { get; private init; } =
        ImmutableSortedDictionary.Create<string, KeyspaceLimits>(StringComparer.Ordinal);

    /// <summary>True if every keyspace rejects anonymous clients.</summary>
    public bool IsLocked => LockVersion % 2 == 1;

    /// <summary>The keyspaces that clients can use, sorted by name.</summary>
    public IEnumerable<Keyspace> All => _byName.Values.Where(static keyspace => !keyspace.IsRestoring);

    /// <summary>The keyspaces that are being restored, sorted by name.</summary>
    public IEnumerable<Keyspace> Restoring => _byName.Values.Where(static keyspace => keyspace.IsRestoring);

    /// <summary>The number of keyspaces, including those being restored.</summary>
    public int Count => _byName.Count;

    /// <summary>The shards of all keyspaces, sorted by id.</summary>
    public IEnumerable<ShardId> Shards => _byShard.Keys;

    /// <summary>The total number of shards.</summary>
    public int ShardCount => _byShard.Count;

    /// <summary>Returns the keyspace with this name, or null if there is none or it is still being restored.</summary>
    public Keyspace? Find(string name) =>
        FindIncludingRestoring(name) is { IsRestoring: false } keyspace ? keyspace : null;

    /// <summary>Returns the keyspace with this name, even if it is still being restored, or null.</summary>
    public Keyspace? FindIncludingRestoring(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Returns the keyspace to which a shard belongs, or null.</summary>
    public Keyspace? Find(ShardId shard) => _byShard.GetValueOrDefault(shard);

    /// <summary>
    /// Returns the role of a shard. A shard that is not in this list, such as <see cref="ShardId.First"/>, has the role
    /// of an unsharded keyspace's only shard.
    /// </summary>
    public ShardRole RoleOf(ShardId shard) => Find(shard)?.RoleOf(shard) ?? ShardRole.Whole;

    /// <summary>The limits of a shard's keyspace, which may be <c>default</c>. Does not allocate.</summary>
    public KeyspaceLimits LimitsOf(ShardId shard) =>
        Limits.IsEmpty ? KeyspaceLimits.None
        : shard == ShardId.First ? LimitsOf("default")
        : _byShard.TryGetValue(shard, out Keyspace? keyspace) ? LimitsOf(keyspace.Name)
        : KeyspaceLimits.None;

    /// <summary>The limits of the named keyspace, which may be <c>default</c>. Does not allocate.</summary>
    public KeyspaceLimits LimitsOf(string name) =>
        !Limits.IsEmpty && Limits.TryGetValue(name, out KeyspaceLimits? limits) ? limits : KeyspaceLimits.None;

    /// <summary>Returns the site with this shard id, or null.</summary>
    public KeyspaceSite? SiteOf(ShardId shard) => Find(shard)?.SiteOf(shard);

    /// <summary>Returns a copy in which the keyspace is added or updated.</summary>
    public KeyspaceList With(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var next = new ShardId(Math.Max(Next.Value, keyspace.AllShards.Max().Value + 1));
        IEnumerable<KeyValuePair<ShardId, Keyspace>> shards = keyspace.AllShards.Select(shard => KeyValuePair.Create(shard, keyspace));

        // The update may remove shards: the child of a rejected split, or a removed site.
        ShardId[] removed = [.. FindIncludingRestoring(keyspace.Name)?.AllShards.Except(keyspace.AllShards) ?? []];
        return new(
            next, _byName.SetItem(keyspace.Name, keyspace), _byShard.RemoveRange(removed).SetItems(shards),
            _changes.With(keyspace.AllShards.Concat(removed)))
        {
            CdcKeyspaces = CdcKeyspaces,
            Limits = Limits,
            LockVersion = LockVersion,
        };
    }

    /// <summary>Returns a copy without the keyspace.</summary>
    public KeyspaceList Without(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return new(
            Next, _byName.Remove(keyspace.Name), _byShard.RemoveRange(keyspace.AllShards),
            _changes.With(keyspace.AllShards))
        {
            CdcKeyspaces = CdcKeyspaces.Remove(keyspace.Name),
            Limits = Limits.Remove(keyspace.Name),
            LockVersion = LockVersion,
        };
    }

    /// <summary>Returns a copy with <see cref="CdcKeyspaces"/> replaced.</summary>
    public KeyspaceList WithCdcKeyspaces(ImmutableSortedSet<string> names) =>
        new(Next, _byName, _byShard, _changes) { CdcKeyspaces = names, LockVersion = LockVersion, Limits = Limits };

    /// <summary>
    /// Returns a copy with <see cref="Limits"/> replaced. <see cref="ChangedSince"/> does not report this change.
    /// </summary>
    public KeyspaceList WithLimits(ImmutableSortedDictionary<string, KeyspaceLimits> limits) =>
        new(Next, _byName, _byShard, _changes)
        {
            CdcKeyspaces = CdcKeyspaces,
            LockVersion = LockVersion,
            Limits = limits,
        };

    /// <summary>Returns a copy with <see cref="LockVersion"/> replaced.</summary>
    public KeyspaceList WithLock(ulong lockVersion) =>
        new(Next, _byName, _byShard, _changes)
        {
            CdcKeyspaces = CdcKeyspaces,
            LockVersion = lockVersion,
            Limits = Limits,
        };

    /// <summary>
    /// Returns the shards that have changed since an earlier version from which this list was derived, so that the
    /// caller need not scan the whole list. Returns null if the change history does not reach back to that version.
    /// </summary>
    public IReadOnlyCollection<ShardId>? ChangedSince(KeyspaceList earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return _changes.Since(earlier._changes);
    }

    /// <summary>
    /// True if the shard id was assigned and the shard has since been deleted. False for an id that is not yet assigned
    /// in this version of the list.
    /// </summary>
    public bool IsDeleted(ShardId shard) => shard.Value >= Empty.Next.Value && shard.Value < Next.Value && !_byShard.ContainsKey(shard);
}
