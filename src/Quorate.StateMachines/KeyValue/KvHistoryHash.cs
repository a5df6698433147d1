using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>The hash of the history up to a revision.</summary>
/// <param name="Hash">Equal on all members, and on an etcd with the same history and the same compacted revision.</param>
/// <param name="CompactedRevision">As of when it was computed; -1 if nothing was compacted.</param>
/// <param name="Revision">The revision hashed up to.</param>
public readonly record struct KvHash(uint Hash, long CompactedRevision, long Revision);

/// <summary>
/// etcd's HashKV: the CRC-32C of its bucket "key" as it would be: for each change, in order of revision, the 17 bytes of its revision
/// and its KeyValue in protobuf. Of the time before the compaction only what is still current at the revision counts.
/// </summary>
/// <remarks>
/// The store is in order of key, so each change is hashed as it comes and the hashes are combined in order of revision. Takes 24 bytes
/// of memory for each change, and as many again while the list grows.
/// </remarks>
public sealed class KvHistoryHash
{
    private const int PieceBytes = 24;

    private readonly long _revision;
    private readonly long _compacted;
    private readonly IReadMemory? _memory;
    private readonly List<HashedChange> _pieces = [];
    private readonly ChangeHasher _hasher = new();
    private KvRefusal _refusal;
    private long _taken;

    // Where a step ended, and what it knew there.
    private byte[] _from = [VersionKeys.Kind];
    private byte[] _before = [];
    private int _beforeLength;
    private bool _isFirst; // The newest version at or below the revision that was asked for,
    private bool _isBase; // and the newest at or below the compacted one.
    private bool _hasKeys; // A key exists at the revision.
    private bool _keepsReplaced;

    /// <param name="view">The state; all steps must have the same.</param>
    /// <param name="revision">0 or less: the current one.</param>
    /// <param name="memory">For the hashes; null: without a bound.</param>
    public KvHistoryHash(IStoreReader view, long revision, IReadMemory? memory)
    {
        KvMeta meta = KvMeta.Read(view);
        _revision = revision <= 0 ? meta.Current : revision;
        _compacted = meta.Compacted;
        _memory = memory;
        _refusal = revision > meta.Current ? KvRefusal.FutureRevision
            : revision > 0 && revision < meta.Compacted ? KvRefusal.Compacted
            : KvRefusal.None;
    }

    /// <summary>Goes on. Parameters and return value: <see cref="RangeWalk.Step"/>'s.</summary>
    public bool Step(IStoreReader view, long bytes)
    {
        if (_refusal != KvRefusal.None) { return true; }
        if (!Read(view, bytes)) { return false; }
        if (_hasKeys || _keepsReplaced || _refusal != KvRefusal.None) { return true; }

        // With no key left at the revision, etcd takes the state at the compacted revision as it was.
        _keepsReplaced = true;
        _pieces.Clear();
        (_from, _beforeLength) = ([VersionKeys.Kind], 0);
        return false;
    }

    /// <summary>The hash, after the last step; or why there is none: the revision cannot be read, or there was no memory.</summary>
    public (KvRefusal Refusal, KvHash Hash) Take()
    {
        if (_refusal != KvRefusal.None) { return (_refusal, default); }
        return (KvRefusal.None, new KvHash(ChangeHasher.Combine(_pieces), _compacted, _revision));
    }

    // True at the end.
    private bool Read(IStoreReader store, long bytes)
    {
        using ICursor cursor = store.OpenCursor(_from, VersionKeys.AfterAll);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            if (bytes <= 0)
            {
                _from = cursor.Key.ToArray();
                return false;
            }

            bytes -= cursor.Key.Length + cursor.Value.Length;
            ReadOnlySpan<byte> prefix = VersionKeys.Prefix(cursor.Key);
            if (!prefix.SequenceEqual(_before.AsSpan(0, _beforeLength)))
            {
                if (_before.Length < prefix.Length) { _before = new byte[prefix.Length * 2]; }
                prefix.CopyTo(_before);
                _beforeLength = prefix.Length;
                (_isFirst, _isBase) = (true, true);
            }

            long revision = VersionKeys.Revision(cursor.Key);
            if (revision > _revision) { continue; }
            bool isTombstone = VersionValue.IsTombstoneValue(cursor.Value);
            _hasKeys |= _isFirst && !isTombstone;
            if (revision > _compacted || (_isBase && !isTombstone && (_isFirst || _keepsReplaced)))
            {
                if (!TryGrow()) { return true; }
                _pieces.Add(_hasher.Hash(cursor.Key, cursor.Value));
            }

            if (revision <= _compacted) { _isBase = false; }
            _isFirst = false;
        }

        return true;
    }

    // A list that is full becomes one of twice the size, and both are there for a moment.
    private bool TryGrow()
    {
        if (_pieces.Count < _pieces.Capacity) { return true; }
        long needed = PieceBytes * 3L * Math.Max(4, _pieces.Capacity);
        if (_memory?.TryTake(needed - _taken) == false)
        {
            _refusal = KvRefusal.TooLargeToSort;
            return false;
        }

        _taken = needed;
        return true;
    }
}
