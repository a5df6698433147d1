using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

// Payload: format u8 (1) | kind u8 | body. Formats.md has the bodies and a worked example.
public abstract partial record KvCommand
{
    internal const byte Format = 1;

    // The fewest bytes that an element of a list takes: bounds a list before it is allocated.
    private const int LeastCompareBytes = 6;
    private const int LeastOpBytes = 3;

    internal enum Kind : byte
    {
        Put = 1,
        DeleteRange = 2,
        Range = 3,
        Txn = 4,
        Compact = 5,
        LeaseGrant = 6,
        LeaseRevoke = 7,
        LeaseRenew = 8,

        // Of users: 40 to 69.
        From = 40,
        AuthEnable = 41,
        AuthDisable = 42,
        UserAdd = 43,
        UserDelete = 44,
        UserSetPassword = 45,
        UserGrantRole = 46,
        UserRevokeRole = 47,
        RoleAdd = 48,
        RoleDelete = 49,
        RoleGrant = 50,
        RoleRevoke = 51,
        TokenAdd = 52,
        TokenRenew = 53,
        KeyspaceGrantSet = 54,
        ClusterLock = 55,
        VerifierSet = 56,
        UsersCopy = 57,
        TrustSet = 58,
        KeyspacesLock = 59,
        PublicBucketSet = 60,
        PasswordChange = 61,
        PasswordRetire = 62,
        AccessKeySet = 63,
        Alarm = 70,
        CheckBegin = 71,
        CheckReport = 72,
        KeyspaceCreate = 90,
        KeyspaceUpdate = 91,
        KeyspaceDelete = 92,
        KeyspaceCreateOfKind = 93,
        KeyspaceTell = 94,
        KeyspaceCreateSpread = 95,
        KeyspaceGrow = 96,
        KeyspaceCreatePlaced = 97,
        KeyspaceCopies = 98,
        ShardSplit = 99,
        KeyspaceRestoreBegin = 105,
        KeyspaceRestoreEnd = 106,
        KeyspaceCreateCoded = 107,
        KeyspaceCreateSites = 108,
        KeyspaceSites = 109,
        KeyspaceLabel = 112,
        KeyspaceCreateTied = 113,
        KeyspaceSetLimits = 111,
        KeyspaceAutoSplit = 114,
        KeyspaceCreateSplitting = 115,

        // 80 to 89: members.
        MemberAdd = 80,
        MemberPromote = 81,
        MemberRemove = 82,
        MemberUpdate = 83,
        MemberPublish = 84,
        MemberSeed = 85,
        MemberSetMode = 86,

        // For the cluster group alone; ScheduleBook and SeedBook read them.
        SeedProgress = 116,
        BackupSchedule = 110,
        Reset = 117,
    }

    [Flags]
    private enum PutFlags : byte
    {
        PrevKv = 1,
        IgnoreValue = 2,
        IgnoreLease = 4,
        All = 7,
    }

    /// <summary>Appends a put without building one: the hot path of a door.</summary>
    /// <param name="writer">Gets the payload appended.</param>
    /// <param name="key">See <see cref="Put"/>; copied, as the value is.</param>
    /// <param name="value">See <see cref="Put"/>.</param>
    /// <param name="lease">See <see cref="Put.Lease"/>.</param>
    /// <param name="prevKv">See <see cref="Put.PrevKv"/>.</param>
    /// <param name="ignoreValue">See <see cref="Put.IgnoreValue"/>.</param>
    /// <param name="ignoreLease">See <see cref="Put.IgnoreLease"/>.</param>
    public static void EncodePut(
        ByteWriter writer,
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> value,
        long lease = 0,
        bool prevKv = false,
        bool ignoreValue = false,
        bool ignoreLease = false)
    {
        writer.U8(Format);
        WritePut(writer, new PutFields(key, value, lease, prevKv, ignoreValue, ignoreLease));
    }

    /// <summary>Appends the command's payload.</summary>
    /// <remarks>A transaction too deep or with a <see cref="NoRequest"/> is a bug of the caller: ask <see cref="RequestChecks"/> first.</remarks>
    public void Encode(ByteWriter writer)
    {
        writer.U8(Format);
        Write(writer, this, depth: 1);
    }

    /// <summary>Reads a payload. Never throws on content.</summary>
    /// <param name="payload">The command's memory refers to it: leave it unchanged as long as the command is used.</param>
    /// <param name="command">The command, not checked by <see cref="RequestChecks"/> yet.</param>
    /// <returns>False if the payload is malformed, of a newer format or nested too deep.</returns>
    public static bool TryDecode(ReadOnlyMemory<byte> payload, [NotNullWhen(true)] out KvCommand? command)
    {
        var reader = new ByteReader(payload.Span);
        command = reader.U8() == Format ? Read(ref reader, payload, depth: 1) : null;
        if (!reader.AtEnd) { command = null; }
        return command is not null;
    }

    /// <summary>What a payload says it is, whoever sends it, without reading the rest; no value of <see cref="Kind"/> if it cannot be told.</summary>
    internal static Kind KindOf(ReadOnlySpan<byte> payload) => Unwrap(payload, out _) is [Format, byte kind, ..] ? (Kind)kind : default;

    /// <summary>Reads a payload that is a put, without building one.</summary>
    internal static bool TryReadPut(ReadOnlySpan<byte> payload, out PutFields put)
    {
        var reader = new ByteReader(payload);
        put = default;
        if (reader.U8() != Format || (Kind)reader.U8() != Kind.Put) { return false; }
        put = ReadPut(ref reader);
        return reader.AtEnd;
    }

    /// <summary>True if a payload deletes a range of keys, not one.</summary>
    internal static bool DeletesRange(ReadOnlySpan<byte> payload)
    {
        var reader = new ByteReader(payload);
        if (reader.U8() != Format || (Kind)reader.U8() != Kind.DeleteRange) { return false; }
        reader.U8();
        reader.Bytes();
        return !reader.Bytes().IsEmpty;
    }

    /// <summary>Reads a payload that renews a lease, without building one.</summary>
    internal static bool TryReadRenewal(ReadOnlySpan<byte> payload, out long id)
    {
        var reader = new ByteReader(payload);
        id = 0;
        if (reader.U8() != Format || (Kind)reader.U8() != Kind.LeaseRenew) { return false; }
        id = reader.VarInt();
        return reader.AtEnd;
    }

    /// <summary>
    /// Reads a payload that is a transaction which puts one key if one condition on one key holds, and else reads at most, without building one. False of any other, and of
    /// what <see cref="RequestChecks"/> refuses for its condition or its range.
    /// </summary>
    internal static bool TryReadGuardedPut(ReadOnlyMemory<byte> payload, out KvCompare condition, out PutFields put)
    {
        var reader = new ByteReader(payload.Span);
        condition = default;
        put = default;
        if (reader.U8() != Format || (Kind)reader.U8() != Kind.Txn || reader.VarUInt() != 1) { return false; }
        condition = ReadCompare(ref reader, payload);
        if (condition.Key.IsEmpty || !condition.RangeEnd.IsEmpty || reader.VarUInt() != 1 || (Kind)reader.U8() != Kind.Put) { return false; }
        put = ReadPut(ref reader);
        switch (reader.VarUInt())
        {
            case 0: return reader.AtEnd;
            case 1 when (Kind)reader.U8() == Kind.Range: return RequestChecks.Check(ReadQuery(ref reader, payload)) == KvRefusal.None && reader.AtEnd;
            default: return false;
        }
    }

    private static void Write(ByteWriter writer, KvCommand command, int depth)
    {
        switch (command)
        {
            case Put put:
                WritePut(writer, new PutFields(put));
                break;
            case DeleteRange delete:
                writer.U8((byte)Kind.DeleteRange);
                writer.Bool(delete.PrevKv);
                writer.Bytes(delete.Key.Span);
                writer.Bytes(delete.RangeEnd.Span);
                break;
            case Range range:
                writer.U8((byte)Kind.Range);
                WriteQuery(writer, range.Query);
                break;
            case Txn txn:
                Invariant.Holds(depth <= MaxTxnDepth, $"a transaction at level {depth}");
                writer.U8((byte)Kind.Txn);
                WriteTxn(writer, txn, depth);
                break;
            case Compact compact:
                writer.U8((byte)Kind.Compact);
                writer.VarInt(compact.Revision);
                writer.Bool(compact.Physical);
                break;
            case LeaseGrant grant:
                writer.U8((byte)Kind.LeaseGrant);
                writer.VarInt(grant.Id);
                writer.VarInt(grant.Seconds);
                break;
            case LeaseRevoke revoke:
                writer.U8((byte)Kind.LeaseRevoke);
                writer.VarInt(revoke.Id);
                break;
            case LeaseRenew renew:
                writer.U8((byte)Kind.LeaseRenew);
                writer.VarInt(renew.Id);
                break;
            case Auth auth:
                WriteAuth(writer, auth);
                break;
            case Alarm alarm:
                writer.U8((byte)Kind.Alarm);
                writer.Bool(alarm.Raise);
                writer.U64(alarm.Member);
                writer.VarInt((int)alarm.Type);
                break;
            case CheckBegin begin:
                writer.U8((byte)Kind.CheckBegin);
                writer.VarUInt((ulong)begin.HashFormat);
                break;
            case CheckReport report:
                writer.U8((byte)Kind.CheckReport);
                writer.VarUInt(report.At.Value);
                report.Report.Write(writer);
                break;
            case KeyspaceRestoreEnd end:
                writer.U8((byte)Kind.KeyspaceRestoreEnd);
                writer.Text(end.Name);
                writer.U64(end.Id);
                writer.Bool(end.IsComplete);
                writer.Bool(end.IsTold);
                break;
            case KeyspaceSites sites:
                writer.U8((byte)Kind.KeyspaceSites);
                SiteCodec.WriteChange(writer, sites);
                break;
            case KeyspaceCreate placed when placed.Copies > 0 || placed.Restore is not null || !placed.Erasure.IsNone
                || !placed.Sites.IsEmpty || placed.Label.Length > 0 || placed.AutoSplit.IsEnabled:
                if (placed.AutoSplit.IsEnabled)
                {
                    writer.U8((byte)Kind.KeyspaceCreateSplitting);
                    AutoSplitCodec.Write(writer, placed.AutoSplit);
                }

                if (placed.Label.Length > 0)
                {
                    writer.U8((byte)Kind.KeyspaceCreateTied);
                    writer.Text(placed.Label);
                }

                if (!placed.Sites.IsEmpty)
                {
                    writer.U8((byte)Kind.KeyspaceCreateSites);
                    SiteCodec.WriteCreation(writer, placed);
                }

                if (!placed.Erasure.IsNone)
                {
                    writer.U8((byte)Kind.KeyspaceCreateCoded);
                    VolumeCodec.WriteErasure(writer, placed.Erasure);
                }

                writer.U8((byte)(placed.Restore is null ? Kind.KeyspaceCreatePlaced : Kind.KeyspaceRestoreBegin));
                writer.VarUInt((ulong)placed.Groups);
                writer.VarUInt((ulong)placed.Machine);
                writer.Text(placed.Name);
                writer.VarInt(placed.QuotaBytes);
                writer.VarUInt((ulong)placed.Copies);
                writer.VarUInt((ulong)placed.Places.Length);
                foreach (NodeId place in placed.Places) { writer.U64(place.Value); }
                if (placed.Restore is not null) { RestoreCodec.WriteBegin(writer, placed); }
                break;
            case KeyspaceCopies copies:
                writer.U8((byte)Kind.KeyspaceCopies);
                writer.Text(copies.Name);
                writer.VarUInt((ulong)copies.Copies);
                break;
            case KeyspaceLabel tie:
                writer.U8((byte)Kind.KeyspaceLabel);
                writer.Text(tie.Name);
                writer.Text(tie.Label);
                writer.VarUInt((ulong)tie.Copies);
                break;
            case ShardSplit split:
                writer.U8((byte)Kind.ShardSplit);
                writer.VarUInt(split.Shard);
                writer.VarUInt((ulong)split.Slot);
                break;
            case KeyspaceCreate create:
                bool isEtcd = create.Machine == Catalog.KeyValue.Id; // The first release reads nothing else.
                bool isSharded = create.Groups != 1;
                writer.U8((byte)(isSharded ? Kind.KeyspaceCreateSpread : isEtcd ? Kind.KeyspaceCreate : Kind.KeyspaceCreateOfKind));
                if (isSharded) { writer.VarUInt((ulong)create.Groups); }
                if (isSharded || !isEtcd) { writer.VarUInt((ulong)create.Machine); }
                writer.Text(create.Name);
                writer.VarInt(create.QuotaBytes);
                break;
            case KeyspaceUpdate update:
                writer.U8((byte)Kind.KeyspaceUpdate);
                writer.Text(update.Name);
                writer.VarInt(update.QuotaBytes);
                break;
            case KeyspaceSetLimits limits:
                writer.U8((byte)Kind.KeyspaceSetLimits);
                LimitRecords.WriteChange(writer, limits);
                break;
            case KeyspaceGrow grow:
                writer.U8((byte)Kind.KeyspaceGrow);
                writer.Text(grow.Name);
                writer.VarUInt((ulong)grow.Shards);
                break;
            case KeyspaceAutoSplit change:
                writer.U8((byte)Kind.KeyspaceAutoSplit);
                AutoSplitCodec.WriteChange(writer, change);
                break;
            case KeyspaceTell tell:
                writer.U8((byte)Kind.KeyspaceTell);
                writer.Text(tell.Name);
                writer.Bool(tell.IsTold);
                break;
            case KeyspacesLock change:
                writer.U8((byte)Kind.KeyspacesLock);
                writer.U64(change.Expected);
                writer.U64(change.LockId);
                break;
            case KeyspaceDelete delete:
                writer.U8((byte)Kind.KeyspaceDelete);
                writer.Text(delete.Name);
                break;
            case MemberAdd or MemberPromote or MemberRemove or MemberUpdate or MemberPublish or MemberSeed or MemberSetMode:
                MemberCodec.Write(writer, command);
                break;
            default:
                throw Invariant.Unreachable(command);
        }
    }

    internal static void WritePut(ByteWriter writer, scoped in PutFields put)
    {
        writer.U8((byte)Kind.Put);
        writer.U8((byte)((put.PrevKv ? PutFlags.PrevKv : 0)
            | (put.IgnoreValue ? PutFlags.IgnoreValue : 0)
            | (put.IgnoreLease ? PutFlags.IgnoreLease : 0)));
        writer.VarInt(put.Lease);
        writer.Bytes(put.Key);
        writer.Bytes(put.Value);
    }

    private static void WriteQuery(ByteWriter writer, in RangeQuery query)
    {
        writer.Bytes(query.Key.Span);
        WriteQueryOptions(writer, query);
    }

    // All but the key.
    internal static void WriteQueryOptions(ByteWriter writer, in RangeQuery query)
    {
        writer.Bytes(query.RangeEnd.Span);
        writer.VarInt(query.Limit);
        writer.VarInt(query.Revision);
        writer.VarInt((int)query.SortOrder);
        writer.VarInt((int)query.SortTarget);
        writer.Bool(query.KeysOnly);
        writer.Bool(query.CountOnly);
        writer.VarInt(query.MinModRevision);
        writer.VarInt(query.MaxModRevision);
        writer.VarInt(query.MinCreateRevision);
        writer.VarInt(query.MaxCreateRevision);
    }

    private static void WriteTxn(ByteWriter writer, Txn txn, int depth)
    {
        writer.VarUInt((ulong)txn.Compares.Length);
        foreach (KvCompare compare in txn.Compares)
        {
            KvTxnEncoder.Compare(
                writer, compare.Target, compare.Result, compare.Key.Span, compare.RangeEnd.Span, compare.Number, compare.Value.Span);
        }

        writer.VarUInt((ulong)txn.Success.Length);
        foreach (Op operation in txn.Success) { Write(writer, operation, depth + 1); }
        writer.VarUInt((ulong)txn.Failure.Length);
        foreach (Op operation in txn.Failure) { Write(writer, operation, depth + 1); }
    }

    // Null with a reader that failed or stands before the end; the caller looks at the reader.
    private static KvCommand? Read(ref ByteReader reader, ReadOnlyMemory<byte> payload, int depth)
    {
        var kind = (Kind)reader.U8();
        switch (kind)
        {
            case Kind.Put:
                PutFields put = ReadPut(ref reader);
                ReadOnlyMemory<byte> value = payload[(reader.Offset - put.Value.Length)..reader.Offset];
                return new Put(payload.Slice(put.KeyOffset, put.Key.Length), value)
                {
                    Lease = put.Lease,
                    PrevKv = put.PrevKv,
                    IgnoreValue = put.IgnoreValue,
                    IgnoreLease = put.IgnoreLease,
                };
            case Kind.DeleteRange:
                bool prevKv = reader.Bool();
                return new DeleteRange(Bytes(ref reader, payload), Bytes(ref reader, payload)) { PrevKv = prevKv };
            case Kind.Range:
                return new Range(ReadQuery(ref reader, payload));
            case Kind.Txn:
                return depth <= MaxTxnDepth ? ReadTxn(ref reader, payload, depth) : null;
            case Kind.Compact:
                return depth == 1 ? new Compact(reader.VarInt(), reader.Bool()) : null;
            case Kind.LeaseGrant:
                return depth == 1 ? new LeaseGrant(reader.VarInt(), reader.VarInt()) : null;
            case Kind.LeaseRevoke:
                return depth == 1 ? new LeaseRevoke(reader.VarInt()) : null;
            case Kind.LeaseRenew:
                return depth == 1 ? new LeaseRenew(reader.VarInt()) : null;
            case Kind.Alarm:
                return depth == 1 ? new Alarm(reader.Bool(), reader.U64(), (KvAlarmType)Int32(ref reader)) : null;
            case Kind.CheckBegin:
                return depth == 1 ? new CheckBegin(reader.ReadCount(int.MaxValue)) : null;
            case Kind.CheckReport:
                return depth == 1 ? new CheckReport(new(reader.VarUInt()), StateReport.Read(ref reader)) : null;
            case Kind.KeyspaceCreate:
                return depth == 1 ? new KeyspaceCreate(reader.Text(), reader.VarInt()) : null;
            case Kind.KeyspaceCreateOfKind or Kind.KeyspaceCreateSpread:
                int groups = kind == Kind.KeyspaceCreateSpread ? reader.ReadCount(int.MaxValue) : 1;
                int machine = reader.ReadCount(int.MaxValue);
                return depth == 1 ? new KeyspaceCreate(reader.Text(), reader.VarInt()) { Machine = machine, Groups = groups } : null;
            case Kind.KeyspaceCreatePlaced:
                return depth == 1 ? ReadPlacedCreation(ref reader) : null;
            case Kind.KeyspaceRestoreBegin:
                return depth == 1 ? RestoreCodec.ReadBegin(ReadPlacedCreation(ref reader), ref reader) : null;
            case Kind.KeyspaceCreateCoded:
                return depth == 1 ? ReadCodedCreation(ref reader) : null;
            case Kind.KeyspaceCreateSites:
                return depth == 1 ? ReadSitesCreation(ref reader) : null;
            case Kind.KeyspaceSites:
                return depth == 1 ? SiteCodec.ReadChange(ref reader) : null;
            case Kind.KeyspaceRestoreEnd:
                return depth == 1 ? RestoreCodec.ReadEnd(ref reader) : null;
            case Kind.KeyspaceCopies:
                return depth == 1
                    ? new KeyspaceCopies(reader.Text(), reader.ReadCount(KeyspaceRules.MostCopies))
                    : null;
            case Kind.KeyspaceCreateTied:
                return depth == 1 ? ReadTiedCreation(ref reader) : null;
            case Kind.KeyspaceLabel:
                return depth == 1
                    ? new KeyspaceLabel(reader.Text(), reader.Text(), reader.ReadCount(KeyspaceRules.MostCopies))
                    : null;
            case Kind.ShardSplit:
                return depth == 1 ? new ShardSplit(reader.VarUInt(), reader.ReadCount(SlotRange.Count)) : null;
            case Kind.KeyspaceUpdate:
                return depth == 1 ? new KeyspaceUpdate(reader.Text(), reader.VarInt()) : null;
            case Kind.KeyspaceSetLimits:
                return depth == 1 ? LimitRecords.ReadChange(ref reader) : null;
            case Kind.KeyspaceGrow:
                return depth == 1 ? new KeyspaceGrow(reader.Text(), reader.ReadCount(GrowthPlan.MaxShards)) : null;
            case Kind.KeyspaceAutoSplit:
                return depth == 1 ? AutoSplitCodec.ReadChange(ref reader) : null;
            case Kind.KeyspaceCreateSplitting:
                return depth == 1 ? ReadSplittingCreation(ref reader) : null;
            case Kind.KeyspaceTell:
                return depth == 1 ? new KeyspaceTell(reader.Text(), reader.Bool()) : null;
            case Kind.KeyspacesLock:
                return depth == 1 ? new KeyspacesLock(reader.U64(), reader.U64()) : null;
            case Kind.KeyspaceDelete:
                return depth == 1 ? new KeyspaceDelete(reader.Text()) : null;
            case >= Kind.MemberAdd and <= Kind.MemberSetMode:
                return depth == 1 ? MemberCodec.Read(kind, ref reader) : null;
            default:
                return depth == 1 ? ReadAuth(kind, ref reader, payload) : null;
        }
    }

    private static KeyspaceCreate? ReadSplittingCreation(ref ByteReader reader)
    {
        SplitPolicy policy = AutoSplitCodec.Read(ref reader);
        KeyspaceCreate? inner = (Kind)reader.U8() switch
        {
            Kind.KeyspaceCreateTied => ReadTiedCreation(ref reader),
            Kind.KeyspaceCreatePlaced => ReadPlacedCreation(ref reader),
            Kind.KeyspaceRestoreBegin => RestoreCodec.ReadBegin(ReadPlacedCreation(ref reader), ref reader),
            _ => null,
        };
        return inner is null || !policy.IsEnabled ? null : inner with { AutoSplit = policy };
    }

    private static KeyspaceCreate? ReadTiedCreation(ref ByteReader reader)
    {
        string label = reader.Text();
        KeyspaceCreate? inner = (Kind)reader.U8() switch
        {
            Kind.KeyspaceCreateSites => ReadSitesCreation(ref reader),
            Kind.KeyspaceCreateCoded => ReadCodedCreation(ref reader),
            Kind.KeyspaceCreatePlaced => ReadPlacedCreation(ref reader),
            Kind.KeyspaceRestoreBegin => RestoreCodec.ReadBegin(ReadPlacedCreation(ref reader), ref reader),
            _ => null,
        };
        return inner is null || label.Length == 0 ? null : inner with { Label = label };
    }

    private static KeyspaceCreate? ReadCodedCreation(ref ByteReader reader)
    {
        ErasureScheme erasure = VolumeCodec.ReadErasure(ref reader);
        return erasure.IsValid && ReadInnerCreation(ref reader) is { } inner ? inner with { Erasure = erasure } : null;
    }

    private static KeyspaceCreate? ReadSitesCreation(ref ByteReader reader)
    {
        (SiteQuorums quorums, ImmutableArray<SitePlacement> sites) = SiteCodec.ReadCreation(ref reader);
        return !sites.IsEmpty && ReadInnerCreation(ref reader) is { } inner
            ? inner with { Sites = sites, Quorums = quorums }
            : null;
    }

    private static KeyspaceCreate? ReadInnerCreation(ref ByteReader reader)
    {
        var kind = (Kind)reader.U8();
        if (kind is not (Kind.KeyspaceCreatePlaced or Kind.KeyspaceRestoreBegin)) { return null; }
        KeyspaceCreate create = ReadPlacedCreation(ref reader);
        return kind == Kind.KeyspaceRestoreBegin ? RestoreCodec.ReadBegin(create, ref reader) : create;
    }

    private static KeyspaceCreate ReadPlacedCreation(ref ByteReader reader)
    {
        (int groups, int machine) = (reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue));
        var create = new KeyspaceCreate(reader.Text(), reader.VarInt()) { Machine = machine, Groups = groups, Copies = reader.ReadCount(KeyspaceRules.MostCopies) };
        ImmutableArray<NodeId>.Builder places = ImmutableArray.CreateBuilder<NodeId>();
        for (int left = reader.ReadCount(KeyspaceRules.MostCopies); left > 0; left--) { places.Add(new(reader.U64())); }
        return create with { Places = places.ToImmutable() };
    }

    private static PutFields ReadPut(scoped ref ByteReader reader)
    {
        var flags = (PutFlags)reader.U8();
        long lease = reader.VarInt();
        ReadOnlySpan<byte> key = reader.Bytes();
        int keyOffset = reader.Offset - key.Length;
        ReadOnlySpan<byte> value = reader.Bytes();
        if ((flags & ~PutFlags.All) != 0) { reader.Raw(-1); }
        return new PutFields(
            key,
            value,
            lease,
            prevKv: (flags & PutFlags.PrevKv) != 0,
            ignoreValue: (flags & PutFlags.IgnoreValue) != 0,
            ignoreLease: (flags & PutFlags.IgnoreLease) != 0)
        {
            KeyOffset = keyOffset,
        };
    }

    private static RangeQuery ReadQuery(ref ByteReader reader, ReadOnlyMemory<byte> payload) => new()
    {
        Key = Bytes(ref reader, payload),
        RangeEnd = Bytes(ref reader, payload),
        Limit = reader.VarInt(),
        Revision = reader.VarInt(),
        SortOrder = (KvSortOrder)Int32(ref reader),
        SortTarget = (KvSortTarget)Int32(ref reader),
        KeysOnly = reader.Bool(),
        CountOnly = reader.Bool(),
        MinModRevision = reader.VarInt(),
        MaxModRevision = reader.VarInt(),
        MinCreateRevision = reader.VarInt(),
        MaxCreateRevision = reader.VarInt(),
    };

    private static KvCompare ReadCompare(ref ByteReader reader, ReadOnlyMemory<byte> payload) => new()
    {
        Target = (KvCompareTarget)Int32(ref reader),
        Result = (KvCompareResult)Int32(ref reader),
        Key = Bytes(ref reader, payload),
        RangeEnd = Bytes(ref reader, payload),
        Number = reader.VarInt(),
        Value = Bytes(ref reader, payload),
    };

    private static Txn? ReadTxn(ref ByteReader reader, ReadOnlyMemory<byte> payload, int depth)
    {
        var compares = new KvCompare[reader.ReadCount(reader.Remaining / LeastCompareBytes)];
        for (int i = 0; i < compares.Length; i++) { compares[i] = ReadCompare(ref reader, payload); }

        return ReadOps(ref reader, payload, depth) is { } success && ReadOps(ref reader, payload, depth) is { } failure
            ? new Txn(
                ImmutableCollectionsMarshal.AsImmutableArray(compares),
                ImmutableCollectionsMarshal.AsImmutableArray(success),
                ImmutableCollectionsMarshal.AsImmutableArray(failure))
            : null;
    }

    private static Op[]? ReadOps(ref ByteReader reader, ReadOnlyMemory<byte> payload, int depth)
    {
        var operations = new Op[reader.ReadCount(reader.Remaining / LeastOpBytes)];
        for (int i = 0; i < operations.Length; i++)
        {
            if (Read(ref reader, payload, depth + 1) is not Op operation || reader.Failed) { return null; }
            operations[i] = operation;
        }

        return operations;
    }

    private static ReadOnlyMemory<byte> Bytes(ref ByteReader reader, ReadOnlyMemory<byte> payload)
    {
        int length = reader.Bytes().Length;
        return payload.Slice(reader.Offset - length, length);
    }

    private static int Int32(ref ByteReader reader)
    {
        long value = reader.VarInt();
        if (value is >= int.MinValue and <= int.MaxValue) { return (int)value; }
        reader.Raw(-1); // Fails the reader.
        return 0;
    }

    /// <summary>The fields of a put, as spans.</summary>
    internal readonly ref struct PutFields
    {
        public PutFields(
            ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, bool prevKv, bool ignoreValue, bool ignoreLease)
        {
            Key = key;
            Value = value;
            Lease = lease;
            PrevKv = prevKv;
            IgnoreValue = ignoreValue;
            IgnoreLease = ignoreLease;
        }

        public PutFields(Put put)
            : this(put.Key.Span, put.Value.Span, put.Lease, put.PrevKv, put.IgnoreValue, put.IgnoreLease)
        {
        }

        public ReadOnlySpan<byte> Key { get; }

        public ReadOnlySpan<byte> Value { get; }

        public long Lease { get; }

        public bool PrevKv { get; }

        public bool IgnoreValue { get; }

        public bool IgnoreLease { get; }

        /// <summary>Where the key stands in the payload it was read from.</summary>
        public int KeyOffset { get; init; }
    }
}
