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
    private const int MinStepBytes = 4096;
    private const long MinFlushBytes = 1024 * 1024;

    // The closed segments, each with its last index and its size. Invariant: the indexes rise, and all are applied.
    private readonly Queue<(LogIndex Index, long Bytes)> _marks = [];
    private readonly long _flushBytes = Math.Max(MinFlushBytes, loop.Config.Engine.MemTableBytes / 2L * 3);
    private LogIndex _lastMark;
    private long _markBytes; // The bytes that were applied since the last segment was closed.
    private long _markedBytes; // Invariant: the sum of the bytes in _segments.

    // The last very large entry. It has many copies in memory, so it must be flushed before the next large command is
    // proposed.
    private LogIndex _lastHuge;

    /// <summary>The memory of the payloads of the entries that this replica proposes.</summary>
    public PayloadArena Payloads { get; } = new(loop.PayloadPool, MaxStepBytes(loop.Config));

    // No flush frees the open segment or the current payload chunk. When hundreds of replicas share little memory, both
    // must therefore shrink with each replica's share of it.
    private int StepBytes =>
        (int)Math.Min(MaxStepBytes(loop.Config), Math.Max(MinStepBytes, loop.WriteMemory.RetainBytes / 4));

    /// <summary>Accounts for an entry that has been applied.</summary>
    public void Applied(in LogEntry entry)
    {
        _markBytes += EntryOverhead + entry.Payload.Length;
        if (entry.Payload.Length > _flushBytes / 3) { _lastHuge = entry.Index; }
        int step = Payloads.MaxNewChunkBytes = StepBytes;
        if (_markBytes < step) { return; }
        Invariant.Holds(entry.Index > _lastMark, $"mark at {entry.Index} after {_lastMark}");
        _lastMark = entry.Index;
        _marks.Enqueue((entry.Index, _markBytes));
        (_markedBytes, _markBytes) = (_markedBytes + _markBytes, 0);
    }

    /// <summary>True if the applied but unflushed entries take more memory than one and a half memtables.</summary>
    public bool IsFlushDue(LogIndex flushed) => UnflushedExceeds(flushed, _flushBytes);

    /// <summary>True if the unflushed entries are large enough that an idle shard should flush them.</summary>
    public bool IsWorthFlush(LogIndex flushed) => UnflushedExceeds(flushed, MinFlushBytes);

    /// <summary>True if the unflushed entries are so large that large commands must wait for the flush.</summary>
    public bool IsBacklogged(LogIndex flushed) => UnflushedExceeds(flushed, _flushBytes / 3 * 4);

    /// <summary>
    /// Drops entries up to <paramref name="last"/>, in whole segments, until the log is within the given size.
    /// </summary>
    public void Trim(LogIndex last, long retainedBytes)
    {
        long excess = raft.LogBytes - retainedBytes;
        LogIndex compactTo = default;
        while (excess > 0 && _marks.TryPeek(out (LogIndex Index, long Bytes) mark) && mark.Index <= last)
        {
            _marks.Dequeue();
            _markedBytes -= mark.Bytes;
            excess -= mark.Bytes;
            compactTo = mark.Index;
        }

        if (compactTo == LogIndex.Zero) { return; }
        Invariant.Holds(
            _marks.Count == 0 ? _markedBytes == 0 : _markedBytes > 0,
            $"{_marks.Count} marks have {_markedBytes} bytes");
        raft.CompactLog(compactTo);
        Payloads.Forget(compactTo);
    }

    /// <summary>Drops all entries. The caller must have flushed them.</summary>
    public void DropAll()
    {
        raft.CompactLog(raft.LastIndex);
        Payloads.Rest(raft.LastIndex);
        Reset();
    }

    /// <summary>Resets the accounting, because the log is empty.</summary>
    public void Reset()
    {
        _marks.Clear();
        (_markedBytes, _markBytes) = (0, 0);
    }

    private bool UnflushedExceeds(LogIndex flushed, long limit)
    {
        if (_lastHuge > flushed) { return true; }
        long bytes = _markedBytes;
        foreach ((LogIndex index, long markBytes) in _marks)
        {
            if (bytes <= limit || index > flushed) { break; }
            bytes -= markBytes;
        }

        return bytes > limit;
    }

    private static int MaxStepBytes(NodeConfig config) => (int)Math.Min(256 * 1024, config.LogRetainBytes / 4);
}
