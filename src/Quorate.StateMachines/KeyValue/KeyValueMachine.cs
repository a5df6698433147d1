using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// etcd's key-value store: every write makes one revision, and every revision since the compacted one can be read. Commands are
/// <see cref="KvCommand"/>, replies <see cref="KvReply"/>; reads that need no log are <see cref="KvQueries"/>.
/// </summary>
/// <remarks>All state is in the store; in memory it keeps the two revisions, buffers, and the age of keys. Formats.md has the layout.</remarks>
/// <param name="memory">For the age of keys.</param>
/// <param name="catalog">The kinds of keyspace that can be created. Default: etcd alone.</param>
public sealed class KeyValueMachine(KeyCacheMemory memory, Catalog? catalog = null) : IStateMachine, IClusterMachine
{
    private const int MostKeptBytes = 64 * 1024; // A larger command leaves no large buffer behind.

    private readonly VersionWriter _writer = new(memory);
    private readonly LeaseBook _leases = new();
    private readonly AuthBook _auth = new();
    private readonly AlarmBook _alarms = new();
    private readonly CheckBook _checks = new();
    private readonly ClusterBooks _cluster = new(catalog ?? Catalog.Base);
    private readonly RemovalSteps _removal = new();
    private readonly ByteWriter _command = new();
    private readonly TransactionBook _transactions =
        new() { PartNeedsQuota = static part => !IdempotencyKey.IsQuestion(part) };
    private IdempotentParts? _parts;
    private KvMeta? _meta;
    private bool _isMetaWritten = true;
    private bool _isRestoring;

    private KvMeta Meta
    {
        get
        {
            Invariant.Holds(_meta is not null, $"the machine was not opened");
            return _meta.Value;
        }
    }

    /// <inheritdoc/>
    public void Open(IStoreReader store)
    {
        _meta = KvMeta.Read(store);
        _isMetaWritten = true;
        _writer.Forget();
        _writer.Epoch = HistoryEpoch.Read(store);
        _isRestoring = KvRestore.IsRunning(store);
        _leases.Open(_isRestoring ? EmptyStore.Instance : store);
        _auth.Open(store);
        _alarms.Open(store);
        _checks.Open(store);
        _cluster.Open(store);
        _removal.Open(store);
        _transactions.Open(store);
    }

    /// <inheritdoc/>
    public void Apply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        ReplyBytes = 0;
        if (_isRestoring && KvRestore.Refuses(KvCommand.KindOf(command.Payload)))
        {
            Refuse(reply, KvRefusal.Restoring);
            return;
        }

        if (TransactionCommand.Is(command.Payload) && TryApplyTransaction(command, store, reply)) { return; }
        if (ResetCommand.Read(command) is { } reset)
        {
            Reset(reset, command.Index, store, reply);
            return;
        }

        _removal.Begin(command.Index);
        _writer.Start(store, Meta.Current, _removal.Changes);
        ReadOnlySpan<byte> payload = KvCommand.Unwrap(command.Payload, out KvCaller caller);
        if (KvCommand.TryReadPut(payload, out KvCommand.PutFields put))
        {
            KvRefusal denied = _auth.IsEnabled ? _auth.Check(store, caller, put) : KvRefusal.None;
            if (denied == KvRefusal.None) { ApplyPut(put, store, reply); }
            else { Refuse(reply, denied); }
        }
        else
        {
            ApplyOther(Kept(payload), caller, command, store, reply);
        }

        if (_writer.HasChanged && !IsUnfinished) { Advance(store); }
        if (!IsUnfinished) { _writer.End(); }
    }

    /// <inheritdoc/>
    public long ReplyBytes { get; private set; }

    /// <inheritdoc/>
    public IShardTransactions Transactions => _transactions;

    /// <inheritdoc/>
    public ImmutableArray<Cleanup> Cleanups => [_transactions.Cleanup];

    /// <summary>Executes the checked writes of a transaction's part as one revision.</summary>
    internal void WriteRevision(ImmutableArray<KvCommand.Op> operations, IStoreWriter store)
    {
        var unused = new ByteWriter();
        _writer.Start(store, Meta.Current);
        foreach (KvCommand.Op operation in operations)
        {
            if (operation is KvCommand.Put put) { _writer.TryPut(new KvCommand.PutFields(put), unused); }
            else if (operation is KvCommand.DeleteRange delete) { _writer.DeleteRange(delete, unused, false); }
        }

        if (_writer.HasChanged) { Advance(store); }
        _writer.End();
    }

    // To watchers and holders of leases, a reset looks like a deletion and an expiry.
    private void Reset(ResetCommand reset, LogIndex entry, IStoreWriter store, ByteWriter reply)
    {
        const long KeptRevisions = 1000; // For watchers that lag.
        if (_isRestoring)
        {
            Refuse(reply, KvRefusal.Restoring);
            return;
        }

        if (!ShardReset.Begin(reset, _auth, _alarms, definitions: [], store, reply))
        {
            if (reset is not { Id: 0, UsesSavepoint: true }) { return; }
            if (Savepoint.MarkOf(store) == default) { KvSavepoint.Set(store, entry, Meta.Current); }
            Savepoint.MarkOf(store).Write(reply);
            return;
        }

        if (KvSavepoint.Changes(store, Meta.Compacted) is { } changes)
        {
            WriteRevision([.. changes.Select(static one => new KvCommand.DeleteRange(one.Key, default))], store);
            changes.RemoveAll(static one => one.Old is null);
            WriteRevision([.. changes.Select(static one => new KvCommand.Put(one.Key, one.Old))], store);
            KvSavepoint.Advance(store, Savepoint.MarkOf(store), Meta.Current);
        }
        else
        {
            Savepoint.Delete(store);
            _writer.Start(store, Meta.Current);
            _writer.DeleteMany(from: [0], rangeEnd: [0], long.MaxValue, out _);
            if (_writer.HasChanged) { Advance(store); }
            _writer.End();
        }

        foreach (LeaseRecord lease in LeaseStore.ReadAll(store)) { LeaseBook.Forget(lease, store); }
        long oldest = Meta.Current - KeptRevisions;
        if (oldest > Math.Max(0, Meta.Compacted)) { SetMeta(Meta with { Compacted = oldest }); }
        ShardReset.End(reset, store, reply);
    }

    private bool TryApplyTransaction(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        _parts ??= new(new(() => Revision, WriteRevision, _auth, _alarms), _transactions);
        if (!_transactions.TryApply(command, _parts, store, reply)) { return false; }
        if (Meta.HasLocks != _transactions.HasLocks) { SetMeta(Meta with { HasLocks = _transactions.HasLocks }); }
        ReplyBytes = reply.Length;
        return true;
    }

    /// <inheritdoc/>
    public bool IsUnfinished => _removal.IsUnfinished;

    /// <inheritdoc/>
    public bool NeedsOwnEntry(ReadOnlySpan<byte> command) => KvCommand.DeletesRange(KvCommand.Unwrap(command, out _));

    private void ApplyOther(ReadOnlyMemory<byte> payload, in KvCaller caller, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (!_auth.IsEnabled && !_transactions.HasLocks &&
            KvCommand.TryReadGuardedPut(payload, out KvCompare condition, out KvCommand.PutFields put) &&
            TryApplyGuardedPut(condition, put, store, reply))
        {
            return;
        }

        if (!_auth.IsEnabled && KvCommand.TryReadRenewal(payload.Span, out long lease))
        {
            KvReply.EncodeRenewal(reply, Meta.Current, LeaseBook.Renew(lease, command.Clock, store));
            return;
        }

        if (KvCommand.TryDecode(payload, out KvCommand? decoded))
        {
            KvRefusal denied = _auth.IsEnabled ? _auth.Check(store, caller, decoded) : KvRefusal.None;
            if (denied == KvRefusal.None) { Apply(decoded, command, store, reply); }
            else { Refuse(reply, denied); }
        }
        else
        {
            Refuse(reply, KvRefusal.Malformed);
        }
    }

    /// <inheritdoc/>
    public void PrefetchFor(ReadOnlySpan<byte> command, IStoreWriter store)
    {
        if (KvCommand.TryReadPut(KvCommand.Unwrap(command, out _), out KvCommand.PutFields put)) { _writer.PrefetchFor(put, store); }
    }

    /// <inheritdoc/>
    public bool SortsNewestFirst => true;

    /// <inheritdoc/>
    public ulong WriteSequenceOf(ReadOnlySpan<byte> key) => VersionKeys.IsVersion(key) ? unchecked((ulong)VersionKeys.Revision(key)) : 0;

    /// <inheritdoc/>
    public CommandUrgency UrgencyOf(ReadOnlySpan<byte> command) => KvCommand.KindOf(command) switch
    {
        KvCommand.Kind.LeaseRenew or KvCommand.Kind.TokenRenew => CommandUrgency.MovesDeadline,
        KvCommand.Kind.LeaseRevoke or KvCommand.Kind.DeleteRange or KvCommand.Kind.Compact or KvCommand.Kind.Alarm
            or KvCommand.Kind.KeyspaceDelete or KvCommand.Kind.KeyspaceUpdate => CommandUrgency.FreesSpace,
        KvCommand.Kind.Reset => CommandUrgency.FreesSpace,
        KvCommand.Kind.Txn when KvCommand.TryDecode(KvCommand.Unwrap(command, out _).ToArray(), out KvCommand? txn) && txn is KvCommand.Txn { HasPut: false }
            => CommandUrgency.FreesSpace,

        // Next to no space; and who cannot log in can delete nothing either.
        >= KvCommand.Kind.AuthEnable and <= KvCommand.Kind.AccessKeySet => CommandUrgency.FreesSpace,
        _ => CommandUrgency.Ordinary,
    };

    /// <inheritdoc/>
    public AccessVersion Access => _auth.Mark;

    /// <inheritdoc/>
    public bool ChangesAccess(ReadOnlySpan<byte> command) =>
        KvCommand.KindOf(command) is KvCommand.Kind.UsersCopy or KvCommand.Kind.ClusterLock;

    /// <inheritdoc/>
    public KeyspaceList Keyspaces => _cluster.Keyspaces;

    /// <inheritdoc/>
    public bool ChangesMembers(ReadOnlySpan<byte> command) => ClusterBooks.ChangesMembers(command);

    /// <inheritdoc/>
    public MemberVerdict ForceRemove(NodeId member) => MemberJudge.Expel(member);

    /// <inheritdoc/>
    public bool IsClusterCommand(ReadOnlySpan<byte> command) => ClusterBooks.IsAbout(command);

    /// <inheritdoc/>
    public void RejectClusterCommand(ByteWriter reply) => Refuse(reply, KvRefusal.KeptElsewhere);

    /// <inheritdoc/>
    public (ReadOnlyMemory<byte> Lower, ReadOnlyMemory<byte> Upper) ClusterRecords => ClusterBooks.Records;

    /// <inheritdoc/>
    public MemberVerdict? ValidateMemberChange(
        ReadOnlySpan<byte> command, ImmutableArray<MemberHealth> members, NodeId newMemberId, IStoreReader store)
    {
        ReadOnlySpan<byte> payload = KvCommand.Unwrap(command, out KvCaller caller);
        return KvCommand.TryDecode(payload.ToArray(), out KvCommand? decoded)
            ? MemberJudge.Judge(decoded, _auth.Check(store, caller, KvNeeds.Root), members, newMemberId, store)
            : null;
    }

    /// <inheritdoc/>
    public long? NextDeadline =>
        KindMachine.Earlier(KindMachine.Earlier(_leases.NextDeadline, _auth.NextDeadline), _transactions.NextDeadline);

    /// <inheritdoc/>
    public void ApplyTimer(LogIndex index, long due, IStoreWriter store) => ApplyTimer(index, due, FeatureLevel.First, store);

    /// <inheritdoc/>
    public void ApplyTimer(LogIndex index, long due, int level, IStoreWriter store)
    {
        _auth.EndDue(due, store);
        _transactions.ApplyTimer(due, store);
        _leases.EndDue(due, level, store, (id, most) =>
        {
            _writer.Start(store, Meta.Current);
            bool isDone = _writer.DeleteKeysOf(id, most);
            if (_writer.HasChanged) { Advance(store); }
            _writer.End();
            return (_writer.Changes, isDone);
        });
    }

    /// <inheritdoc/>
    public void FlushBufferedWrites(IStoreWriter store)
    {
        if (_isMetaWritten) { return; }
        Meta.Write(store);
        _isMetaWritten = true;
    }

    /// <inheritdoc/>
    public void TrimMemory() => _writer.Forget();

    /// <inheritdoc/>
    public bool HasQuotaAlarm => true;

    /// <inheritdoc/>
    public int FilterPrefixLength(ReadOnlySpan<byte> key) =>
        VersionKeys.IsVersion(key) ? key.Length - VersionKeys.SuffixBytes
        : ChangeKeys.IsChange(key) ? 1 // Never looked up: all of them together are one entry of a filter.
        : key.Length;

    /// <inheritdoc/>
    public int? HeadLength(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        VersionKeys.IsVersion(key) ? VersionValue.HeadLength(value) : null;

    /// <inheritdoc/>
    public ICompactionFilter? CreateCompactionFilter(IStoreReader store)
    {
        // The least revision of a version is 2.
        long compacted = KvMeta.Read(store).Compacted;
        return compacted < 2 ? null : new KvCompactionFilter(compacted);
    }

    /// <inheritdoc/>
    /// <remarks>Each compacted revision leaves at least one change to be dropped.</remarks>
    public long GarbageCount => Math.Max(0, Meta.Compacted);

    /// <inheritdoc/>
    public OperationCounts Operations => _writer.Operations;

    /// <inheritdoc/>
    public long Revision => Meta.Current;

    /// <inheritdoc/>
    public IStateHasher NewHasher() => new KvStateHash();

    /// <inheritdoc/>
    /// <remarks>etcd's way to say that it does not know whom: the alarm of no member.</remarks>
    public void MarkDiverged(IStoreWriter store) => _alarms.Apply(new(Raise: true, Member: 0, KvAlarmType.Corrupt), store);

    /// <inheritdoc/>
    public IRestoreRules Restore => KvRestore.Rules;

    /// <inheritdoc/>
    public ILegacyChecks LegacyChecks => _checks;

    // Commands about keys and leases are done with when they are applied; of others the books may keep parts.
    private ReadOnlyMemory<byte> Kept(ReadOnlySpan<byte> payload)
    {
        if (payload.Length > MostKeptBytes || KvCommand.KindOf(payload) > KvCommand.Kind.LeaseRenew) { return payload.ToArray(); }
        _command.Clear();
        _command.Raw(payload);
        return _command.WrittenMemory;
    }

    private void Apply(KvCommand decoded, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        KvRefusal refusal = _alarms.RefusalOf(decoded);
        if (refusal == KvRefusal.None && _transactions.HasLocks && KvLocks.Blocks(store, decoded))
        {
            refusal = KvRefusal.Locked;
        }

        if (refusal != KvRefusal.None)
        {
            Refuse(reply, refusal);
            return;
        }

        switch (decoded)
        {
            case KvCommand.DeleteRange delete:
                ApplyDeleteRange(delete, command, store, reply);
                break;
            case KvCommand.Range range:
                ApplyRange(range, store, reply);
                break;
            case KvCommand.Txn txn:
                new TxnRun(store, Meta, _writer, command.Level >= FeatureLevel.ApplyLimits ? new(Meta.Current) : null, command.IsAwaited).Run(txn, reply);
                break;
            case KvCommand.Compact compact:
                ApplyCompact(compact, reply);
                break;
            case KvCommand.LeaseGrant grant:
                ApplyGrant(grant, command, store, reply);
                break;
            case KvCommand.LeaseRevoke revoke:
                ApplyRevoke(revoke, command, store, reply);
                break;
            case KvCommand.LeaseRenew renew:
                KvReply.EncodeRenewal(reply, Meta.Current, LeaseBook.Renew(renew.Id, command.Clock, store));
                break;
            case KvCommand.Auth auth:
                refusal = _auth.Apply(auth, command.Clock, store);
                if (refusal == KvRefusal.None) { new KvReply.AuthDone(Meta.Current).Encode(reply); }
                else { Refuse(reply, refusal); }
                break;
            case KvCommand.Alarm alarm:
                new KvReply.Alarm(Meta.Current, _alarms.Apply(alarm, store)).Encode(reply);
                break;
            case KvCommand.CheckBegin begin:
                _checks.Begin(begin, command, store);
                new KvReply.CheckNoted(Meta.Current).Encode(reply);
                break;
            case KvCommand.CheckReport report:
                if (_checks.Add(report, store)) { MarkDiverged(store); }
                new KvReply.CheckNoted(Meta.Current).Encode(reply);
                break;
            default:
                if (!_cluster.TryApply(decoded, command, store, Meta.Current, reply)) { throw Invariant.Unreachable(decoded); }
                break;
        }
    }

    private void ApplyGrant(KvCommand.LeaseGrant grant, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        KvRefusal refusal = RequestChecks.CheckFields(grant, maxTxnOps: 0);
        LeaseRecord lease = default;
        if (refusal == KvRefusal.None) { refusal = _leases.Grant(grant, command, store, out lease); }
        if (refusal == KvRefusal.None) { new KvReply.LeaseGrant(Meta.Current, lease.Id, lease.Seconds).Encode(reply); }
        else { Refuse(reply, refusal); }
    }

    private void ApplyPut(scoped in KvCommand.PutFields put, IStoreWriter store, ByteWriter reply)
    {
        KvRefusal refusal = _alarms.RefusalOfPut;
        if (refusal == KvRefusal.None) { refusal = RequestChecks.Check(put); }
        bool hasLease = put.Lease == 0 || LeaseStore.IsAlive(store, put.Lease);
        if (refusal == KvRefusal.None && !hasLease) { refusal = KvRefusal.LeaseNotFound; }
        if (_transactions.HasLocks && refusal == KvRefusal.None && KvLocks.Blocks(store, put.Key, [], isWrite: true))
        {
            refusal = KvRefusal.Locked;
        }

        if (refusal == KvRefusal.None)
        {
            int start = reply.Length;
            reply.U8(KvReply.Format);
            refusal = _writer.TryPut(put, reply);
            if (refusal == KvRefusal.None) { return; }
            reply.Truncate(start);
        }

        Refuse(reply, refusal);
    }

    // The transaction that clients send most, without objects for it. False: nothing has happened, and it runs like any other (TxnRun, whose reply this is).
    private bool TryApplyGuardedPut(in KvCompare condition, scoped in KvCommand.PutFields put, IStoreWriter store, ByteWriter reply)
    {
        bool isPlain = _alarms.RefusalOfPut == KvRefusal.None && RequestChecks.Check(put) == KvRefusal.None && !put.IgnoreValue && !put.IgnoreLease &&
            (put.Lease == 0 || LeaseStore.IsAlive(store, put.Lease));
        if (!isPlain || !TxnConditions.Holds(store, Meta.Current, condition)) { return false; }
        reply.U8(KvReply.Format);
        reply.U8((byte)KvReply.Kind.Txn);
        reply.Bool(true);
        reply.VarUInt(1);
        KvRefusal refusal = _writer.TryPut(put, reply);
        Invariant.Holds(refusal == KvRefusal.None, $"{refusal} after the checks");
        reply.VarInt(_writer.Revision);
        return true;
    }

    private void ApplyDeleteRange(KvCommand.DeleteRange delete, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        KvRefusal refusal = RequestChecks.CheckFields(delete, maxTxnOps: 0);
        if (refusal == KvRefusal.None && command.Level >= FeatureLevel.ApplyLimits && delete.PrevKv)
        {
            var cost = new CommandCost(Meta.Current);
            cost.Add(delete);
            cost.Step(store, long.MaxValue);
            if (cost.IsTooMuch) { refusal = KvRefusal.TooMuch; }
        }

        if (refusal != KvRefusal.None) { Refuse(reply, refusal); }
        else if (delete.PrevKv || delete.RangeEnd.IsEmpty || !MayTakeSteps(command))
        {
            reply.U8(KvReply.Format);
            _writer.DeleteRange(delete, reply, command.IsAwaited);
        }
        else
        {
            ReadOnlySpan<byte> from = IsUnfinished ? _removal.From : delete.Key.Span;
            if (_writer.DeleteMany(from, delete.RangeEnd.Span, command.MaxKeysPerStep, out ReadOnlySpan<byte> next))
            {
                _removal.End(store);
                _writer.CountDelete();
                new KvReply.DeleteRange(_writer.Revision, _writer.Changes, []).Encode(reply);
            }
            else { _removal.Note(store, command.Index, _writer.Changes, next); }
        }
    }

    private void ApplyRevoke(KvCommand.LeaseRevoke revoke, in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (!LeaseStore.TryRead(store, revoke.Id, out LeaseRecord lease) || lease.IsEnding)
        {
            Refuse(reply, KvRefusal.LeaseNotFound);
            return;
        }

        if (_writer.DeleteKeysOf(revoke.Id, LeaseBook.MostKeysAt(command.Level))) { LeaseBook.Forget(lease, store); }
        else { _leases.EndNow(lease, command.Clock, store); }
        new KvReply.LeaseRevoke(_writer.Revision).Encode(reply);
    }

    private static bool MayTakeSteps(in CommittedCommand command) => command.MaxKeysPerStep < int.MaxValue && command.Level >= FeatureLevel.ApplyLimits;

    private void ApplyRange(KvCommand.Range range, IStoreWriter store, ByteWriter reply)
    {
        _writer.CountRange();
        KvRefusal refusal = RequestChecks.Check(range.Query);
        RangeResult result = refusal == KvRefusal.None
            ? RangeReader.Read(store, range.Query, Meta.Current, Meta.Compacted)
            : default;
        if (refusal == KvRefusal.None) { refusal = result.Refusal; }
        if (refusal != KvRefusal.None)
        {
            Refuse(reply, refusal);
            return;
        }

        reply.U8(KvReply.Format);
        KvReply.WriteRange(reply, result);
    }

    private void ApplyCompact(KvCommand.Compact compact, ByteWriter reply)
    {
        if (compact.Revision <= Meta.Compacted)
        {
            Refuse(reply, KvRefusal.Compacted);
        }
        else if (compact.Revision > Meta.Current)
        {
            Refuse(reply, KvRefusal.FutureRevision);
        }
        else
        {
            SetMeta(Meta with { Compacted = compact.Revision });
            new KvReply.Compact(Meta.Current).Encode(reply);
        }
    }

    private void Refuse(ByteWriter reply, KvRefusal refusal) => KvReply.EncodeRefused(reply, Meta.Current, refusal);

    // The writer's revision becomes the current one.
    private void Advance(IStoreWriter store)
    {
        long last = Meta.Current;
        SetMeta(Meta with { Current = _writer.Revision });
        if (_writer.Revision == last + 1) { return; }
        RevisionGaps.Add(store, new(_writer.Epoch.Number, last, _writer.Revision));
        FlushBufferedWrites(store); // A gap counts only once the stored revision is beyond it.
    }

    private void SetMeta(KvMeta meta)
    {
        _meta = meta;
        _isMetaWritten = false;
    }
}
