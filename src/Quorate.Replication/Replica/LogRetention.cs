using Quorate.Core;
using Quorate.Raft;

namespace Quorate.Replication;

/// <summary>
/// Compacts the in-memory Raft log once its entries are flushed to the engine's files. It retains a tail of entries for
/// slow followers. Applied entries are grouped into segments of a target size, and the log is compacted by whole
/// segments.
/// </summary>
internal sealed class LogRetention(ShardLoop loop, RaftCore raft)
{
    private const int EntryOverhead = 64;
    private const int MinSegmentBytes = 4096;
    private const long MinFlushBytes = 1024 * 1024;

    // The closed segments, each with its last index and its size. Invariant: the indexes increase, and all of those
    // entries are applied.
    private readonly Queue<(LogIndex Index, long Bytes)> _segments = [];
    private readonly long _flushThresholdBytes = Math.Max(MinFlushBytes, loop.Config.Engine.MemTableBytes / 2L * 3);
    private LogIndex _lastSegmentEnd;
    private long _openSegmentBytes; // The bytes that were applied since the last segment was closed.
    private long _closedSegmentBytes; // Invariant: the sum of the bytes in _segments.

    // The index of the last very large entry. Memory holds many copies of such an entry, so the entry must be flushed
    // before the next large command is proposed.
    private LogIndex _lastHugeIndex;

    /// <summary>The arena for the payloads of the entries that this replica proposes.</summary>
    public PayloadArena Payloads { get; } = new(loop.PayloadPool, MaxSegmentBytes(loop.Config));

    // No flush frees the open segment or the current payload chunk. When hundreds of replicas share little memory, both
    // must therefore shrink with each replica's share of that memory.
    private int SegmentBytes =>
        (int)Math.Min(MaxSegmentBytes(loop.Config), Math.Max(MinSegmentBytes, loop.WriteMemory.RetainBytes / 4));

    /// <summary>Accounts for an entry that has been applied.</summary>
    public void OnApplied(in LogEntry entry)
    {
        _openSegmentBytes += EntryOverhead + entry.Payload.Length;
        if (entry.Payload.Length > _flushThresholdBytes / 3) { _lastHugeIndex = entry.Index; }
        int targetBytes = Payloads.MaxNewChunkBytes = SegmentBytes;
        if (_openSegmentBytes < targetBytes) { return; }
        Invariant.Holds(entry.Index > _lastSegmentEnd, $"mark at {entry.Index} after {_lastSegmentEnd}");
        _lastSegmentEnd = entry.Index;
        _segments.Enqueue((entry.Index, _openSegmentBytes));
        (_closedSegmentBytes, _openSegmentBytes) = (_closedSegmentBytes + _openSegmentBytes, 0);
    }

    /// <summary>
    /// True if the applied but unflushed entries take more memory than one and a half memtables (at least 1 MiB), or
    /// include a very large entry.
    /// </summary>
    public bool IsFlushDue(LogIndex flushed) => UnflushedExceeds(flushed, _flushThresholdBytes);

    /// <summary>True if the unflushed entries are large enough that an idle shard should flush them.</summary>
    public bool IsWorthFlush(LogIndex flushed) => UnflushedExceeds(flushed, MinFlushBytes);

    /// <summary>True if the unflushed entries are so large that large commands must wait for the flush.</summary>
    public bool IsBacklogged(LogIndex flushed) => UnflushedExceeds(flushed, _flushThresholdBytes / 3 * 4);

    /// <summary>
    /// Drops entries up to <paramref name="last"/>, in whole segments, until the log is within the given size.
    /// </summary>
    public void Trim(LogIndex last, long retainedBytes)
    {
        long excess = raft.LogBytes - retainedBytes;
        LogIndex compactTo = default;
        while (excess > 0 && _segments.TryPeek(out (LogIndex Index, long Bytes) segment) && segment.Index <= last)
        {
            _segments.Dequeue();
            _closedSegmentBytes -= segment.Bytes;
            excess -= segment.Bytes;
            compactTo = segment.Index;
        }

        if (compactTo == LogIndex.Zero) { return; }
        Invariant.Holds(
            _segments.Count == 0 ? _closedSegmentBytes == 0 : _closedSegmentBytes > 0,
            $"{_segments.Count} marks have {_closedSegmentBytes} bytes");
        raft.CompactLog(compactTo);
        Payloads.FreeThrough(compactTo);
    }

    /// <summary>Drops all entries. The caller must have flushed them.</summary>
    public void DropAll()
    {
        raft.CompactLog(raft.LastIndex);
        Payloads.FreeAllThrough(raft.LastIndex);
        Reset();
    }

    /// <summary>Resets the accounting, because the log is empty.</summary>
    public void Reset()
    {
        _segments.Clear();
        (_closedSegmentBytes, _openSegmentBytes) = (0, 0);
    }

    private bool UnflushedExceeds(LogIndex flushed, long limit)
    {
        if (_lastHugeIndex > flushed) { return true; }
        long bytes = _closedSegmentBytes;
        foreach ((LogIndex index, long segmentBytes) in _segments)
        {
            if (bytes <= limit || index > flushed) { break; }
            bytes -= segmentBytes;
        }

        return bytes > limit;
    }

    private static int MaxSegmentBytes(NodeConfig config) => (int)Math.Min(256 * 1024, config.LogRetainBytes / 4);
}
