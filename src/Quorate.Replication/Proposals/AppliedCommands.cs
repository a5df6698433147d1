using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Deduplicates commands (Raft thesis, section 6.3). A command is identified by its session (one incarnation of the
/// node that admitted it) and a sequence number. Each applied entry leaves an <see cref="AppliedRecord"/> in the store,
/// with its commands and their short replies. The in-memory table is rebuilt from these records.
/// </summary>
/// <param name="window">The number of entries for which a duplicate is detected.</param>
internal sealed class AppliedCommands(int window)
{
    // Old records are deleted in batches of window / DeletionBatchDivisor entries.
    private const int DeletionBatchDivisor = 8;

    private readonly SessionTable _sessions = new();
    private readonly ByteWriter _record = new();
    private uint _recordCount;

    // Invariant: this index only increases, because each entry is applied once and in order.
    private LogIndex _lastRecordIndex;
    private LogIndex _firstRecordIndex; // The records before this index have been deleted.

    /// <summary>The number of <see cref="StorageEngine.Writes"/> that these records account for.</summary>
    public ulong EngineWrites { get; private set; }

    /// <summary>Reads the stored reply of an applied command; null if the record or the reply was not kept.</summary>
    public static byte[]? FindReply(StorageEngine engine, ulong session, ulong sequence, LogIndex firstIndex)
    {
        Span<byte> from = stackalloc byte[16];
        using ICursor cursor = engine.OpenCursor(HostRecords.AppliedKey(firstIndex, from), HostRecords.AppliedUpper);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            var record = new AppliedRecord(cursor.Value);
            while (record.TryNext(
                out ulong recordSession, out ulong recordSequence, out bool hasReply, out ReadOnlySpan<byte> reply))
            {
                if (recordSession != session || recordSequence != sequence) { continue; }
                Probes.ReplyFromRecord.Hit();
                return hasReply ? reply.ToArray() : null;
            }
        }

        return null;
    }

    /// <summary>True if the command was applied.</summary>
    public bool Contains(ulong session, ulong sequence) => _sessions.Contains(session, sequence);

    /// <summary>
    /// True if the entry's index is more than one deduplication window after <paramref name="firstIndex"/>, the commit
    /// index at which the command was admitted. The record of an earlier application may then have been deleted.
    /// </summary>
    public bool IsTooOld(LogIndex firstIndex, LogIndex entry) => entry.Value > firstIndex.Value + (ulong)window;

    /// <summary>
    /// Rebuilds the table from the store, and restores the shard's clock, which is stored in the same records.
    /// </summary>
    public void Load(StorageEngine engine, string directory, ReplicaClock clock)
    {
        _sessions.Clear();
        _firstRecordIndex = default;
        clock.Set(0);
        using ICursor cursor = engine.OpenCursor(HostRecords.AppliedLower, HostRecords.AppliedUpper);
        for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
        {
            LogIndex index = HostRecords.AppliedIndexOf(cursor.Key);
            if (_firstRecordIndex == LogIndex.Zero) { _firstRecordIndex = index; }
            var record = new AppliedRecord(cursor.Value);
            clock.ObserveStamp(record.Stamp);
            while (record.TryNext(out ulong session, out ulong sequence, out _, out _))
            {
                _sessions.Add(session, sequence, index);
            }

            if (record.ReadClock(out bool isWellFormed) is { } time) { clock.Set(time); }
            if (!isWellFormed)
            {
                throw new CorruptFileException(directory, 0, $"the record of entry {index} is malformed");
            }
        }
    }

    /// <summary>Begins the record of an entry with this timestamp.</summary>
    public void BeginRecord(HybridTime stamp)
    {
        _record.Clear();
        _record.U64(stamp.Value);
        _record.U32(0);
        _recordCount = 0;
    }

    /// <summary>
    /// Records a command that the entry has applied. A short reply is stored too, unless it is empty and no request on
    /// this node waits for it (<paramref name="isAwaited"/>).
    /// </summary>
    public void Add(ulong session, ulong sequence, LogIndex index, ReadOnlySpan<byte> reply, bool isAwaited)
    {
        _sessions.Add(session, sequence, index);
        _record.U64(session);
        _record.VarUInt(sequence);
        bool storesReply = reply.Length <= CommittedCommand.ShortReplyBytes && (isAwaited || reply.Length > 0);
        _record.VarUInt(storesReply ? (ulong)reply.Length + 1 : 0);
        if (storesReply) { _record.Raw(reply); }
        _recordCount++;
    }

    /// <summary>Writes the record to the store, together with the shard's clock.</summary>
    public void EndRecord(StorageEngine engine, LogIndex index, long clock)
    {
        Invariant.Holds(index > _lastRecordIndex, $"entry {index} is applied after {_lastRecordIndex}");
        _lastRecordIndex = index;
        BinaryPrimitives.WriteUInt32LittleEndian(_record.Patch(8, 4), _recordCount);
        _record.VarUInt((ulong)clock);
        Span<byte> key = stackalloc byte[16];
        ulong before = engine.Writes;
        engine.Put(HostRecords.AppliedKey(index, key), _record.Written);
        if (index - _firstRecordIndex >= window + (window / DeletionBatchDivisor))
        {
            DeleteRecordsBefore(engine, new(index.Value - (ulong)window), key);
        }

        EngineWrites += engine.Writes - before;
    }

    /// <summary>Releases the buffer if it is larger than the given size.</summary>
    public void TrimBuffer(int maxRetainedBytes) => _record.Clear(maxRetainedBytes);

    // One range deletion is one record in the store. Deleting each record separately would double the cost of an entry.
    private void DeleteRecordsBefore(StorageEngine engine, LogIndex before, Span<byte> key)
    {
        Span<byte> first = stackalloc byte[key.Length];
        engine.DeleteRange(HostRecords.AppliedKey(_firstRecordIndex, first), HostRecords.AppliedKey(before, key));
        _sessions.PruneThrough(before);
        _firstRecordIndex = before;
    }
}
