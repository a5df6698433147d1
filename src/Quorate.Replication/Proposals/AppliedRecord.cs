using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Reads the deduplication record of an applied entry, which is stored under <see cref="HostRecords.AppliedKey"/>.
/// Layout: stamp u64 | count u32 | commands | shard clock varint, which earlier versions omit.
/// A command: session u64 | sequence varint | reply length + 1 varint, or 0 if the reply was not kept | reply.
/// </summary>
internal ref struct AppliedRecord
{
    private ByteReader _reader;
    private uint _remainingCommands;

    /// <summary>Reads the header of a record.</summary>
    public AppliedRecord(ReadOnlySpan<byte> record)
    {
        _reader = new ByteReader(record);
        Stamp = new(_reader.U64());
        _remainingCommands = _reader.U32();
    }

    /// <summary>The entry's timestamp.</summary>
    public HybridTime Stamp { get; }

    /// <summary>Reads the next command. Returns false after the last command, or if the record is malformed.</summary>
    public bool TryNext(out ulong session, out ulong sequence, out bool hasReply, out ReadOnlySpan<byte> reply)
    {
        (session, sequence, hasReply) = (0, 0, false);
        reply = default;
        if (_remainingCommands == 0 || _reader.Failed) { return false; }
        _remainingCommands--;
        session = _reader.U64();
        sequence = _reader.VarUInt();
        ulong length = _reader.VarUInt();
        hasReply = length > 0;
        if (hasReply) { reply = _reader.Raw((int)length - 1); }
        return !_reader.Failed;
    }

    /// <summary>Reads the shard's clock after the last command; null if the record has no clock.</summary>
    /// <param name="isWellFormed">False if the record is malformed.</param>
    public long? ReadClock(out bool isWellFormed)
    {
        long? clock = _reader.Remaining > 0 ? (long)_reader.VarUInt() : null;
        isWellFormed = _reader.AtEnd;
        return clock;
    }

    /// <summary>Encodes the record of an entry without commands.</summary>
    public static byte[] EncodeEmpty(long clock, HybridTime stamp = default)
    {
        var record = new ByteWriter(32);
        record.U64(stamp.Value);
        record.U32(0);
        record.VarUInt((ulong)clock);
        return record.ToArray();
    }
}
