using System.Buffers.Binary;
using Quorate.Core;
using Quorate.Storage.Engine;

namespace Quorate.Replication;

/// <summary>
/// Deduplicates commands (Raft thesis, section 6.3). A command is identified by its session (one run of the node that
/// admitted it) and a sequence number. Each applied entry leaves an <see cref="AppliedRecord"/> in the store, with its
/// commands and their short replies. The in-memory table is rebuilt from these records.
/// </summary>
/// <param name="window">The number of entries for which a duplicate is detected.</param>
internal sealed class AppliedCommands(int window)
{
    private const int ExcessDivisor = 8; // Old records are deleted in batches of this part of the window.

    private readonly SessionTable _sessions = new();
    private readonly ByteWriter _record = new();
    private uint _recordCount;
    private LogIndex _lastRecord; // Invariant: it rises, because each entry is applied once and in order.
    private LogIndex _firstRecord; // The records before it are deleted.

    /// <summary>The number of <see cref="StorageEngine.Writes"/> that these records account for.</summary>
    public ulong Writes { get; private set; }

    /// <summary>Reads the stored reply of an applied command; null if the record or the reply was not kept.</summary>
    public static byte[]? FindReply(StorageEngine engine, ulong session, ulong sequence, LogIndex firstIndex)
    {
        Span<byte> from = stackalloc byte[16];
        using ICursor cursor = engine.OpenCursor(HostRecords.AppliedKey(firstIndex, from), HostRecords.AppliedUpper);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next())
        {
            var record = new AppliedRecord(cursor.Value);
            while (record.TryNext(out ulong owner, out ulong number, out bool hasReply, out ReadOnlySpan<byte> reply))
            {
                if (owner != session || number != sequence) { continue; }
                Probes.ReplyFromRecord.Hit();
                return hasReply ? reply.ToArray() : null;
            }
        }

        return null;
    }

    /// <summary>True if the command was applied.</summary>
    public bool Contains(ulong session, ulong sequence) => _sessions.Contains(session, sequence);

    /// <summary>
    /// True if the entry comes more than the window after <paramref name="firstIndex"/>, the commit index at which the
    /// command was admitted. The record of an earlier application may then have been deleted.
    /// </summary>
    public bool IsTooOld(LogIndex firstIndex, LogIndex entry) => entry.Value > firstIndex.Value + (ulong)window;

    /// <summary>Rebuilds the table from the store, and sets the clock, which the same records hold.</summary>
    public void Load(StorageEngine engine, string directory, ReplicaClock clock)
    {
        _sessions.Clear();
        _firstRecord = default;
        clock.Set(0);
        using ICursor cursor = engine.OpenCursor(HostRecords.AppliedLower, HostRecords.AppliedUpper);
        for (bool more = cursor.SeekFirst(); more; more = cursor.Next())
        {
            LogIndex index = HostRecords.AppliedIndexOf(cursor.Key);
            if (_firstRecord == LogIndex.Zero) { _firstRecord = index; }
            var record = new AppliedRecord(cursor.Value);
            clock.NoteStamp(record.Stamp);
            while (record.TryNext(out ulong session, out ulong sequence, out _, out _))
            {
                _sessions.Add(session, sequence, index);
            }

            if (record.End(out bool isWhole) is { } time) { clock.Set(time); }
            if (!isWhole) { throw new CorruptFileException(directory, 0, $"the record of entry {index} is malformed"); }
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
        bool isKept = reply.Length <= CommittedCommand.ShortReplyBytes && (isAwaited || reply.Length > 0);
        _record.VarUInt(isKept ? (ulong)reply.Length + 1 : 0);
        if (isKept) { _record.Raw(reply); }
        _recordCount++;
    }

    /// <summary>Writes the record to the store, together with the shard's clock.</summary>
    public void EndRecord(StorageEngine engine, LogIndex index, long clock)
    {
        Invariant.Holds(index > _lastRecord, $"entry {index} is applied after {_lastRecord}");
        _lastRecord = index;
        BinaryPrimitives.WriteUInt32LittleEndian(_record.Patch(8, 4), _recordCount);
        _record.VarUInt((ulong)clock);
        Span<byte> key = stackalloc byte[16];
        ulong before = engine.Writes;
        engine.Put(HostRecords.AppliedKey(index, key), _record.Written);
        if (index - _firstRecord >= window + (window / ExcessDivisor))
        {
            ForgetRecords(engine, new(index.Value - (ulong)window), key);
        }

        Writes += engine.Writes - before;
    }

    /// <summary>Releases the buffer if it is larger than the given size.</summary>
    public void Rest(int keptBytes) => _record.Clear(keptBytes);

    // One range deletion is one record in the store. A deletion of each record would double the cost of an entry.
    private void ForgetRecords(StorageEngine engine, LogIndex before, Span<byte> key)
    {
        Span<byte> first = stackalloc byte[key.Length];
        engine.DeleteRange(HostRecords.AppliedKey(_firstRecord, first), HostRecords.AppliedKey(before, key));
        _sessions.ForgetThrough(before);
        _firstRecord = before;
    }
}
