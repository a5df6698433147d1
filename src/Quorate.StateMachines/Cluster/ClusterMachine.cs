using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// The cluster's own machine: who belongs to the cluster, its keyspaces, and where the replicas of all shards are to be. Members and keyspaces it has taken over from the first
/// shard, record by record, so commands, replies and records are those of <see cref="ClusterBooks"/>.
/// </summary>
/// <remarks>Users are the keyspace default's: who may ask is judged before a command comes here.</remarks>
/// <param name="catalog">The kinds of keyspace that can be created. Default: etcd alone.</param>
public sealed class ClusterMachine(Catalog? catalog = null) : IStateMachine, IClusterMachine
{
    private readonly ClusterBooks _books = new(catalog ?? Catalog.Base) { PlacesSites = true };
    private readonly PlacementBook _placements = new();

    /// <inheritdoc/>
    public KeyspaceList Keyspaces => _books.Keyspaces;

    /// <inheritdoc/>
    public PlacementTable? Placements => _placements.Table;

    private SiteBook Sites => field ??= new(_books, _placements);

    private TieBook Ties => field ??= new(_placements);

    /// <inheritdoc/>
    public void ChangePlacements(PlacementChange change, LogIndex at, IStoreWriter store)
    {
        if (change is PlacementChange.AddVolume volume)
        {
            AddVolume(volume, at, store);
            return;
        }

        if (change is PlacementChange.Site site)
        {
            Sites.Change(site, at, store);
            return;
        }

        if (change is PlacementChange.BeginSplit split)
        {
            bool isOn = Keyspaces.Find(split.Shard) is { AutoSplit.IsEnabled: true };
            if (isOn) { BeginSplit(split.Shard, split.Slot, at, store); }
            return;
        }

        if (change is PlacementChange.Growth growth)
        {
            Grow(growth, at, store);
            return;
        }

        if (change is not PlacementChange.Split told)
        {
            _placements.Change(change, Keyspaces, at, store);
            return;
        }

        KeyspaceList before = Keyspaces;
        _books.HeardOfSplit(told, keepsVoters: Placements?.StandbyMembers.Any() == true, store);
        if (!ReferenceEquals(before, Keyspaces)) { _placements.Follow(before, Keyspaces, copies: 0, at, store); }
    }

    /// <inheritdoc/>
    public (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) ClusterRecords => ClusterBooks.Records;

    /// <inheritdoc/>
    public void Open(IStoreReader store)
    {
        _books.Open(store);
        _placements.Open(store);
    }

    /// <inheritdoc/>
    public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (ScheduleBook.TryApply(command, store, reply) || SeedBook.TryApply(command, store, reply)) { return; }
        if (!KvCommand.TryDecode(KvCommand.Unwrap(command.Payload, out _).ToArray(), out KvCommand? decoded))
        {
            KvReply.EncodeRefused(reply, revision: 0, KvRefusal.Malformed);
            return;
        }

        KeyspaceList before = Keyspaces;
        KvRefusal refusal = Ties.Against(decoded, Keyspaces, command.Level);
        if (refusal != KvRefusal.None) { KvReply.EncodeRefused(reply, revision: 0, refusal); }
        else if (decoded is KvCommand.KeyspaceLabel tie) { Ties.Change(tie, Keyspaces, command.Index, store, reply); }
        else { Apply(decoded, command, store, reply); }

        // The list changes only if this command has created the keyspace.
        if (decoded is KvCommand.KeyspaceCreate { Label.Length: > 0 } create && !ReferenceEquals(before, Keyspaces))
        {
            _placements.Tie(Keyspaces.FindIncludingRestoring(create.Name)!, create.Label, store);
        }
    }

    private void Apply(KvCommand decoded, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        KeyspaceList before = Keyspaces;
        if (decoded is KvCommand.KeyspaceSites or KvCommand.KeyspaceCreate { Sites.IsEmpty: false })
        {
            KvRefusal unfit = command.Level < FeatureLevel.AvailableKeyspaces ? KvRefusal.Malformed
                : Placements is null ? KvRefusal.KeptElsewhere
                : decoded is KvCommand.KeyspaceSites change ? ChangeSites(change, command.Index, store, reply)
                : CreateWithSites((KvCommand.KeyspaceCreate)decoded, command, store, reply);
            if (unfit != KvRefusal.None) { KvReply.EncodeRefused(reply, revision: 0, unfit); }
            return;
        }

        var create = decoded as KvCommand.KeyspaceCreate;
        bool isPlacing = decoded is KvCommand.KeyspaceCopies or KvCommand.ShardSplit or KvCommand.MemberSetMode or KvCommand.KeyspaceCreate { Copies: > 0 };
        KvRefusal refusal = !isPlacing ? KvRefusal.None
            : command.Level < (decoded is KvCommand.ShardSplit ? FeatureLevel.Splits : FeatureLevel.Copies) || Placements is null ? KvRefusal.KeptElsewhere // Not all members know of it yet, or the map has not begun.
            : create is null or { Groups: > 1 } ? KvRefusal.None : _placements.Against(create.Places, create.Copies);
        if (refusal != KvRefusal.None) { KvReply.EncodeRefused(reply, revision: 0, refusal); }
        else if (isPlacing && create is null) { Place(decoded, command, store, reply); }
        else if (!_books.TryApply(decoded, create is not null && Placements is not null ? WithVoters(command, create, store) : command, store, revision: 0, reply))
        {
            KvReply.EncodeRefused(reply, revision: 0, KvRefusal.Malformed);
        }

        if (!ReferenceEquals(before, Keyspaces)) { _placements.Follow(before, Keyspaces, CopiesOf(decoded), command.Index, store); }
    }

    // This and the next method have replied if they return None.
    private KvRefusal CreateWithSites(
        KvCommand.KeyspaceCreate create, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (Sites.Against(create, command.Level) is not KvRefusal.None and var refusal) { return refusal; }
        KeyspaceList before = Keyspaces;
        _books.TryApply(create, WithVoters(command, create, store), store, revision: 0, reply);
        if (ReferenceEquals(before, Keyspaces)) { return KvRefusal.None; }
        _placements.Follow(before, Keyspaces, copies: 0, command.Index, store);
        Sites.Create(create, command.Index, store);
        return KvRefusal.None;
    }

    private KvRefusal ChangeSites(KvCommand.KeyspaceSites change, LogIndex at, IStoreWriter store, ByteWriter reply)
    {
        ShardId shard = change.Added is null ? change.Keyspace : Keyspaces.Next;
        long quota = Keyspaces.Find(change.Keyspace)?.QuotaBytes ?? 0;
        KvRefusal refusal = Sites.Change(change, at, store);
        if (refusal == KvRefusal.None) { new KvReply.Keyspace(0, shard.Value, quota).Encode(reply); }
        return refusal;
    }

    private void Grow(PlacementChange.Growth growth, LogIndex at, IStoreWriter store)
    {
        if (growth.Step != GrowthStep.PlaceEverywhere)
        {
            if (_books.Grow(growth, store) is { } split) { BeginSplit(split.Shard, split.Slot, at, store); }
        }
        else if (Keyspaces.Find(growth.Keyspace) is { IsSharded: true } keyspace)
        {
            _placements.PlaceEverywhere(keyspace.Shard, store);
        }
    }

    private void BeginSplit(ShardId shard, int slot, LogIndex at, IStoreWriter store)
    {
        KeyspaceList before = Keyspaces;
        if (Placements is null) { return; }
        var command = new KvCommand.ShardSplit(shard.Value, slot);
        if (_books.Split(command, _placements.VotersBeside(shard, store), store, out _) == KvRefusal.None)
        {
            _placements.Follow(before, Keyspaces, CopiesOf(command), at, store);
        }
    }

    private void AddVolume(PlacementChange.AddVolume add, LogIndex at, IStoreWriter store)
    {
        KeyspaceList before = Keyspaces;
        if (Placements is null || before.Find(add.Keyspace) is not { } keyspace) { return; }
        if (keyspace.Volumes.Length != add.ExpectedCount || add.Nodes.IsEmpty) { return; }
        int members = _placements.StayingMembers;
        int copies = add.IsCoded ? keyspace.Erasure.Fragments : Placements.VolumeReplicas(keyspace, members);
        int voters = add.IsCoded ? copies : Math.Min(copies, members);
        if (_placements.Against(add.Nodes, voters) != KvRefusal.None) { return; }
        ErasureScheme code = add.IsCoded ? keyspace.Erasure : default;
        _books.AddVolume(keyspace, code, _placements.VotersOn(add.Nodes, store), store);
        _placements.Follow(before, Keyspaces, copies, at, store);
    }

    // Of the groups that a command makes. What a group gives away has as many as the others; the first is on all members.
    private int CopiesOf(KvCommand command) => command switch
    {
        KvCommand.KeyspaceCreate create => create.Copies,
        KvCommand.ShardSplit split => Placements!.Find(Keyspaces.Find(new ShardId(split.Shard))!.PlacedShards.First())!.ReplicationFactor,
        _ => 0,
    };

    // What an operator wants of the places. Where replicas come and go by it is decided by other commands.
    private void Place(KvCommand command, in CommittedCommand at, IStoreWriter store, ByteWriter reply)
    {
        if (command is KvCommand.MemberSetMode mode)
        {
            bool isMember = _placements.Has(new(mode.Id));
            if (isMember) { ChangePlacements(new PlacementChange.Mode(new(mode.Id), mode.Mode, at.Clock + mode.Milliseconds), at.Index, store); }
            if (isMember) { new KvReply.Member(0, mode.Id).Encode(reply); }
            else { KvReply.EncodeRefused(reply, revision: 0, KvRefusal.MemberNotFound); }
            return;
        }

        if (command is KvCommand.ShardSplit split)
        {
            KvRefusal refusal = _books.Split(split, _placements.VotersBeside(new(split.Shard), store), store, out GroupSplit? begun);
            if (refusal == KvRefusal.None) { new KvReply.Keyspace(0, begun!.Child.Shard.Value, Keyspaces.Find(begun.Parent)!.QuotaBytes).Encode(reply); }
            else { KvReply.EncodeRefused(reply, revision: 0, refusal); }
            return;
        }

        var copies = (KvCommand.KeyspaceCopies)command;
        Keyspace? keyspace = copies.Name == KeyspaceRules.DefaultName ? new(copies.Name, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0) : Keyspaces.Find(copies.Name);
        if (keyspace is { HasSites: true } && (keyspace.HasRegions ? copies.Copies == 0 : copies.Copies != 1))
        {
            KvReply.EncodeRefused(reply, revision: 0, KvRefusal.KeyspacePlaces);
            return;
        }

        foreach (ShardId shard in keyspace?.PlacedShards ?? []) { ChangePlacements(new PlacementChange.ReplicationFactor(shard, copies.Copies), at.Index, store); }
        if (keyspace is not null) { new KvReply.Keyspace(0, keyspace.Shard.Value, keyspace.QuotaBytes).Encode(reply); }
        else { KvReply.EncodeRefused(reply, revision: 0, KvRefusal.KeyspaceNotFound); }
    }

    // A new keyspace begins on all full members of the cluster, or on some of them, with replicas of its own.
    private CommittedCommand WithVoters(in CommittedCommand command, KvCommand.KeyspaceCreate create, IStoreReader store) =>
        new(command.Index, command.StampedAt, command.Payload, command.Clock, _placements.VotersOn(create.Places, store)) { Level = command.Level };

    /// <inheritdoc/>
    public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) => KvCommand.KindOf(command) switch
    {
        // A full cluster gets room by new members, and by copies that go there.
        KvCommand.Kind.KeyspaceDelete or KvCommand.Kind.KeyspaceCopies => CommandUrgency.FreesSpace,
        KvCommand.Kind.KeyspaceUpdate or KvCommand.Kind.KeyspacesLock => CommandUrgency.FreesSpace,
        KvCommand.Kind.KeyspaceSetLimits => CommandUrgency.FreesSpace, // It can slow down what fills the disk.
        KvCommand.Kind.KeyspaceLabel or KvCommand.Kind.KeyspaceAutoSplit => CommandUrgency.FreesSpace,
        KvCommand.Kind.KeyspaceGrow => CommandUrgency.FreesSpace, // It can stop a growth.
        KvCommand.Kind.BackupSchedule => CommandUrgency.FreesSpace, // A full disk must not stop the backups.
        KvCommand.Kind.KeyspaceRestoreEnd or KvCommand.Kind.KeyspaceSites => CommandUrgency.FreesSpace,
        >= KvCommand.Kind.MemberAdd and <= KvCommand.Kind.MemberSetMode => CommandUrgency.FreesSpace,
        _ => CommandUrgency.Ordinary,
    };

    /// <inheritdoc/>
    public bool ChangesMembers(ReadOnlySpan<byte> command) => ClusterBooks.ChangesMembers(command);

    /// <inheritdoc/>
    public bool AffectsMemberChanges(ReadOnlySpan<byte> command) =>
        KvCommand.KindOf(command) == KvCommand.Kind.ShardSplit;

    /// <inheritdoc/>
    public MemberVerdict? ValidateMemberChange(ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId newMemberId, IStoreReader store)
    {
        if (!KvCommand.TryDecode(KvCommand.Unwrap(command, out _).ToArray(), out KvCommand? decoded)) { return null; }

        // Standby members do not count toward the maximum number of learners.
        if (decoded is KvCommand.MemberAdd && Placements is { } table)
        {
            members = members.RemoveAll(member => table.IsStandby(member.Node));
        }

        if (decoded is KvCommand.MemberPromote promote && Placements?.IsStandby(new(promote.Id)) == true)
        {
            return MemberJudge.Judge(decoded, KvRefusal.StandbyMember, members, newMemberId, store);
        }

        MemberVerdict? verdict = MemberJudge.Judge(decoded, KvRefusal.None, members, newMemberId, store);
        if (verdict is not { Steps.IsEmpty: false } || decoded is not KvCommand.MemberRemove remove) { return verdict; }
        var node = new NodeId(remove.Id);
        KvRefusal refusal = RemovalRules.Against(node, Keyspaces, Placements?.WithoutStandby, members);
        return refusal == KvRefusal.None ? verdict : MemberJudge.Judge(decoded, refusal, members, newMemberId, store);
    }

    /// <inheritdoc/>
    public MemberVerdict ForceRemove(NodeId member) => MemberJudge.Expel(member);

    /// <inheritdoc/>
    public bool IsClusterCommand(ReadOnlySpan<byte> command) => ClusterBooks.IsAbout(command);

    /// <inheritdoc/>
    public void RejectClusterCommand(ByteWriter reply) =>
        KvReply.EncodeRefused(reply, revision: 0, KvRefusal.KeptElsewhere);

    /// <inheritdoc/>
    public void FlushBufferedWrites(IStoreWriter store)
    {
    }

    /// <inheritdoc/>
    public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

    /// <inheritdoc/>
    public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;
}
