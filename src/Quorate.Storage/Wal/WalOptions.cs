namespace Quorate.Storage.Wal;

/// <summary>Sizes of the write-ahead log.</summary>
public sealed record WalOptions
{
    /// <summary>
    /// The size of a preallocated segment, at least 16 KiB. A log's first segments are shorter. Default: 64 MiB, as in
    /// etcd.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The size of a new log's first segment: 1 MiB by default.</summary>
    internal int MinSegmentBytes => Math.Max(16 * 1024, SegmentBytes / 64 / 4096 * 4096);

    /// <summary>The unit in which the kernel reads a file. It divides the length of every segment.</summary>
    internal int PageBytes { get; init; } = 4096;

    /// <summary>
    /// The number of freed segments kept for reuse, besides the prepared next one. Default: 4, because that many become
    /// free at once when an idle shard's entries are copied forward. With fewer, the log would delete segments and fill
    /// new ones with zeros.
    /// </summary>
    public int SpareSegments { get; init; } = 4;

    /// <summary>
    /// If a segment is this many segments older than the newest, the entries that are still needed are copied from it
    /// to the newest, so that it can be freed. The copy is postponed while they fill much of the segment. Default: 3.
    /// </summary>
    public int MaxSegmentsBehind { get; init; } = 3;

    /// <summary>
    /// A random number in every batch header, so that recovery accepts neither a client's value that looks like a batch
    /// nor a segment of another node. It applies only to a new log. Default: 0, which suits only tests.
    /// </summary>
    public ulong LogId { get; init; }

    /// <summary>Returns a message for the operator about each invalid option.</summary>
    public IEnumerable<string> Problems()
    {
        if (SegmentBytes < 16 * 1024) { yield return $"wal.segmentBytes is {SegmentBytes}; the least is 16384."; }
        if (SegmentBytes > 1024 * 1024 * 1024) { yield return $"wal.segmentBytes is {SegmentBytes}; the most is 1073741824."; }
        if (SegmentBytes % 4096 != 0) { yield return $"wal.segmentBytes is {SegmentBytes}; it must be a multiple of 4096."; }
        if (SpareSegments < 0) { yield return $"wal.spareSegments is {SpareSegments}; the least is 0."; }
        if (MaxSegmentsBehind < 2) { yield return $"wal.maxSegmentsBehind is {MaxSegmentsBehind}; the least is 2."; }
    }
}
