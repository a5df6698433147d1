using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>A replica of a shard and its node.</summary>
/// <param name="Replica">Its id in the group.</param>
/// <param name="Node">The node that holds it.</param>
public readonly record struct ReplicaLocation(ReplicaId Replica, NodeId Node);

/// <summary>The restore that is filling a keyspace, or has filled it.</summary>
/// <param name="Id">Chosen by the client for one attempt; never 0.</param>
/// <param name="Source">The client's name for the backup, by which a repeated restore skips finished keyspaces.</param>
public sealed record KeyspaceRestore(ulong Id, ulong Source)
{
    /// <summary>
    /// True if the restore has replaced an unused keyspace. A keyspace of that name then remains if the restore is
    /// canceled.
    /// </summary>
    public bool HasReplaced { get; init; }

    /// <summary>True once all shards are filled and clients can use the keyspace.</summary>
    public bool IsDone { get; init; }
}

/// <summary>
/// A named, independent store. It has one shard, which is a Raft group with its own log, revisions and leases, or
/// several shards that divide its keys by hash slot. It may also have volumes, which are shards that store large values
/// as files, or sites, which are shards that each store all its data.
/// </summary>
/// <param name="Name">Unique among existing keyspaces. It may be reused after a deletion.</param>
/// <param name="Shard">Its first or only shard. The id is never reused, even after a deletion.</param>
/// <param name="Machine">The id of its state machine in the catalog.</param>
/// <param name="Voters">
/// The initial voters of its first shard and of the other shards in its initial <see cref="Groups"/>. See
/// <see cref="VotersOf"/> for the rest.
/// </param>
/// <param name="QuotaBytes">Its maximum size on each node, or 0 if it has no quota of its own.</param>
public sealed record Keyspace(string Name, ShardId Shard, int Machine, ImmutableArray<ReplicaLocation> Voters, long QuotaBytes)
{
    /// <summary>
    /// Its shards and their ranges of hash slots, in slot order, if it is sharded. Default: empty, so one shard has all
    /// keys.
    /// </summary>
    public ImmutableArray<KeyspaceGroup> Groups { get; init; } = [];

    /// <summary>The shards that store its large values as files, oldest first. Default: none.</summary>
    public ImmutableArray<KeyspaceVolume> Volumes { get; init; } = [];

    /// <summary>The erasure code of its volumes. Default: none, so all volumes are replicated.</summary>
    public ErasureScheme Erasure { get; init; }

    /// <summary>
    /// Its sites, if it is an available keyspace (one that favors availability over consistency, like Dynamo). Each
    /// site is a shard that has all data and accepts writes on its own. <see cref="Shard"/> then has only what must
    /// stay consistent, such as users. A new site that replaces another takes its position in the list. Default: none.
    /// </summary>
    public ImmutableArray<KeyspaceSite> Sites { get; init; } = [];

    /// <summary>
    /// Starts at 1, and increases whenever a site is added or removed, or <see cref="Quorums"/> change.
    /// </summary>
    public ulong SitesVersion { get; init; }

    /// <summary>The default number of sites that a write (W) and a read (R) must reach, if it has sites.</summary>
    public SiteQuorums Quorums { get; init; }

    /// <summary>True if it is an available keyspace.</summary>
    public bool HasSites => !Sites.IsEmpty;

    /// <summary>True if it has one site in each of several regions.</summary>
    public bool HasRegions => Sites is [{ Region.Length: > 0 }, ..];

    /// <summary>The restore that created it; null if it was created empty.</summary>
    public KeyspaceRestore? Restore { get; init; }

    /// <summary>
    /// True while a restore fills it. It has its shards and reserves its name, but clients cannot see it.
    /// </summary>
    public bool IsRestoring => Restore is { IsDone: false };

    /// <summary>True if the keyspace is sharded.</summary>
    public bool IsSharded => !Groups.IsEmpty;

    /// <summary>The splits of its shards, oldest first. Only the last one can be in progress.</summary>
    public ImmutableArray<GroupSplit> Splits { get; init; } = [];

    /// <summary>The thresholds for automatic splits, if it is sharded. Default: no automatic splits.</summary>
    public SplitPolicy AutoSplit { get; init; }

    /// <summary>The number of shards to which it is growing at an operator's request; 0 if it is not.</summary>
    public int TargetShardCount { get; init; }

    /// <summary>The last reported <see cref="ISplitMachine.ConvertedPercent"/>, while it is growing.</summary>
    public int ConvertedPercent { get; init; }

    /// <summary>
    /// The number of members that forced recoveries had declared lost before the keyspace was converted to shards; 0 if
    /// it was not converted. A higher count in the cluster indicates a recovery after the conversion.
    /// </summary>
    public int LostBeforeSharding { get; init; }

    /// <summary>True if it began with one shard, and has been split since.</summary>
    public bool IsConverted =>
        IsSharded && Groups.Length == Splits.Count(static split => split.Stage != SplitStage.Begun) + 1;

    /// <summary>The split in progress, or null.</summary>
    public GroupSplit? ActiveSplit => Splits is [.., { Stage: not SplitStage.Done } last] ? last : null;

    /// <summary>Its shards that own slots, in slot order.</summary>
    public IEnumerable<ShardId> Shards => IsSharded ? Groups.Select(static group => group.Shard) : [Shard];

    /// <summary><see cref="Shards"/>, plus the child of a pending split, its sites and its volumes.</summary>
    public IEnumerable<ShardId> AllShards =>
        Volumes.IsEmpty ? KeyShards : KeyShards.Concat(Volumes.Select(static volume => volume.Shard));

    /// <summary>True if <see cref="Shard"/> is its only shard.</summary>
    public bool HasOneShard => DataRole.IsOnlyDataShard && Volumes.IsEmpty;

    /// <summary>The shards to which its replication factor applies.</summary>
    public IEnumerable<ShardId> PlacedShards => ShardsWhere(static role => role.Replicas == ReplicaCountRule.Keyspace);

    /// <summary>The shards that each have all of its data; empty if there are no such shards.</summary>
    public IEnumerable<ShardId> RedundantShards => ShardsWhere(static role => role.IsRedundant);

    /// <summary>The role of the shards that store the clients' data.</summary>
    public ShardRole DataRole => HasSites ? ShardRole.Site : IsSharded ? ShardRole.Slots : ShardRole.Whole;

    private ShardRole FirstShardRole => HasSites ? ShardRole.Metadata
        : IsSharded ? ShardRole.Slots with { Replicas = ReplicaCountRule.AllMembers } : ShardRole.Whole;

    private IEnumerable<ShardId> KeyShards =>
        HasSites ? Shards.Concat(Sites.Select(static site => site.Shard))
        : Splits is [.., { Stage: SplitStage.Begun } pending] ? Shards.Append(pending.Child.Shard) : Shards;

    /// <summary>The role of one of its shards.</summary>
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
    /// True if every write that W sites acknowledged survives the loss of the given sites. Fewer than W sites may be
    /// lost or still catching up.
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

    /// <summary>The id of the state machine of one of its shards.</summary>
    public int MachineOf(ShardId shard) => VolumeOf(shard)?.Machine ?? Machine;

    /// <summary>Returns the split that creates or created a shard, or null for the keyspace's initial shards.</summary>
    public GroupSplit? SplitThatCreated(ShardId shard) => Splits.FirstOrDefault(split => split.Child.Shard == shard);

    /// <summary>Returns a shard's initial voters, which are the same on every node that creates it.</summary>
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
/// All keyspaces of a cluster except <c>default</c>, as the cluster's state machine stores them. It is immutable, so
/// any thread may read it.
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
    /// The names of the keyspaces that publish their changes as a Kafka topic (change data capture). They may include
    /// <c>default</c>.
    /// </summary>
    public ImmutableSortedSet<string> CdcKeyspaces { get; init; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>
    /// The version of the cluster-wide lock, which closes all keyspaces to anonymous clients. It is 0 until the
    /// cluster's users have permissions in keyspaces other than <c>default</c>. From then on it is odd while the
    /// cluster is locked, and even otherwise. Each lock and each unlock gives it a new value.
    /// </summary>
    public ulong LockId { get; private init; }

    /// <summary>The limits that differ from <see cref="KeyspaceLimits.None"/>, by the keyspace's name.</summary>
    public ImmutableSortedDictionary<string, KeyspaceLimits> Limits { get; private init; } =
        ImmutableSortedDictionary.Create<string, KeyspaceLimits>(StringComparer.Ordinal);

    /// <summary>True if every keyspace is closed to anonymous clients.</summary>
    public bool IsLocked => LockId % 2 == 1;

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

    /// <summary>The keyspace of that name; null if there is none, or if a restore is still filling it.</summary>
    public Keyspace? Find(string name) => FindAny(name) is { IsRestoring: false } keyspace ? keyspace : null;

    /// <summary>The keyspace that holds a name, even if a restore is still filling it; or null.</summary>
    public Keyspace? FindAny(string name) => _byName.GetValueOrDefault(name);

    /// <summary>The keyspace that has a shard, or null.</summary>
    public Keyspace? Find(ShardId shard) => _byShard.GetValueOrDefault(shard);

    /// <summary>
    /// The role of a shard. An unlisted shard, such as the cluster's first, counts as a whole keyspace.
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

        // The child of a rejected split, or a removed site.
        ShardId[] removed = [.. FindAny(keyspace.Name)?.AllShards.Except(keyspace.AllShards) ?? []];
        return new(
            next, _byName.SetItem(keyspace.Name, keyspace), _byShard.RemoveRange(removed).SetItems(shards),
            _changes.With(keyspace.AllShards.Concat(removed)))
        {
            CdcKeyspaces = CdcKeyspaces,
            Limits = Limits,
            LockId = LockId,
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
            LockId = LockId,
        };
    }

    /// <summary>Returns a copy with <see cref="CdcKeyspaces"/> replaced.</summary>
    public KeyspaceList WithCdcKeyspaces(ImmutableSortedSet<string> names) =>
        new(Next, _byName, _byShard, _changes) { CdcKeyspaces = names, LockId = LockId, Limits = Limits };

    /// <summary>
    /// Returns a copy with <see cref="Limits"/> replaced. <see cref="ChangedSince"/> does not report this change.
    /// </summary>
    public KeyspaceList WithLimits(ImmutableSortedDictionary<string, KeyspaceLimits> limits) =>
        new(Next, _byName, _byShard, _changes) { CdcKeyspaces = CdcKeyspaces, LockId = LockId, Limits = limits };

    /// <summary>Returns a copy with <see cref="LockId"/> replaced.</summary>
    public KeyspaceList WithLock(ulong lockId) =>
        new(Next, _byName, _byShard, _changes) { CdcKeyspaces = CdcKeyspaces, LockId = lockId, Limits = Limits };

    /// <summary>
    /// Returns the shards that have changed since an earlier version from which this list was derived, so that the
    /// caller need not scan the whole list. Returns null if that history is not available.
    /// </summary>
    public IReadOnlyCollection<ShardId>? ChangedSince(KeyspaceList earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return _changes.Since(earlier._changes);
    }

    /// <summary>
    /// True if the shard id was assigned and has since been deleted. False for an id that this list has not yet
    /// assigned.
    /// </summary>
    public bool IsDeleted(ShardId shard) => shard.Value >= Empty.Next.Value && shard.Value < Next.Value && !_byShard.ContainsKey(shard);
}
