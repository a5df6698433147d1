using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Which keyspaces the cluster has beside the first. Counter: kind u8 (0F); format u8 (1) | next shard varuint. Keyspace: kind
/// u8 (10) | name; format u8 (1) | shard varuint | machine varuint | quota varuint | n varuint, n voters: replica u64, node u64. Of one that is spread over several groups the
/// format is 2, and behind that: n varuint, n groups: shard varuint, first slot varuint, last slot varuint. Of one whose groups were split the format is 3, and behind that: n varuint,
/// n splits: parent varuint, child varuint, its first and last slot varuint, stage u8, n varuint, n voters.
/// Of a restored one the format is 4: as format 3, then id u64 | source u64 | has replaced u8 | done u8.
/// With volumes or an erasure code the format is 5; Formats.md has it. Format 6 appends the sites to that.
/// Format 7 appends the policy of automatic splits instead. Format 8 appends the growth to format 7.
/// Told, of a keyspace whose changes are: kind u8 (0F) | name; format u8 (1).
/// </summary>
/// <remarks>Only the machine that keeps the cluster's records is ever asked for any of this.</remarks>
internal sealed class KeyspaceBook(Catalog catalog)
{
    private const byte CounterKind = 0x0F;
    private const byte RecordKind = 0x10;
    private const byte Format = 1;
    private const byte ShardedFormat = 2;
    private const byte SplitFormat = 3;
    private const byte RestoredFormat = 4;
    private const byte VolumesFormat = 5;
    private const byte SitesFormat = 6;
    private const byte AutoSplitFormat = 7;
    private const byte GrowthFormat = 8;

    /// <summary>All records about keyspaces lie from here...</summary>
    public static ReadOnlySpan<byte> Lower => [CounterKind];

    /// <summary>...to before here.</summary>
    public static ReadOnlySpan<byte> Upper => [RecordKind + 1];

    // No name of DeletedKeyspaces begins with 00.
    private static ReadOnlySpan<byte> LockKey => [CounterKind, 0xFF, 0x00];

    /// <summary>The keyspaces; another object after each change.</summary>
    public KeyspaceList List { get; private set; } = KeyspaceList.Empty;

    /// <summary>Reads what it keeps in memory.</summary>
    public void Open(IStoreReader store) => List = ReadAll(store);

    /// <summary>The keyspaces of a store.</summary>
    public static KeyspaceList ReadAll(IStoreReader store)
    {
        KeyspaceList list = ReadKeyspaces(store);
        if (LimitRecords.ReadAll(store) is { IsEmpty: false } limits) { list = list.WithLimits(limits); }
        return store.TryGet(LockKey, out ReadOnlySpan<byte> value)
            ? list.WithLock(new ByteReader(value[1..]).U64())
            : list;
    }

    /// <summary>Writes <see cref="KeyspaceList.LockVersion"/>.</summary>
    public static void WriteLock(IStoreWriter store, ulong lockId)
    {
        var value = new ByteWriter(16);
        value.U8(Format);
        value.U64(lockId);
        store.Put(LockKey, value.Written);
    }

    /// <summary>Changes <see cref="KeyspaceList.LockVersion"/>, unless another command has changed it first.</summary>
    public KvRefusal Lock(KvCommand.KeyspacesLock change, IStoreWriter store)
    {
        if (change.Expected != List.LockVersion) { return KvRefusal.OldAuthRevision; }
        WriteLock(store, change.LockId);
        List = List.WithLock(change.LockId);
        return KvRefusal.None;
    }

    private static KeyspaceList ReadKeyspaces(IStoreReader store)
    {
        ImmutableSortedSet<string> told = ReadTold(store);
        if (!store.TryGet([CounterKind], out ReadOnlySpan<byte> counter)) { return told.IsEmpty ? KeyspaceList.Empty : new(KeyspaceList.Empty.Next, []) { CdcKeyspaces = told }; }
        var reader = new ByteReader(counter);
        byte format = reader.U8();
        var next = new ShardId(reader.VarUInt());
        Invariant.Holds(reader.AtEnd && format == Format, $"a counter of {counter.Length} bytes, format {format}");
        var keyspaces = new List<Keyspace>();
        using ICursor cursor = store.OpenCursor([RecordKind], [RecordKind + 1]);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { keyspaces.Add(Read(cursor.Key, cursor.Value)); }
        return new KeyspaceList(next, keyspaces) { CdcKeyspaces = told };
    }

    /// <summary>Writes the keyspaces of a new cluster.</summary>
    public static void WriteAll(IStoreWriter store, IReadOnlyCollection<Keyspace> keyspaces)
    {
        if (keyspaces.Count == 0) { return; }
        WriteCounter(store, new(keyspaces.SelectMany(static keyspace => keyspace.AllShards).Max().Value + 1));
        foreach (Keyspace keyspace in keyspaces) { Write(store, keyspace); }
    }

    /// <summary>Creates a keyspace; its group begins with the voters of this one.</summary>
    /// <param name="create">What is asked for.</param>
    /// <param name="command">The command that it came in.</param>
    /// <param name="store">The store.</param>
    /// <param name="created">The keyspace, unless refused.</param>
    public KvRefusal Create(KvCommand.KeyspaceCreate create, in CommittedCommand command, IStoreWriter store, out Keyspace? created)
    {
        created = null;
        if (!create.Erasure.IsNone && command.Level < FeatureLevel.ObjectKeyspaces) { return KvRefusal.Malformed; }
        if (!MayHave(create.AutoSplit, create.Groups > 1, command.Level)) { return KvRefusal.Malformed; }
        if (Check(create.Name, create.QuotaBytes) is var refusal && refusal != KvRefusal.None) { return refusal; }
        if (create.Restore is not null && !MayRestore(create, command.Level)) { return KvRefusal.Malformed; }
        Keyspace? holder = List.FindIncludingRestoring(create.Name);
        if (create.Restore is { } again && holder?.Restore?.Id == again.Id)
        {
            created = holder;
            return KvRefusal.None;
        }

        if (holder is { IsRestoring: true } && create.Restore is null) { return KvRefusal.Restoring; }
        bool isTaken = holder is { IsRestoring: false } && holder.Shard.Value != create.Replaces;
        if (create.Name == KeyspaceRules.DefaultName || isTaken) { return KvRefusal.KeyspaceExists; }
        int most = command.Level >= FeatureLevel.ManyKeyspaces ? KeyspaceRules.MaxKeyspaces : KeyspaceRules.MaxKeyspacesBefore;
        int others = List.ShardCount - (holder?.AllShards.Count() ?? 0);
        if (others + Math.Max(1L, create.Groups) + create.Sites.Length > most) { return KvRefusal.TooManyKeyspaces; }
        if (catalog.Find(create.Machine) is not { } kind || command.Level < kind.Level) { return KvRefusal.KeyspaceKind; }
        if (create.Groups > 1 && (kind.Slots is null || command.Level < kind.ShardedLevel)) { return KvRefusal.KeyspaceKind; }
        if (!create.Erasure.IsNone && kind.Volumes is null) { return KvRefusal.KeyspaceKind; }
        if (!create.Sites.IsEmpty && !kind.AllowsSites) { return KvRefusal.KeyspaceKind; }
        if (holder is not null) { Remove(holder, store); }
        bool hasReplaced = holder is { IsRestoring: false } or { Restore.HasReplaced: true };
        created = new Keyspace(create.Name, List.Next, kind.Id, command.Voters, create.QuotaBytes)
        {
            Groups = GroupsOf(create),
            Erasure = create.Erasure,
            AutoSplit = create.AutoSplit,
            Restore = create.Restore is { } restore ? restore with { HasReplaced = hasReplaced } : null,
        };
        List = List.With(created);
        WriteCounter(store, List.Next);
        Write(store, created);
        return KvRefusal.None;
    }

    /// <summary>Lets clients find a keyspace that a restore has filled, or deletes an unfinished one.</summary>
    public KvRefusal EndRestore(
        KvCommand.KeyspaceRestoreEnd end, in CommittedCommand command, IStoreWriter store, out Keyspace? ended)
    {
        ended = List.FindIncludingRestoring(end.Name);
        if (ended?.Restore is not { } restore || restore.Id != end.Id) { return KvRefusal.KeyspaceNotFound; }
        if (restore.IsDone) { return end.IsComplete ? KvRefusal.None : KvRefusal.KeyspaceExists; }
        if (!end.IsComplete)
        {
            Remove(ended, store);
            return KvRefusal.None;
        }

        Change(ended with { Restore = restore with { IsDone = true } }, store);
        if (end.IsTold) { _ = Tell(new(end.Name, IsTold: true), command, store, out _); }
        return KvRefusal.None;
    }

    /// <summary>Changes a keyspace's options.</summary>
    public KvRefusal Update(KvCommand.KeyspaceUpdate update, IStoreWriter store, out Keyspace? updated)
    {
        KvRefusal refusal = Find(update.Name, update.QuotaBytes, out updated);
        if (refusal != KvRefusal.None) { return refusal; }
        Keyspace changed = updated! with { QuotaBytes = update.QuotaBytes };
        updated = changed;
        Write(store, changed);
        List = List.With(changed);
        return KvRefusal.None;
    }

    /// <summary>Changes when a keyspace splits its shards by itself.</summary>
    public KvRefusal SetAutoSplit(
        KvCommand.KeyspaceAutoSplit change, int level, IStoreWriter store, out Keyspace? changed)
    {
        KvRefusal refusal = Find(change.Name, quotaBytes: 0, out changed);
        if (level < FeatureLevel.AutomaticSplits) { return KvRefusal.Malformed; }
        if (refusal != KvRefusal.None) { return refusal; }
        SplitPolicy policy = change.AppliedTo(changed!.AutoSplit);
        if (!MayHave(policy, changed.IsSharded || changed.TargetShardCount > 0, level)) { return KvRefusal.Malformed; }
        Change(changed with { AutoSplit = policy }, store);
        return KvRefusal.None;
    }

    /// <summary>Begins, changes or stops the growth of a keyspace.</summary>
    public KvRefusal Grow(KvCommand.KeyspaceGrow grow, int level, IStoreWriter store, out Keyspace? found)
    {
        KvRefusal refusal = Find(grow.Name, quotaBytes: 0, out found);
        if (level < FeatureLevel.KeyspaceGrowth) { return KvRefusal.Malformed; }
        if (refusal != KvRefusal.None) { return refusal; }
        if (catalog.Find(found!.Machine)?.Slots is null || found.HasSites || List.CdcKeyspaces.Contains(grow.Name))
        {
            return KvRefusal.KeyspaceKind;
        }

        // A split that has begun cannot be called off.
        int present = found.AllShards.Count();
        int wanted = Math.Max(grow.Shards, present);
        if (List.ShardCount + wanted - present > KeyspaceRules.MaxKeyspaces) { return KvRefusal.TooManyKeyspaces; }
        SplitPolicy policy =
            found is { IsSharded: false, TargetShardCount: 0 } ? SplitPolicy.Standard : found.AutoSplit;
        if (wanted == found.Shards.Count()) { EndGrowth(found, store); }
        else { Change(found with { TargetShardCount = wanted, AutoSplit = policy }, store); }
        return KvRefusal.None;
    }

    /// <summary>Applies a step of a keyspace's growth. Returns the split to begin, or null.</summary>
    public (ShardId Shard, int Slot)? Grow(PlacementChange.Growth growth, IStoreWriter store)
    {
        if (List.Find(growth.Keyspace) is not { TargetShardCount: > 0, ActiveSplit: null } keyspace) { return null; }
        if (!keyspace.IsSharded)
        {
            keyspace = keyspace with
            {
                ConvertedPercent = growth.Percent,
                LostMembersBeforeSharding = growth.LostCount,
            };
            Change(keyspace, store);
        }

        if (growth.Step == GrowthStep.Progress) { return null; }
        bool maySplit = growth.Step == GrowthStep.Advance && List.ShardCount < KeyspaceRules.MaxKeyspaces;
        if (maySplit && NextSplit(keyspace) is { } next) { return next; }
        EndGrowth(keyspace, store);
        return null;
    }

    /// <summary>Changes the limits of a keyspace: also of the default one, and of one that a restore fills.</summary>
    public KvRefusal SetLimits(KvCommand.KeyspaceSetLimits change, int level, IStoreWriter store, out Keyspace? limited)
    {
        limited = change.Name == KeyspaceRules.DefaultName
            ? Catalog.DefaultKeyspace
            : List.FindIncludingRestoring(change.Name);
        KeyspaceLimits limits = change.AppliedTo(List.LimitsOf(change.Name));
        if (level < FeatureLevel.KeyspaceLimits || !limits.IsValid()) { return KvRefusal.Malformed; }
        if (limited is null) { return KvRefusal.KeyspaceNotFound; }
        LimitRecords.Write(store, change.Name, limits);
        List = List.WithLimits(
            limits == KeyspaceLimits.None ? List.Limits.Remove(change.Name) : List.Limits.SetItem(change.Name, limits));
        return KvRefusal.None;
    }

    /// <summary>Begins or ends to tell a keyspace's changes. It has a record of its own, since the first shard has no other, and members of older builds read those.</summary>
    public KvRefusal Tell(KvCommand.KeyspaceTell tell, in CommittedCommand command, IStoreWriter store, out Keyspace? told)
    {
        told = tell.Name == KeyspaceRules.DefaultName ? new(tell.Name, ShardId.First, Catalog.KeyValue.Id, [], QuotaBytes: 0) : List.Find(tell.Name);
        if (told is null) { return KvRefusal.KeyspaceNotFound; }
        bool hasChanges = told is { DataRole.IsOnlyDataShard: true, TargetShardCount: 0 }
            && catalog.Find(told.Machine) is { HasChanges: true };
        if (command.Level < FeatureLevel.ChangeTopics || !hasChanges) { return KvRefusal.KeyspaceKind; }
        if (List.CdcKeyspaces.Contains(tell.Name) == tell.IsTold) { return KvRefusal.None; }
        if (tell.IsTold) { store.Put(ToldKeyOf(tell.Name), [Format]); }
        else { store.Delete(ToldKeyOf(tell.Name)); }
        List =
            List.WithCdcKeyspaces(tell.IsTold ? List.CdcKeyspaces.Add(tell.Name) : List.CdcKeyspaces.Remove(tell.Name));
        return KvRefusal.None;
    }

    /// <summary>Deletes a keyspace. Its shard's number stays used up.</summary>
    public KvRefusal Delete(KvCommand.KeyspaceDelete delete, int level, IStoreWriter store, out Keyspace? deleted)
    {
        KvRefusal refusal = Find(delete.Name, quotaBytes: 0, out deleted);
        if (refusal is not (KvRefusal.None or KvRefusal.Restoring)) { return refusal; }
        Remove(deleted!, store);
        if (catalog.Find(delete.Name) is not null) { DeletedKeyspaces.Note(store, delete.Name, level); }
        return KvRefusal.None;
    }

    /// <summary>Begins to split a group. The new shard's number, its slots and its first voters are fixed here, once.</summary>
    /// <param name="split">What is asked for.</param>
    /// <param name="voters">Fresh ids on the nodes of the group's voters; none if its members are changing.</param>
    /// <param name="store">The store.</param>
    /// <param name="begun">The split, unless refused.</param>
    public KvRefusal Split(KvCommand.ShardSplit split, ImmutableArray<ReplicaLocation> voters, IStoreWriter store, out GroupSplit? begun)
    {
        begun = null;
        var parent = new ShardId(split.Shard);
        Keyspace? keyspace = List.Find(parent);
        if (keyspace is not ({ IsSharded: true } or { TargetShardCount: > 0 })) { return KvRefusal.ShardNotFound; }
        if (keyspace.IsRestoring) { return KvRefusal.Restoring; }
        SlotRange slots = keyspace.SlotsOf(parent);
        int slot = split.Slot > 0 ? split.Slot : (slots.First + slots.Last + 1) / 2;
        if (keyspace.ActiveSplit is not null || voters.IsEmpty) { return KvRefusal.ShardBusy; }
        if (!keyspace.IsSharded)
        {
            (slots, slot) = (SlotRange.Part(0, 1), NextSplit(keyspace)!.Value.Slot);
            if (keyspace.ConvertedPercent < 100) { return KvRefusal.ShardBusy; }
            if (split.Slot > 0 && split.Slot != slot) { return KvRefusal.ShardBusy; }
        }

        if (slot <= Math.Max(1, slots.First) || slot > slots.Last) { return KvRefusal.ShardSlot; } // Slot 0 alone is what groups have that are no part of several.
        if (List.ShardCount >= KeyspaceRules.MaxKeyspaces) { return KvRefusal.TooManyKeyspaces; }
        begun = new(parent, new(List.Next, slots with { First = slot }), voters);
        Change(keyspace with { Splits = keyspace.Splits.Add(begun) }, store);
        WriteCounter(store, List.Next);
        return KvRefusal.None;
    }

    /// <summary>A group tells how far its split has come. Whoever is late says nothing new.</summary>
    /// <param name="told">The stage that the split has reached.</param>
    /// <param name="keepsVoters">True if a standby member may still need the new shard's initial voters.</param>
    /// <param name="store">The store.</param>
    public void HeardOfSplit(PlacementChange.Split told, bool keepsVoters, IStoreWriter store)
    {
        if (List.Find(told.Child) is not { ActiveSplit: { } last } keyspace || last.Child.Shard != told.Child)
        {
            return;
        }

        Keyspace? changed = (last.Stage, told.Stage) switch
        {
            (SplitStage.Begun, SplitStage.Refused) => keyspace with { Splits = keyspace.Splits.Remove(last) },
            (SplitStage.Begun, SplitStage.Made) => keyspace.AfterSplit(),
            (SplitStage.Made, SplitStage.Held) => keyspace with
            {
                Splits = keyspace.Splits.Replace(
                    last, last with { Stage = SplitStage.Held, Voters = keepsVoters ? last.Voters : [] }),
            },
            (SplitStage.Held, SplitStage.Done) => keyspace with { Splits = keyspace.Splits.Replace(last, last with { Stage = SplitStage.Done }) },
            _ => null,
        };
        if (changed is not null) { Change(changed, store); }
    }

    /// <summary>Adds a volume, if the keyspace's kind has volumes and the cluster may have another shard.</summary>
    public void AddVolume(
        Keyspace keyspace, ErasureScheme code, ImmutableArray<ReplicaLocation> voters, IStoreWriter store)
    {
        if (List.ShardCount >= KeyspaceRules.MaxKeyspaces) { return; }
        if (catalog.Find(keyspace.Machine)?.Volumes is not { } kind) { return; }
        Change(keyspace with { Volumes = keyspace.Volumes.Add(new(List.Next, kind.Id, voters, code)) }, store);
        WriteCounter(store, List.Next);
    }

    /// <summary>Stores a keyspace whose sites have changed.</summary>
    public void SetSites(Keyspace keyspace, IStoreWriter store)
    {
        Change(keyspace, store);
        WriteCounter(store, List.Next);
    }

    private (ShardId Shard, int Slot)? NextSplit(Keyspace keyspace) =>
        GrowthPlan.NextSplit(keyspace, catalog.Find(keyspace.Machine)!.Slots!);

    private void EndGrowth(Keyspace keyspace, IStoreWriter store)
    {
        SplitPolicy policy = keyspace.IsSharded ? keyspace.AutoSplit : default;
        Change(keyspace with { TargetShardCount = 0, ConvertedPercent = 0, AutoSplit = policy }, store);
    }

    private void Change(Keyspace keyspace, IStoreWriter store)
    {
        List = List.With(keyspace);
        Write(store, keyspace);
    }

    // A later keyspace of that name begins without a change topic and without limits.
    private void Remove(Keyspace keyspace, IStoreWriter store)
    {
        store.Delete(KeyOf(keyspace.Name));
        if (List.CdcKeyspaces.Contains(keyspace.Name)) { store.Delete(ToldKeyOf(keyspace.Name)); }
        if (List.Limits.ContainsKey(keyspace.Name)) { LimitRecords.Write(store, keyspace.Name, KeyspaceLimits.None); }
        List = List.Without(keyspace);
    }

    private ImmutableArray<KeyspaceGroup> GroupsOf(KvCommand.KeyspaceCreate create) => create.Groups <= 1 ? [] :
    [
        .. Enumerable.Range(0, create.Groups).Select(i => new KeyspaceGroup(
            new(List.Next.Value + (ulong)i),
            create.Slots.IsEmpty ? SlotRange.Part(i, create.Groups) : create.Slots[i])),
    ];

    private static bool MayHave(SplitPolicy policy, bool isSharded, int level) => !policy.IsEnabled
        || (isSharded && level >= FeatureLevel.AutomaticSplits && policy is { Bytes: >= 0, BytesPerSecond: >= 0 });

    private static bool MayRestore(KvCommand.KeyspaceCreate create, int level) => level >= FeatureLevel.LiveRestore
        && (create.Slots.IsEmpty
            || (create.Slots.Length == create.Groups && KeyspaceRules.CoverAllSlots(create.Slots)));

    private KvRefusal Find(string name, long quotaBytes, out Keyspace? found)
    {
        found = null;
        if (Check(name, quotaBytes) is var refusal && refusal != KvRefusal.None) { return refusal; }
        if (name == KeyspaceRules.DefaultName) { return KvRefusal.KeyspaceIsDefault; }
        found = List.FindIncludingRestoring(name);
        return found is null ? KvRefusal.KeyspaceNotFound : found.IsRestoring ? KvRefusal.Restoring : KvRefusal.None;
    }

    private static KvRefusal Check(string name, long quotaBytes) =>
        !KeyspaceRules.IsName(name) ? KvRefusal.KeyspaceName
        : quotaBytes < 0 ? KvRefusal.KeyspaceQuota
        : KvRefusal.None;

    // A name is ASCII: Check has seen to it.
    private static byte[] KeyOf(string name) => [RecordKind, .. Encoding.ASCII.GetBytes(name)];

    private static byte[] ToldKeyOf(string name) => [CounterKind, .. Encoding.ASCII.GetBytes(name)];

    private static ImmutableSortedSet<string> ReadTold(IStoreReader store)
    {
        ImmutableSortedSet<string> told = KeyspaceList.Empty.CdcKeyspaces;
        using ICursor cursor = store.OpenCursor([CounterKind, 0], DeletedKeyspaces.Lower);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next()) { told = told.Add(Encoding.ASCII.GetString(cursor.Key[1..])); }
        return told;
    }

    private static void WriteCounter(IStoreWriter store, ShardId next)
    {
        var value = new ByteWriter(16);
        value.U8(Format);
        value.VarUInt(next.Value);
        store.Put([CounterKind], value.Written);
    }

    private static void Write(IStoreWriter store, Keyspace keyspace)
    {
        var value = new ByteWriter(64);
        byte format = keyspace.HasSites ? SitesFormat
            : keyspace.TargetShardCount > 0 || keyspace.LostMembersBeforeSharding > 0 ? GrowthFormat
            : keyspace.AutoSplit.IsEnabled ? AutoSplitFormat
            : !keyspace.Volumes.IsEmpty || !keyspace.Erasure.IsNone ? VolumesFormat
            : keyspace.Restore is not null ? RestoredFormat
            : !keyspace.Splits.IsEmpty ? SplitFormat
            : keyspace.IsSharded ? ShardedFormat : Format;
        value.U8(format);
        value.VarUInt(keyspace.Shard.Value);
        value.VarUInt((ulong)keyspace.Machine);
        value.VarUInt((ulong)keyspace.QuotaBytes);
        WriteVoters(value, keyspace.Voters);
        if (format >= ShardedFormat) { value.VarUInt((ulong)keyspace.Groups.Length); }
        foreach ((ShardId shard, SlotRange slots) in keyspace.Groups)
        {
            value.VarUInt(shard.Value);
            value.VarUInt((ulong)slots.First);
            value.VarUInt((ulong)slots.Last);
        }

        if (format >= SplitFormat) { value.VarUInt((ulong)keyspace.Splits.Length); }
        foreach (GroupSplit split in keyspace.Splits)
        {
            value.VarUInt(split.Parent.Value);
            value.VarUInt(split.Child.Shard.Value);
            value.VarUInt((ulong)split.Child.Slots.First);
            value.VarUInt((ulong)split.Child.Slots.Last);
            value.U8((byte)split.Stage);
            WriteVoters(value, split.Voters);
        }

        if (format >= VolumesFormat) { value.Bool(keyspace.Restore is not null); }
        if (keyspace.Restore is { } restore)
        {
            value.U64(restore.Id);
            value.U64(restore.Source);
            value.Bool(restore.HasReplaced);
            value.Bool(restore.IsDone);
        }

        if (format >= VolumesFormat) { VolumeCodec.Write(value, keyspace); }
        if (format == SitesFormat) { SiteCodec.Write(value, keyspace); }
        if (format >= AutoSplitFormat) { AutoSplitCodec.Write(value, keyspace.AutoSplit); }
        if (format == GrowthFormat)
        {
            value.VarUInt((ulong)keyspace.TargetShardCount);
            value.VarUInt((ulong)keyspace.ConvertedPercent);
            value.VarUInt((ulong)keyspace.LostMembersBeforeSharding);
        }

        store.Put(KeyOf(keyspace.Name), value.Written);
    }

    public static void WriteVoters(ByteWriter value, ImmutableArray<ReplicaLocation> voters)
    {
        value.VarUInt((ulong)voters.Length);
        foreach ((ReplicaId replica, NodeId node) in voters)
        {
            value.U64(replica.Value);
            value.U64(node.Value);
        }
    }

    public static ImmutableArray<ReplicaLocation> ReadVoters(ref ByteReader reader)
    {
        ImmutableArray<ReplicaLocation>.Builder voters = ImmutableArray.CreateBuilder<ReplicaLocation>(reader.ReadCount(reader.Remaining / 16));
        while (voters.Count < voters.Capacity) { voters.Add(new(new(reader.U64()), new(reader.U64()))); }
        return voters.MoveToImmutable();
    }

    private static Keyspace Read(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        byte format = reader.U8();
        var shard = new ShardId(reader.VarUInt());
        int machine = reader.ReadCount(int.MaxValue);
        long quota = (long)reader.VarUInt();
        ImmutableArray<ReplicaLocation> voters = ReadVoters(ref reader);
        int groupCount = format >= ShardedFormat ? reader.ReadCount(reader.Remaining / 3) : 0;
        ImmutableArray<KeyspaceGroup>.Builder groups = ImmutableArray.CreateBuilder<KeyspaceGroup>(groupCount);
        for (int i = 0; i < groupCount; i++) { groups.Add(new(new(reader.VarUInt()), new(reader.ReadCount(SlotRange.Count), reader.ReadCount(SlotRange.Count)))); }
        int splitCount = format >= SplitFormat ? reader.ReadCount(reader.Remaining / 6) : 0;
        ImmutableArray<GroupSplit>.Builder splits = ImmutableArray.CreateBuilder<GroupSplit>(splitCount);
        for (int i = 0; i < splitCount; i++)
        {
            var parent = new ShardId(reader.VarUInt());
            var child = new KeyspaceGroup(new(reader.VarUInt()), new(reader.ReadCount(SlotRange.Count), reader.ReadCount(SlotRange.Count)));
            var stage = (SplitStage)reader.U8();
            splits.Add(new(parent, child, ReadVoters(ref reader)) { Stage = stage });
        }

        KeyspaceRestore? restore = format == RestoredFormat || (format >= VolumesFormat && reader.Bool())
            ? new(reader.U64(), reader.U64()) { HasReplaced = reader.Bool(), IsDone = reader.Bool() }
            : null;
        var keyspace = new Keyspace(Encoding.ASCII.GetString(key[1..]), shard, machine, voters, quota)
        {
            Groups = groups.MoveToImmutable(),
            Splits = splits.MoveToImmutable(),
            Restore = restore,
        };
        if (format >= VolumesFormat) { keyspace = VolumeCodec.Read(ref reader, keyspace); }
        if (format == SitesFormat) { keyspace = SiteCodec.Read(ref reader, keyspace); }
        if (format >= AutoSplitFormat) { keyspace = keyspace with { AutoSplit = AutoSplitCodec.Read(ref reader) }; }
        if (format == GrowthFormat)
        {
            keyspace = keyspace with
            {
                TargetShardCount = reader.ReadCount(int.MaxValue),
                ConvertedPercent = reader.ReadCount(100),
                LostMembersBeforeSharding = reader.ReadCount(int.MaxValue),
            };
        }

        Invariant.Holds(
            reader.AtEnd && format is >= Format and <= GrowthFormat,
            $"a keyspace of {value.Length} bytes, format {format}");
        return keyspace;
    }
}
