using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.KeyValue;

/// <summary>
/// What a command costs those that apply it, beyond its own bytes: keys that it looks at, what it answers, what it deletes. Counted before anything is done, and
/// refused by all replicas alike, since each must be able to apply whatever was committed. A door counts beforehand, in steps, so that little of it comes into the log.
/// </summary>
/// <remarks>
/// The limits are part of the log's format from <see cref="FeatureLevel.ApplyLimits"/> on. A deletion without <c>prev_kv</c>, alone in its entry, has none: it is done in
/// steps (<see cref="RemovalSteps"/>).
/// </remarks>
/// <param name="revision">The revision before the command.</param>
public sealed class CommandCost(long revision)
{
    /// <summary>Most keys that a command may look at; a second's work at the very most.</summary>
    public const long MostKeys = 1_000_000;

    /// <summary>Most bytes that its answer and its deletions may take.</summary>
    public const long MostBytes = 64 * 1024 * 1024;

    // What a record takes in an answer, and a deletion in memory, besides keys and values.
    private const int RecordBytes = 16;
    private const int DeletionBytes = 100;

    // So many keys read by themselves answer less than the limit, whatever they hold.
    private const int FewReads = 4;

    private readonly Queue<Part> _left = [];
    private readonly List<KvCommand.Put> _puts = []; // Of the command itself: what comes after them reads their values.
    private Part? _part;
    private byte[] _from = []; // Where the part paused.
    private long _count;
    private long _largest;
    private long _others; // Bytes of answers before this part's.

    /// <summary>Keys looked at so far.</summary>
    public long Keys { get; private set; }

    /// <summary>Bytes of the answer so far.</summary>
    public long AnswerBytes { get; private set; }

    /// <summary>Bytes that deletions take in memory, so far.</summary>
    public long DeletedBytes { get; private set; }

    /// <summary>
    /// Bytes of the store that were passed, versions that are gone included. How many of those there are differs between members, so only doors judge by it.
    /// </summary>
    public long PassedBytes { get; private set; }

    /// <summary>True once a limit is passed; nothing is counted after that.</summary>
    public bool IsTooMuch => Keys > MostKeys || AnswerBytes + DeletedBytes > MostBytes;

    /// <summary>True of a transaction that need not be counted: it reads and deletes a few keys, each by itself.</summary>
    public static bool IsLittle(KvCommand.Txn txn)
    {
        int reads = 0;
        return IsLittle(txn, ref reads);
    }

    private static bool IsLittle(KvCommand.Txn txn, ref int reads)
    {
        foreach (KvCompare compare in txn.Compares)
        {
            if (!compare.RangeEnd.IsEmpty) { return false; }
        }

        return IsLittle(txn.Success, ref reads) && IsLittle(txn.Failure, ref reads);
    }

    private static bool IsLittle(ImmutableArray<KvCommand.Op> operations, ref int reads)
    {
        foreach (KvCommand.Op operation in operations)
        {
            bool isLittle = operation switch
            {
                KvCommand.Put put => !put.PrevKv || ++reads <= FewReads,
                KvCommand.Range range => range.Query.RangeEnd.IsEmpty && ++reads <= FewReads,
                KvCommand.DeleteRange delete => delete.RangeEnd.IsEmpty && (!delete.PrevKv || ++reads <= FewReads),
                KvCommand.Txn inner => IsLittle(inner, ref reads),
                _ => true,
            };
            if (!isLittle) { return false; }
        }

        return true;
    }

    /// <summary>Counts a key that is looked at.</summary>
    internal void Look() => Keys++;

    /// <summary>Will count what an operation reads, answers and deletes; of a transaction, what all of its conditions and lists do.</summary>
    public void Add(KvCommand.Op operation)
    {
        switch (operation)
        {
            case KvCommand.Put put:
                if (put.PrevKv) { _left.Enqueue(new(new RangeQuery { Key = put.Key }, IsDeleted: false, _puts.Count)); }
                _puts.Add(put);
                break;
            case KvCommand.Range { Query: var query }:
                _left.Enqueue(new(query, IsDeleted: false, _puts.Count));
                break;
            case KvCommand.DeleteRange delete:
                _left.Enqueue(new(new RangeQuery { Key = delete.Key, RangeEnd = delete.RangeEnd, CountOnly = !delete.PrevKv }, IsDeleted: true, _puts.Count));
                break;
            case KvCommand.Txn txn:
                foreach (KvCompare compare in txn.Compares.Where(static compare => !compare.RangeEnd.IsEmpty))
                {
                    _left.Enqueue(new(new RangeQuery { Key = compare.Key, RangeEnd = compare.RangeEnd, CountOnly = true }, IsDeleted: false, Puts: 0));
                }

                foreach (KvCommand.Op inner in txn.Success.Concat(txn.Failure)) { Add(inner); }
                break;
        }
    }

    /// <summary>Goes on counting.</summary>
    /// <param name="store">The state before the command.</param>
    /// <param name="bytes">Ends the step after so many bytes of the store.</param>
    /// <returns>True if this was the last step.</returns>
    public bool Step(IStoreReader store, long bytes)
    {
        while (!IsTooMuch && (_part is not null || _left.Count > 0))
        {
            if (bytes <= 0) { return false; }
            if (_part is null)
            {
                _part = _left.Dequeue();
                (_from, _count, _largest, _others) = ([], 0, 0, AnswerBytes);
            }

            if (_part.Query.RangeEnd.IsEmpty) { CountOne(store, _part); }
            else if (!CountMany(store, _part, ref bytes)) { return false; }
            CountOwn(_part);
            _part = null;
        }

        return true;
    }

    private void CountOwn(Part part)
    {
        if (part.Query.CountOnly || part.Query.KeysOnly) { return; }
        ReadOnlySpan<byte> end = part.Query.RangeEnd.Span;
        for (int i = 0; i < part.Puts; i++)
        {
            int order = _puts[i].Key.Span.SequenceCompareTo(part.Query.Key.Span);
            bool isRead = order == 0 || (order > 0 && (end is [0] || _puts[i].Key.Span.SequenceCompareTo(end) < 0));
            if (isRead) { AnswerBytes += RecordBytes + _puts[i].Key.Length + _puts[i].Value.Length; }
        }
    }

    private void CountOne(IStoreReader store, Part part)
    {
        Keys++;
        if (part.IsDeleted) { DeletedBytes += DeletionBytes + (2L * part.Query.Key.Length); }
        if (part.Query.CountOnly || part.Query.KeysOnly) { return; }
        Span<byte> key = VersionKeys.PrefixOf(part.Query.Key.Span, VersionKeys.SuffixBytes);
        if (RangeReader.TryFind(store, key, RevisionOf(part.Query), out _, out VersionValue version)) { AnswerBytes += RecordBytes + key.Length + version.Value.Length; }
    }

    // False: not at the end. With a limit a range answers no more than so many of its largest records.
    private bool CountMany(IStoreReader store, Part part, ref long bytes)
    {
        RangeQuery query = part.Query;
        bool isSorted = query.SortTarget != KvSortTarget.Key || query.SortOrder == KvSortOrder.Descending;
        long limit = query.Limit <= 0 ? long.MaxValue : query.Limit;
        using var scan = new VersionScan(store, query.Key.Span, query.RangeEnd.Span, RevisionOf(query), _from, bytes);
        while (!IsTooMuch && scan.MoveNext())
        {
            Keys++;
            if (part.IsDeleted) { DeletedBytes += DeletionBytes + (2L * scan.StoreKey.Length); }
            if (query.CountOnly || (!isSorted && _count == limit)) { continue; }
            VersionValue version = scan.Read(withValue: !query.KeysOnly);
            if (!query.PassesFilters(version.CreateRevision, VersionKeys.Revision(scan.StoreKey))) { continue; }
            long size = RecordBytes + scan.StoreKey.Length + (query.KeysOnly ? 0 : version.Value.Length);
            (_count, _largest) = (_count + 1, Math.Max(_largest, size));
            AnswerBytes = _count <= limit ? AnswerBytes + size : Math.Max(AnswerBytes, _others + (limit * Math.Min(_largest, MostBytes)));
        }

        PassedBytes += bytes - scan.BytesLeft;
        bytes = scan.BytesLeft;
        if (scan.IsPaused) { _from = scan.StoreKey.ToArray(); }
        return !scan.IsPaused;
    }

    private long RevisionOf(in RangeQuery query) => query.Revision <= 0 ? revision : query.Revision;

    // Puts: how many of the command's own come before it.
    private sealed record Part(RangeQuery Query, bool IsDeleted, int Puts);
}
