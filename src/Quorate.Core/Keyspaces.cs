using System.Collections.Immutable;

namespace Quorate.Core;

/// <summary>One replica of a shard, and where it lives.</summary>
/// <param name="Replica">Its id in the group.</param>
/// <param name="Node">The node that holds it.</param>
public readonly record struct ReplicaPlace(ReplicaId Replica, NodeId Node);

/// <summary>The restore that fills a keyspace, or has filled it.</summary>
/// <param name="Id">Chosen by the client for one attempt; never 0.</param>
/// <param name="Source">The client's name for the backup, by which a repeated restore skips finished keyspaces.</param>
public sealed record KeyspaceRestore(ulong Id, ulong Source)
{
    /// <summary>True if it has replaced an unused keyspace, whose name it keeps if it is canceled.</summary>
    public bool HasReplaced { get; init; }

    /// <summary>True once all shards are filled and clients can use the keyspace.</summary>
    public bool IsDone { get; init; }
}

/// <summary>A named store of its own: one shard, hence one Raft group with its own log, revisions and leases; or several, among which its keys are spread.</summary>
/// <param name="Name">Unique among those that are there; may be given again after a deletion.</param>
/// <param name="Shard">Never given to another keyspace, not even after a deletion. Of several, the first.</param>
/// <param name="Machine">Id of its state machine in the catalog.</param>
/// <param name="Voters">Each group's first voters, the same for everybody who creates it.</param>
/// <param name="QuotaBytes">Most bytes it is to hold on each node; 0: no limit of its own.</param>
public sealed record Keyspace(string Name, ShardId Shard, int Machine, ImmutableArray<ReplicaPlace> Voters, long QuotaBytes)
{
    /// <summary>Its groups, in the order of their slots, if it is spread over several. Default: none, one group has all keys.</summary>
    public ImmutableArray<KeyspaceGroup> Groups { get; init; } = [];

    /// <summary>The shards that store its large values as files, oldest first. Default: none.</summary>
    public ImmutableArray<KeyspaceVolume> Volumes { get; init; } = [];

    /// <summary>The code of the volumes for its large values. Default: all volumes are replicated.</summary>
    public ErasureScheme Erasure { get; init; }

    /// <summary>
    /// Its sites, if it is an available keyspace. They have the data, and <see cref="Shard"/> has only what must stay
    /// consistent, such as users. A replacement takes the position of the site that it replaces. Default: none.
    /// </summary>
    public ImmutableArray<KeyspaceSite> Sites { get; init; } = [];

    /// <summary>Starts at 1, and rises whenever a site comes or goes, or <see cref="Quorums"/> change.</summary>
    public ulong SitesVersion { get; init; }

    /// <summary>The default W and R, if it has sites.</summary>
    public SiteQuorums Quorums { get; init; }

    /// <summary>True if it is an available keyspace.</summary>
    public bool HasSites => !Sites.IsEmpty;

    /// <summary>True if it has one site in each of several regions.</summary>
    public bool HasRegions => Sites is [{ Region.Length: > 0 }, ..];

    /// <summary>The restore that created it; null if it was created empty.</summary>
    public KeyspaceRestore? Restore { get; init; }

    /// <summary>True while a restore fills it. It has its shards and holds its name, but no client finds it.</summary>
    public bool IsRestoring => Restore is { IsDone: false };

    /// <summary>True if its keys are spread over several groups.</summary>
    public bool IsSpread => !Groups.IsEmpty;

    /// <summary>The splits of its groups, oldest first. One at a time is under way: the last.</summary>
    public ImmutableArray<GroupSplit> Splits { get; init; } = [];

    /// <summary>When it splits its shards by itself, if it is sharded. Default: never.</summary>
    public SplitPolicy AutoSplit { get; init; }

    /// <summary>The number of shards to which it is growing at an operator's request; 0 if it is not.</summary>
    public int WantedShards { get; init; }

    /// <summary>The last reported <see cref="ISplitMachine.ConvertedPercent"/>, while it is growing.</summary>
    public int ConvertedPercent { get; init; }

    /// <summary>How many members recoveries had given up before its conversion; otherwise 0.</summary>
    public int GivenUpBeforeSharding { get; init; }

    /// <summary>True if it began with one shard, and has been split since.</summary>
    public bool IsConverted =>
        IsSpread && Groups.Length == Splits.Count(static split => split.Stage != SplitStage.Begun) + 1;

    /// <summary>The split that is under way; null if none is.</summary>
    public GroupSplit? Splitting => Splits is [.., { Stage: not SplitStage.Done } last] ? last : null;

    /// <summary>All of its shards that have slots, in their order.</summary>
    public IEnumerable<ShardId> Shards => IsSpread ? Groups.Select(static group => group.Shard) : [Shard];

    /// <summary>The same, the one that a split is about to make, its sites and its volumes.</summary>
    public IEnumerable<ShardId> AllShards =>
        Volumes.IsEmpty ? KeyShards : KeyShards.Concat(Volumes.Select(static volume => volume.Shard));

    /// <summary>True if <see cref="Shard"/> is its only shard.</summary>
    public bool HasOneShard => DataRole.IsWhole && Volumes.IsEmpty;

    /// <summary>The shards to which its replication factor applies.</summary>
    public IEnumerable<ShardId> PlacedShards => ShardsWhere(static role => role.Replicas == ReplicaRule.Keyspace);

    /// <summary>The shards that each have all of its data; empty if there are no such shards.</summary>
    public IEnumerable<ShardId> RedundantShards => ShardsWhere(static role => role.IsRedundant);

    /// <summary>What the shards with its clients' records have in common.</summary>
    public ShardRole DataRole => HasSites ? ShardRole.Site : IsSpread ? ShardRole.Slots : ShardRole.Whole;

    private ShardRole FirstRole => HasSites ? ShardRole.Metadata
        : IsSpread ? ShardRole.Slots with { Replicas = ReplicaRule.AllMembers } : ShardRole.Whole;

    private IEnumerable<ShardId> KeyShards =>
        HasSites ? Shards.Concat(Sites.Select(static site => site.Shard))
        : Splits is [.., { Stage: SplitStage.Begun } begun] ? Shards.Append(begun.Child.Shard) : Shards;

    /// <summary>The role of one of its shards.</summary>
    public ShardRole RoleOf(ShardId shard) =>
        shard == Shard ? FirstRole
        : VolumeOf(shard)?.Role ?? SiteOf(shard)?.Role
            ?? (Splits is [.., { Stage: SplitStage.Begun } begun] && begun.Child.Shard == shard
                ? ShardRole.Slots with { IsPlanned = true, TakesDump = false }
                : DataRole);

    /// <summary>The shards whose role meets a condition, in the order of <see cref="AllShards"/>.</summary>
    public IEnumerable<ShardId> ShardsWhere(Func<ShardRole, bool> condition) =>
        AllShards.Where(shard => condition(RoleOf(shard)));

    /// <summary>True if other shards have every acknowledged write of the redundant shards that are lost.</summary>
    public bool CanSpare(Func<ShardId, bool> isLost) =>
        RedundantShards.Count(shard => RoleOf(shard).IsFilling || isLost(shard)) < Quorums.Write;

    /// <summary>The site that a shard is; null if it is none of this keyspace's sites.</summary>
    public KeyspaceSite? SiteOf(ShardId shard)
    {
        foreach (KeyspaceSite site in Sites)
        {
            if (site.Shard == shard) { return site; }
        }

        return null;
    }

    /// <summary>The volume that a shard is; null if it is none of this keyspace's volumes.</summary>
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

    /// <summary>The split that makes, or has made, a shard; null of those that the keyspace began with.</summary>
    public GroupSplit? SplitInto(ShardId shard) => Splits.FirstOrDefault(split => split.Child.Shard == shard);

    /// <summary>A shard's first voters, the same for everybody who creates it.</summary>
    public ImmutableArray<ReplicaPlace> VotersOf(ShardId shard) =>
        VolumeOf(shard)?.Voters ?? SiteOf(shard)?.Voters ?? SplitInto(shard) switch
        {
            null => Voters,
            { Stage: < SplitStage.Held } split => split.Voters,
            _ => ImmutableArray<ReplicaPlace>.Empty,
        };

    /// <summary>The slots that a shard had when it was made: its log begins with those.</summary>
    public SlotRange FirstSlotsOf(ShardId shard)
    {
        if (shard == Shard && (!IsSpread || IsConverted)) { return default; }
        SlotRange slots = SplitInto(shard)?.Child.Slots ?? SlotsOf(shard);
        return Splits.FirstOrDefault(split => split.Parent == shard) is { } first ? slots with { Last = first.Child.Slots.Last } : slots;
    }

    /// <summary>The keyspace as it is once the split that has begun is done; the same object if there is none.</summary>
    public Keyspace AfterSplit()
    {
        if (Splits is not [.. var before, { Stage: SplitStage.Begun } begun]) { return this; }
        ImmutableArray<KeyspaceGroup> groups = IsSpread ? Groups : [new(Shard, SlotRange.Part(0, 1))];
        KeyspaceGroup parent = groups.First(group => group.Shard == begun.Parent);
        KeyspaceGroup kept = parent with { Slots = parent.Slots with { Last = begun.Child.Slots.First - 1 } };
        int place = groups.IndexOf(parent);
        return this with
        {
            Groups = groups.SetItem(place, kept).Insert(place + 1, begun.Child),
            Splits = before.Add(begun with { Stage = SplitStage.Made }),
        };
    }

    /// <summary>The slots that one of its shards has.</summary>
    public SlotRange SlotsOf(ShardId shard) => Groups.FirstOrDefault(group => group.Shard == shard).Slots;

    /// <summary>The shard that has a slot.</summary>
    public ShardId ShardOf(int slot) => IsSpread ? GroupOf(slot).Shard : Shard;

    /// <summary>Of a spread keyspace, the group that has a slot.</summary>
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

/// <summary>The keyspaces of a cluster beside the first one, as the first one's state machine keeps them. Immutable: any thread.</summary>
public sealed class KeyspaceList
{
    /// <summary>None were ever made.</summary>
    public static readonly KeyspaceList Empty = new(new ShardId(2), []);

    private readonly ImmutableSortedDictionary<string, Keyspace> _byName;
    private readonly ImmutableSortedDictionary<ShardId, Keyspace> _byShard;
    private readonly ShardChanges _changes;

    /// <summary>Creates a list.</summary>
    /// <param name="next">The shard that the next keyspace gets.</param>
    /// <param name="keyspaces">With shards from 2 up to that.</param>
    public KeyspaceList(ShardId next, IEnumerable<Keyspace> keyspaces)
    {
        Next = next;
        Keyspace[] all = [.. keyspaces];
        _byName = all.ToImmutableSortedDictionary(keyspace => keyspace.Name, keyspace => keyspace, StringComparer.Ordinal);
        _byShard = all.SelectMany(static keyspace => keyspace.AllShards, static (keyspace, shard) => (Shard: shard, Keyspace: keyspace)).ToImmutableSortedDictionary(static line => line.Shard, static line => line.Keyspace);
        _changes = ShardChanges.Begin();
    }

    private KeyspaceList(ShardId next, ImmutableSortedDictionary<string, Keyspace> byName, ImmutableSortedDictionary<ShardId, Keyspace> byShard, ShardChanges changes) =>
        (Next, _byName, _byShard, _changes) = (next, byName, byShard, changes);

    /// <summary>The shard that the next keyspace gets.</summary>
    public ShardId Next { get; }

    /// <summary>Names of those whose changes are told as a topic of event streams; the first shard's may be among them.</summary>
    public ImmutableSortedSet<string> Told { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>
    /// 0 until the cluster's users have rights in other keyspaces. From then on it is odd while the cluster is locked,
    /// and even otherwise. Each lock and each unlock gives it a new value.
    /// </summary>
    public ulong LockId { get; private init; }

    /// <summary>The limits that differ from <see cref="KeyspaceLimits.None"/>, by the keyspace's name.</summary>
    public ImmutableSortedDictionary<string, KeyspaceLimits> Limits { get; private init; } =
        ImmutableSortedDictionary.Create<string, KeyspaceLimits>(StringComparer.Ordinal);

    /// <summary>True if every keyspace is closed to anonymous clients.</summary>
    public bool IsLocked => LockId % 2 == 1;

    /// <summary>Those that clients can use, ordered by name.</summary>
    public IEnumerable<Keyspace> All => _byName.Values.Where(static keyspace => !keyspace.IsRestoring);

    /// <summary>Those that a restore is filling, ordered by name.</summary>
    public IEnumerable<Keyspace> Restoring => _byName.Values.Where(static keyspace => keyspace.IsRestoring);

    /// <summary>How many there are.</summary>
    public int Count => _byName.Count;

    /// <summary>The shards of all of them, in order of id.</summary>
    public IEnumerable<ShardId> Shards => _byShard.Keys;

    /// <summary>How many shards they have together.</summary>
    public int ShardCount => _byShard.Count;

    /// <summary>The keyspace of that name; null if there is none, or if a restore is still filling it.</summary>
    public Keyspace? Find(string name) => FindAny(name) is { IsRestoring: false } keyspace ? keyspace : null;

    /// <summary>The keyspace that holds a name, even if a restore is still filling it; or null.</summary>
    public Keyspace? FindAny(string name) => _byName.GetValueOrDefault(name);

    /// <summary>The keyspace that has a shard, or null.</summary>
    public Keyspace? Find(ShardId shard) => _byShard.GetValueOrDefault(shard);

    /// <summary>The role of a shard. One that the list lacks, such as the cluster's first, stands alone.</summary>
    public ShardRole RoleOf(ShardId shard) => Find(shard)?.RoleOf(shard) ?? ShardRole.Whole;

    /// <summary>The limits of the keyspace that has a shard, also of the default one. Allocates nothing.</summary>
    public KeyspaceLimits LimitsOf(ShardId shard) =>
        Limits.IsEmpty ? KeyspaceLimits.None
        : shard == ShardId.First ? LimitsOf("default")
        : _byShard.TryGetValue(shard, out Keyspace? keyspace) ? LimitsOf(keyspace.Name)
        : KeyspaceLimits.None;

    /// <summary>The limits of the keyspace of a name, also of the default one. Allocates nothing.</summary>
    public KeyspaceLimits LimitsOf(string name) =>
        !Limits.IsEmpty && Limits.TryGetValue(name, out KeyspaceLimits? limits) ? limits : KeyspaceLimits.None;

    /// <summary>The site that a shard is, or null.</summary>
    public KeyspaceSite? SiteOf(ShardId shard) => Find(shard)?.SiteOf(shard);

    /// <summary>The list with a new keyspace, or with other options of one that it has.</summary>
    public KeyspaceList With(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var next = new ShardId(Math.Max(Next.Value, keyspace.AllShards.Max().Value + 1));
        IEnumerable<KeyValuePair<ShardId, Keyspace>> shards = keyspace.AllShards.Select(shard => KeyValuePair.Create(shard, keyspace));

        // The shard of a split that was refused, or a site that was removed.
        ShardId[] gone = [.. FindAny(keyspace.Name)?.AllShards.Except(keyspace.AllShards) ?? []];
        return new(
            next, _byName.SetItem(keyspace.Name, keyspace), _byShard.RemoveRange(gone).SetItems(shards),
            _changes.With(keyspace.AllShards.Concat(gone)))
        {
            Told = Told,
            Limits = Limits,
            LockId = LockId,
        };
    }

    /// <summary>The list without one of its keyspaces.</summary>
    public KeyspaceList Without(Keyspace keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return new(
            Next, _byName.Remove(keyspace.Name), _byShard.RemoveRange(keyspace.AllShards),
            _changes.With(keyspace.AllShards))
        {
            Told = Told.Remove(keyspace.Name),
            Limits = Limits.Remove(keyspace.Name),
            LockId = LockId,
        };
    }

    /// <summary>The list with others whose changes are told.</summary>
    public KeyspaceList WithTold(ImmutableSortedSet<string> told) =>
        new(Next, _byName, _byShard, _changes) { Told = told, LockId = LockId, Limits = Limits };

    /// <summary>The list with other <see cref="Limits"/>. <see cref="ChangedSince"/> does not report that.</summary>
    public KeyspaceList WithLimits(ImmutableSortedDictionary<string, KeyspaceLimits> limits) =>
        new(Next, _byName, _byShard, _changes) { Told = Told, LockId = LockId, Limits = limits };

    /// <summary>The list with another <see cref="LockId"/>.</summary>
    public KeyspaceList WithLock(ulong lockId) =>
        new(Next, _byName, _byShard, _changes) { Told = Told, LockId = lockId, Limits = Limits };

    /// <summary>
    /// The shards in which this list differs from one that it was made of, change by change: so who follows it need not walk all of it. Null if that is not known, or not any more.
    /// </summary>
    public IReadOnlyCollection<ShardId>? ChangedSince(KeyspaceList earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        return _changes.Since(earlier._changes);
    }

    /// <summary>True if the shard was a keyspace's that is deleted. What is not known yet is not deleted.</summary>
    public bool IsDeleted(ShardId shard) => shard.Value >= Empty.Next.Value && shard.Value < Next.Value && !_byShard.ContainsKey(shard);
}
