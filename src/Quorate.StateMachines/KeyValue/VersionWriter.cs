using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// Writes one command's changes as versions of one new revision, in order, the index of changes (<see cref="ChangeKeys"/>), and
/// each change's answer (KvReply.Codec.cs). Its buffers are reused: a put allocates nothing here.
/// </summary>
internal sealed class VersionWriter(KeyCacheMemory memory)
{
    // The store must not change under a cursor, so keys to delete are collected before they are: this many bytes of them at once,
    // or one key more, so that the largest delete leaves no large buffer behind.
    private const int CollectedBytes = 256 * 1024;

    private readonly ByteWriter _value = new(4096);
    private readonly ByteWriter _deleted = new();
    private readonly KeyCache _known = new(memory);
    private readonly LeaseKeys _attachments = new();
    private byte[] _key = new byte[256];
    private byte[] _userKey = [];
    private byte[] _next = [];
    private ByteWriter? _previous; // Gets the records that are deleted, until it has so many bytes.
    private int _mostPrevious;
    private IStoreWriter? _store;
    private long _before;
    private long _after;
    private uint _changes;
    private long _puts;
    private long _deletes;
    private long _ranges;
    private long _transactions;
    private long _operationsBefore;

    /// <summary>True once something was written.</summary>
    public bool HasChanged => _changes > 0;

    /// <summary>The store's epoch, which decides the first revision after a restore or a recovery.</summary>
    public HistoryEpoch Epoch
    {
        get;
        set
        {
            field = value;
            _known.ContinueAt(value.FirstId);
        }
    }

    /// <summary>Versions written.</summary>
    public uint Changes => _changes;

    /// <summary>The newest revision as the command sees it: the new one from its first change on.</summary>
    public long Revision => HasChanged ? _after : _before;

    /// <summary>All commands so far.</summary>
    public OperationCounts Operations => new(_puts, _deletes, _ranges, _transactions);

    private IStoreWriter Store => _store!;

    /// <summary>Starts a command.</summary>
    /// <param name="store">Written to until the next start.</param>
    /// <param name="before">The current revision.</param>
    /// <param name="changes">What the command has written in steps before this one.</param>
    public void Start(IStoreWriter store, long before, uint changes = 0)
    {
        _store = store;
        (_before, _after) = (before, Epoch.NextId(before));
        _changes = changes;
        _operationsBefore = _puts + _deletes + _ranges;
    }

    /// <summary>Ends a command. As in etcd, whatever did more than one thing counts as a transaction.</summary>
    public void End()
    {
        if (_puts + _deletes + _ranges > _operationsBefore + 1) { _transactions++; }
    }

    /// <summary>The command deletes a range, in whatever steps.</summary>
    public void CountDelete() => _deletes++;

    /// <summary>The command reads.</summary>
    public void CountRange() => _ranges++;

    /// <summary>Puts a key, unless the flags ask for a key that does not exist.</summary>
    /// <returns>None or KeyNotFound; then nothing was written, to the store or the reply.</returns>
    public KvRefusal TryPut(scoped in KvCommand.PutFields put, ByteWriter reply)
    {
        Span<byte> key = KeyFor(put.Key);

        if (IsAtHand(put, key, out long createRevision, out long version))
        {
            reply.U8((byte)KvReply.Kind.Put);
            KvReply.WriteNoMoreRecords(reply);
            reply.VarInt(_after);
            Attach(put.Key, from: 0, to: put.Lease);
            WritePut(key, version > 0 ? createRevision : _after, version + 1, put.Lease, put.Value);
            return KvRefusal.None;
        }

        bool exists = RangeReader.TryFind(
            Store, key, long.MaxValue, out long modRevision, out VersionValue old, put.PrevKv || put.IgnoreValue);
        VersionValue kept = old;
        if ((put.IgnoreValue || put.IgnoreLease) && !exists
            && !RangeReader.TryFind(Store, key, _before, out _, out kept)) // Deleted by this very transaction: as it was before.
        {
            return KvRefusal.KeyNotFound;
        }

        reply.U8((byte)KvReply.Kind.Put);
        if (put.PrevKv && exists)
        {
            KvReply.WriteRecord(
                reply, put.Key, old.Value, old.CreateRevision, modRevision, old.Version, old.Lease);
        }

        KvReply.WriteNoMoreRecords(reply);
        reply.VarInt(_after);

        long lease = put.IgnoreLease ? kept.Lease : put.Lease;
        long oldLease = exists ? old.Lease : 0;
        WritePut(
            key,
            createRevision: exists ? old.CreateRevision : _after,
            version: exists ? old.Version + 1 : 1,
            lease,
            put.IgnoreValue ? kept.Value : put.Value);
        Attach(put.Key, oldLease, lease);
        return KvRefusal.None;
    }

    /// <summary>Tells the store what <see cref="TryPut"/> will look up.</summary>
    public void PrefetchFor(scoped in KvCommand.PutFields put, IStoreWriter store)
    {
        Span<byte> key = KeyFor(put.Key);
        if (IsAtHand(put, key, out _, out _)) { return; }
        VersionKeys.WriteSuffix(long.MaxValue, VersionKeys.LastSub, key[^VersionKeys.SuffixBytes..]);
        store.PrefetchFor(VersionKeys.Prefix(key), key);
    }

    /// <summary>Deletes the keys that hang on a lease, in order.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="most">Most keys.</param>
    /// <returns>False if there may be more.</returns>
    public bool DeleteKeysOf(long lease, long most)
    {
        ReadOnlySpan<byte> next = [];
        for (uint start = _changes; _changes - start < most;)
        {
            _deleted.Clear();
            using (var keys = new LeaseKeys.Scan(Store, lease, next))
            {
                for (uint collected = _changes - start; collected < most && _deleted.Length < CollectedBytes && keys.MoveNext(); collected++)
                {
                    _deleted.VarInt(lease);
                    _deleted.Bytes(VersionKeys.Prefix(KeyFor(keys.UserKey)));
                }
            }

            if (_deleted.Length == 0) { return true; }
            uint before = _changes;
            next = DeleteCollected();
            _deletes += _changes - before;
        }

        return false;
    }

    /// <summary>The store was replaced: nothing known of it holds any more.</summary>
    public void Forget() => _known.Clear();

    /// <summary>Deletes the keys of a range.</summary>
    /// <param name="delete">What to delete.</param>
    /// <param name="reply">Gets the answer.</param>
    /// <param name="isAwaited">False: an answer that is not short is of no use, and need not be whole.</param>
    public void DeleteRange(KvCommand.DeleteRange delete, ByteWriter reply, bool isAwaited)
    {
        _deletes++;
        reply.U8((byte)KvReply.Kind.DeleteRange);
        uint before = _changes;
        if (delete.RangeEnd.IsEmpty) { DeleteOne(delete, reply); }
        else
        {
            _previous = delete.PrevKv ? reply : null;
            _mostPrevious = isAwaited ? int.MaxValue : reply.Length + CommittedCommand.ShortReplyBytes;
            DeleteMany(delete.Key.Span, delete.RangeEnd.Span, long.MaxValue, out _);
            _previous = null;
            KvReply.WriteNoMoreRecords(reply);
        }

        reply.VarInt(_changes - before);
        reply.VarInt(Revision);
    }

    /// <summary>Deletes the keys from one to before another, in order.</summary>
    /// <param name="from">The first user key.</param>
    /// <param name="rangeEnd">As <see cref="RangeQuery.RangeEnd"/>, but not empty.</param>
    /// <param name="most">Most keys.</param>
    /// <param name="next">If there may be more: the first user key that may be left. Valid until the next call.</param>
    /// <returns>False if there may be more.</returns>
    public bool DeleteMany(ReadOnlySpan<byte> from, ReadOnlySpan<byte> rangeEnd, long most, out ReadOnlySpan<byte> next)
    {
        next = from;
        for (uint start = _changes; _changes - start < most;)
        {
            _deleted.Clear();
            bool hasMore = true;
            using (var scan = new VersionScan(Store, next, rangeEnd, long.MaxValue))
            {
                for (uint collected = _changes - start; collected < most && _deleted.Length < CollectedBytes && (hasMore = scan.MoveNext()); collected++)
                {
                    VersionValue version = scan.Read(withValue: _previous is not null);
                    _deleted.VarInt(version.Lease);
                    _deleted.Bytes(VersionKeys.Prefix(scan.StoreKey));
                    if (_previous is not null && _previous.Length < _mostPrevious) { WriteRecord(scan.StoreKey, version, _previous); }
                }
            }

            if (_deleted.Length > 0) { next = DeleteCollected(); }
            if (!hasMore) { return true; }
        }

        return false;
    }

    // A plain put needs of the old version only its age, and its lease if it has one.
    private bool IsAtHand(scoped in KvCommand.PutFields put, ReadOnlySpan<byte> key, out long createRevision, out long version)
    {
        createRevision = 0;
        version = 0;
        return !put.PrevKv && !put.IgnoreValue && !put.IgnoreLease && _known.TryGet(VersionKeys.Prefix(key), out createRevision, out version);
    }

    private void DeleteOne(KvCommand.DeleteRange delete, ByteWriter reply)
    {
        Span<byte> key = KeyFor(delete.Key.Span);
        bool exists = RangeReader.TryFind(
            Store, key, long.MaxValue, out long modRevision, out VersionValue old, delete.PrevKv);
        if (exists && delete.PrevKv)
        {
            KvReply.WriteRecord(
                reply, delete.Key.Span, old.Value, old.CreateRevision, modRevision, old.Version, old.Lease);
        }

        KvReply.WriteNoMoreRecords(reply);
        if (!exists) { return; }
        long lease = old.Lease;
        WriteTombstone(key);
        Attach(delete.Key.Span, lease, to: 0);
    }

    // All versions first, then their changes, then what hangs on leases: each kind lies together in the store, where keys that come in order are cheap.
    // Returns the place after the last of them.
    private ReadOnlySpan<byte> DeleteCollected()
    {
        (uint first, bool hasLeases) = (_changes, false);
        _value.Clear();
        VersionValue.WriteTombstone(_value);
        for (var deleted = new ByteReader(_deleted.Written); !deleted.AtEnd; _changes++)
        {
            hasLeases |= deleted.VarInt() != 0;
            ReadOnlySpan<byte> prefix = deleted.Bytes();
            Span<byte> key = Room(ref _key, prefix.Length + VersionKeys.SuffixBytes);
            prefix.CopyTo(key);
            _known.Set(prefix, createRevision: 0, version: 0, lease: 0);
            WriteVersion(key, _changes);
        }

        ReadOnlySpan<byte> last = default;
        for (var deleted = new ByteReader(_deleted.Written); !deleted.AtEnd; first++)
        {
            deleted.VarInt();
            last = deleted.Bytes();
            WriteChange(last, first);
        }

        for (var deleted = new ByteReader(_deleted.Written); hasLeases && !deleted.AtEnd;)
        {
            long lease = deleted.VarInt();
            ReadOnlySpan<byte> prefix = deleted.Bytes();
            if (lease != 0) { Attach(UserKey(prefix), lease, to: 0); }
        }

        return NextAfter(UserKey(last));
    }

    // The first user key that can come after this one.
    private ReadOnlySpan<byte> NextAfter(ReadOnlySpan<byte> userKey)
    {
        Span<byte> next = Room(ref _next, userKey.Length + 1);
        userKey.CopyTo(next);
        next[^1] = 0;
        return next;
    }

    private ReadOnlySpan<byte> UserKey(ReadOnlySpan<byte> prefix)
    {
        Span<byte> userKey = Room(ref _userKey, prefix.Length);
        return userKey[..VersionKeys.WriteUserKey(prefix, userKey)];
    }

    private void Attach(ReadOnlySpan<byte> userKey, long from, long to)
    {
        if (from == to) { return; }
        if (from != 0) { _attachments.Remove(Store, from, userKey); }
        if (to != 0) { _attachments.Add(Store, to, userKey); }
    }

    private void WriteRecord(ReadOnlySpan<byte> storeKey, in VersionValue version, ByteWriter reply)
    {
        KvReply.WriteRecord(
            reply,
            UserKey(VersionKeys.Prefix(storeKey)),
            version.Value,
            version.CreateRevision,
            VersionKeys.Revision(storeKey),
            version.Version,
            version.Lease);
    }

    private void WritePut(Span<byte> key, long createRevision, long version, long lease, ReadOnlySpan<byte> value)
    {
        _puts++;
        _value.Clear();
        VersionValue.Write(_value, createRevision, version, lease, value);
        _known.Set(VersionKeys.Prefix(key), createRevision, version, lease);
        Write(key);
    }

    private void WriteTombstone(Span<byte> key)
    {
        _value.Clear();
        VersionValue.WriteTombstone(_value);
        _known.Set(VersionKeys.Prefix(key), createRevision: 0, version: 0, lease: 0);
        Write(key);
    }

    private void Write(Span<byte> key)
    {
        WriteVersion(key, _changes);
        WriteChange(VersionKeys.Prefix(key), _changes);
        _changes++;
    }

    private void WriteVersion(Span<byte> key, uint sub)
    {
        VersionKeys.WriteSuffix(_after, sub, key[^VersionKeys.SuffixBytes..]);
        Store.Put(key, _value.Written);
    }

    private void WriteChange(ReadOnlySpan<byte> prefix, uint sub)
    {
        Span<byte> change = stackalloc byte[ChangeKeys.Length];
        ChangeKeys.Write(_after, sub, change);
        Store.Put(change, VersionKeys.Escaped(prefix));
    }

    // The user key's prefix, and room for the suffix.
    private Span<byte> KeyFor(ReadOnlySpan<byte> userKey)
    {
        Span<byte> room = Room(ref _key, VersionKeys.MaxLength(userKey.Length));
        return room[..(VersionKeys.WritePrefix(userKey, room) + VersionKeys.SuffixBytes)];
    }

    private static Span<byte> Room(ref byte[] buffer, int length)
    {
        if (buffer.Length < length) { buffer = new byte[length * 2L]; }
        return buffer.AsSpan(0, length);
    }
}
