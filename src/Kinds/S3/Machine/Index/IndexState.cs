using Quorate.Core;
using Quorate.S3.Machine.Events;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Machine.Index;

/// <summary>What a command works on. Counters are written once for all commands that are published together.</summary>
internal sealed class IndexState
{
    private const int MaxKeptBytes = 16 * 1024;

    private readonly ByteWriter _value = new();
    private readonly SortedList<ulong, (Bucket Bucket, BucketUsage Usage)> _usage = [];
    private IndexHead _storedHead;
    private HistoryEpoch _history;
    private Bucket? _lastBucket;

    public IndexState(Savepoint savepoint)
    {
        Savepoint = savepoint;
        Bodies = new(this);
        Versions = new(this);
        Reaper = new(this);
        Stamps = new(this);
        Events = new(this);
    }

    public Savepoint Savepoint { get; }

    public BodyBook Bodies { get; }

    public VersionBook Versions { get; }

    public Reaper Reaper { get; }

    public StampBook Stamps { get; }

    public EventBook Events { get; }

    public IStoreWriter Store { get; private set => field = Savepoint.Over(value); } = null!;

    public IndexHead Head { get; set; }

    /// <summary>The feature level of the current command.</summary>
    public int Level { get; private set; }

    public Moment Now { get; private set; }

    public IndexCaller Caller { get; private set; }

    /// <summary>When the content that this command frees may become trash, by the shard's clock.</summary>
    public long GraceEnd { get; private set; }

    /// <summary>
    /// The moment from which the wait for a client's date is measured. Stamps stay ahead after a leader's wall clock
    /// has jumped, and would make such a wait too short.
    /// </summary>
    public Moment EarliestNow => Caller.Time > 0 && Caller.Time < Now.Wall ? Now with { Wall = Caller.Time } : Now;

    public void Open(IStoreReader store)
    {
        Head = _storedHead = IndexHead.Read(store);
        _history = HistoryEpoch.Read(store);
        _usage.Clear();
        _lastBucket = null;
        Reaper.Open(store);
        Stamps.Open(store);
        Events.Open(store);
    }

    public void Begin(IStoreWriter store, Moment now, IndexCaller caller, long grace, int level = FeatureLevel.First) =>
        (Store, Now, Caller, GraceEnd, Level) = (store, now, caller, now.Clock + grace, level);

    public void Finish(IStoreWriter store)
    {
        Store = store;
        if (Head != _storedHead) { Put(IndexRows.Head, Head, static (head, to) => head.Write(to)); }
        _storedHead = Head;
        for (int i = 0; i < _usage.Count; i++)
        {
            (Bucket bucket, BucketUsage usage) = _usage.GetValueAtIndex(i);
            Put(IndexRows.Usage(bucket), usage, static (value, to) => value.Write(to));
        }

        _usage.Clear();
    }

    public ulong NextSequence()
    {
        Head = Head with { Sequence = _history.NextId(Head.Sequence) };
        return (ulong)Head.Sequence;
    }

    /// <summary>
    /// Returns the sequence number of a version or an upload, which clients see in hexadecimal. Its last digit is a
    /// letter, because some XML parsers turn a text of digits into a number and lose its leading zeros.
    /// </summary>
    public ulong NextVisibleSequence()
    {
        ulong next = NextSequence();
        while (Level >= FeatureLevel.BucketSettings && next % 16 < 10) { next = NextSequence(); }
        return next;
    }

    public void Put<T>(ReadOnlySpan<byte> row, T value, Action<T, ByteWriter> write)
    {
        _value.Clear(MaxKeptBytes);
        write(value, _value);
        Store.Put(row, _value.Written);
    }

    public Bucket? FindBucket(string name) =>
        _lastBucket?.Name == name ? _lastBucket : _lastBucket = BucketQueries.Find(Store, name);

    /// <summary>Stores a bucket with its next revision.</summary>
    public IndexReply Save(Bucket bucket)
    {
        Stamps.Note(bucket.IsTimed ? bucket : FindBucket(bucket.Name) ?? bucket);
        _lastBucket = bucket with { Revision = bucket.Revision + 1 };
        Put(IndexRows.Bucket(bucket.Name), _lastBucket, static (value, to) => value.Write(to));
        return IndexReply.Ok;
    }

    public void Remove(Bucket bucket)
    {
        _lastBucket = null;
        _usage.Remove(bucket.Id);
        Store.Delete(IndexRows.Bucket(bucket.Name));
        Store.Delete(IndexRows.Usage(bucket));
        Store.Delete(IndexRows.Change(bucket));
    }

    public BucketUsage UsageOf(Bucket bucket) =>
        _usage.TryGetValue(bucket.Id, out var pending) ? pending.Usage : BucketQueries.Usage(Store, bucket);

    public void Count(Bucket bucket, long objects = 0, long versions = 0, long bytes = 0, long uploads = 0)
    {
        _usage[bucket.Id] = (bucket, UsageOf(bucket).Plus(new(objects, versions, bytes, uploads)));
        Stamps.Note(bucket);
    }
}
