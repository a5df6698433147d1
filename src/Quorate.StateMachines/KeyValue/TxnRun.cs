using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// One run of a transaction, in three passes over the lists that are taken: decide which they are, by the state before; refuse
/// or not, by the state before; then execute, which cannot fail. So a refused transaction changes nothing, on every replica
/// alike (etcd up to 3.6 lets one member refuse what others apply: etcd-io/etcd#18667).
/// </summary>
internal sealed class TxnRun
{
    private const int LeastRecordBytes = 8; // In a reply, besides the value: a key of one byte, and four numbers.

    private readonly IStoreReader _store;
    private readonly KvMeta _before;
    private readonly VersionWriter _writer;
    private CommandCost? _cost;
    private readonly bool _isAwaited;

    // For each transaction taken, outermost first, in order: did its conditions hold?
    private readonly List<bool> _path = [];
    private int _next;
    private bool _isCut;

    /// <param name="store">Where the transaction reads.</param>
    /// <param name="before">The state's revisions.</param>
    /// <param name="writer">Started, and writing to the same store.</param>
    /// <param name="cost">Empty, and what is too much is refused; null: nothing is.</param>
    /// <param name="isAwaited">False: an answer that is not short is of no use, and is left empty.</param>
    public TxnRun(IStoreReader store, KvMeta before, VersionWriter writer, CommandCost? cost, bool isAwaited)
    {
        _store = store;
        _before = before;
        _writer = writer;
        _cost = cost;
        _isAwaited = isAwaited;
    }

    /// <summary>Runs the transaction and appends its reply, which may be a refusal.</summary>
    public void Run(KvCommand.Txn txn, ByteWriter reply)
    {
        KvRefusal refusal = RequestChecks.CheckFields(txn, maxTxnOps: int.MaxValue);
        if (refusal == KvRefusal.None)
        {
            if (CommandCost.IsLittle(txn)) { _cost = null; }
            Decide(txn);
            refusal = _cost is { IsTooMuch: true } ? KvRefusal.TooMuch : Check(txn);
        }

        if (refusal != KvRefusal.None)
        {
            KvReply.EncodeRefused(reply, _before.Current, refusal);
            return;
        }

        _next = 0;
        int start = reply.Length;
        reply.U8(KvReply.Format);
        Execute(txn, reply);
        reply.VarInt(_writer.Revision);
        if (_isCut) { reply.Truncate(start); }
    }

    private ImmutableArray<KvCommand.Op> Taken(KvCommand.Txn txn) => _path[_next++] ? txn.Success : txn.Failure;

    private void Decide(KvCommand.Txn txn)
    {
        bool holds = true;
        foreach (KvCompare compare in txn.Compares) { holds = holds && TxnConditions.Holds(_store, _before.Current, compare, _cost); }
        _path.Add(holds);
        foreach (KvCommand.Op operation in holds ? txn.Success : txn.Failure)
        {
            if (operation is KvCommand.Txn inner) { Decide(inner); }
        }
    }

    private KvRefusal Check(KvCommand.Txn txn)
    {
        foreach (KvCommand.Op operation in Taken(txn))
        {
            KvRefusal refusal = operation switch
            {
                KvCommand.Range range => CheckRevision(range.Query.Revision),
                KvCommand.Put put => CheckPut(put),
                KvCommand.Txn inner => Check(inner),
                _ => KvRefusal.None,
            };
            if (refusal == KvRefusal.None && _cost is not null && operation is not KvCommand.Txn)
            {
                _cost.Add(operation);
                _cost.Step(_store, long.MaxValue);
                if (_cost.IsTooMuch) { refusal = KvRefusal.TooMuch; }
            }

            if (refusal != KvRefusal.None) { return refusal; }
        }

        return KvRefusal.None;
    }

    // Unlike a range alone, one in a transaction may not name a negative revision below the compacted one (etcd).
    private KvRefusal CheckRevision(long revision)
    {
        if (revision == 0) { return KvRefusal.None; }
        if (revision > _before.Current) { return KvRefusal.FutureRevision; }
        bool isGone = revision < _before.Compacted || RevisionGaps.IsLost(_store, revision, _before.Current);
        return isGone ? KvRefusal.Compacted : KvRefusal.None;
    }

    private KvRefusal CheckPut(KvCommand.Put put)
    {
        if (put.Lease != 0 && !LeaseStore.IsAlive(_store, put.Lease)) { return KvRefusal.LeaseNotFound; }
        if (!put.IgnoreValue && !put.IgnoreLease) { return KvRefusal.None; }
        return RangeReader.Exists(_store, put.Key.Span, _before.Current) ? KvRefusal.None : KvRefusal.KeyNotFound;
    }

    private void Execute(KvCommand.Txn txn, ByteWriter reply)
    {
        reply.U8((byte)KvReply.Kind.Txn);
        reply.Bool(_path[_next]);
        ImmutableArray<KvCommand.Op> operations = Taken(txn);
        reply.VarUInt((ulong)operations.Length);
        foreach (KvCommand.Op operation in operations) { Execute(operation, reply); }
    }

    private void Execute(KvCommand.Op operation, ByteWriter reply)
    {
        // What is written is written in any case; only the answer is left out, as soon as it is known to be longer than is remembered.
        int start = reply.Length;
        switch (operation)
        {
            case KvCommand.Range range:
                _writer.CountRange();
                _isCut |= !_isAwaited && IsLong(range.Query);
                if (!_isCut) { KvReply.WriteRange(reply, RangeReader.Read(_store, range.Query, _writer.Revision, _before.Compacted)); }
                break;
            case KvCommand.Put put:
                KvRefusal refusal = _writer.TryPut(new KvCommand.PutFields(put), reply);
                Invariant.Holds(refusal == KvRefusal.None, $"{refusal} after the checks");
                break;
            case KvCommand.DeleteRange delete:
                _writer.DeleteRange(delete, reply, _isAwaited);
                break;
            case KvCommand.Txn inner:
                Execute(inner, reply);
                reply.VarInt(0); // etcd's answer to an inner transaction has an empty header.
                break;
            default:
                throw Invariant.Unreachable(operation);
        }

        _isCut |= !_isAwaited && reply.Length > CommittedCommand.ShortReplyBytes;
        if (_isCut) { reply.Truncate(start); }
    }

    // True only if its answer has more bytes than are remembered: looks at no more keys than it takes to know.
    private bool IsLong(in RangeQuery query)
    {
        long revision = query.Revision <= 0 ? _writer.Revision : query.Revision;
        if (query.CountOnly) { return false; }
        if (query.RangeEnd.IsEmpty)
        {
            return !query.KeysOnly && RangeReader.TryFind(_store, VersionKeys.PrefixOf(query.Key.Span, VersionKeys.SuffixBytes), revision, out _, out VersionValue version) &&
                version.Value.Length > CommittedCommand.ShortReplyBytes;
        }

        (long bytes, long count) = (0, 0);
        using var scan = new VersionScan(_store, query.Key.Span, query.RangeEnd.Span, revision);
        while (bytes <= CommittedCommand.ShortReplyBytes && (query.Limit <= 0 || count < query.Limit) && scan.MoveNext())
        {
            VersionValue version = scan.Read(withValue: !query.KeysOnly);
            if (!query.PassesFilters(version.CreateRevision, VersionKeys.Revision(scan.StoreKey))) { continue; }
            (bytes, count) = (bytes + LeastRecordBytes + (query.KeysOnly ? 0 : version.Value.Length), count + 1);
        }

        return bytes > CommittedCommand.ShortReplyBytes;
    }
}
