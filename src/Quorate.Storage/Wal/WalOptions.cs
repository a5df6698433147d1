namespace Quorate.Storage.Wal;

/// <summary>The options of the write-ahead log.</summary>
public sealed record WalOptions
{
    /// <summary>
    /// The size of a preallocated segment, at least 16 KiB. A log's first segments are shorter. Default: 64 MiB, as in
    /// etcd.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>The size of a new log's first segment: 1 MiB by default.</summary>
    internal int MinSegmentBytes => Math.Max(16 * 1024, SegmentBytes / 64 / 4096 * 4096);

    /// <summary>
    /// The unit in which the kernel reads a file. The length of every segment is a multiple of this size.
    /// </summary>
    internal int PageBytes { get; init; } = 4096;

    /// <summary>
    /// The number of freed segments that are kept for reuse, in addition to the preallocated next segment. Default: 4,
    /// because that many segments become free at once when an idle shard's entries are copied to the newest segment.
    /// With fewer spare segments, the log would delete segments and then have to fill new segments with zeros.
    /// </summary>
    public int SpareSegments { get; init; } = 4;

    /// <summary>
    /// When a segment is this many segments older than the newest segment, its entries that are still needed are copied
    /// to the newest segment, so that the old segment can be freed. The copy is postponed while those entries fill more
    /// than a quarter of a full-size segment, and the needed entries of all segments fill more than a quarter of the
    /// log. Default: 3.
    /// </summary>
    public int MaxSegmentsBehind { get; init; } = 3;

    /// <summary>
    /// A random number that is stored in every batch header, so that recovery accepts neither a client's value that
    /// looks like a batch nor a segment of another node. The option applies only when a new log is created. Default: 0,
    /// which is suitable only for tests.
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
