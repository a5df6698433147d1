using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// What is kept of an applied entry under <see cref="HostRecords.AppliedKey"/>: stamp u64 | count u32 | commands: session u64 | sequence varint | reply length + 1 varint, 0 if
/// it was too long | reply. Then the shard's clock varint, which records of earlier versions lack.
/// </summary>
internal ref struct AppliedRecord
{
    private ByteReader _reader;
    private uint _left;

    /// <summary>Begins to read one.</summary>
    public AppliedRecord(ReadOnlySpan<byte> record)
    {
        _reader = new ByteReader(record);
        Stamp = new(_reader.U64());
        _left = _reader.U32();
    }

    /// <summary>The entry's stamp.</summary>
    public HybridTime Stamp { get; }

    /// <summary>The next command; false behind the last, or where the record is malformed.</summary>
    public bool TryNext(out ulong session, out ulong sequence, out bool hasReply, out ReadOnlySpan<byte> reply)
    {
        (session, sequence, hasReply) = (0, 0, false);
        reply = default;
        if (_left == 0 || _reader.Failed) { return false; }
        _left--;
        session = _reader.U64();
        sequence = _reader.VarUInt();
        ulong length = _reader.VarUInt();
        hasReply = length > 0;
        if (hasReply) { reply = _reader.Raw((int)length - 1); }
        return !_reader.Failed;
    }

    /// <summary>Reads what is behind the last command: the shard's clock, or null.</summary>
    /// <param name="isWhole">False if the record is malformed.</param>
    public long? End(out bool isWhole)
    {
        long? clock = _reader.Remaining > 0 ? (long)_reader.VarUInt() : null;
        isWhole = _reader.AtEnd;
        return clock;
    }

    /// <summary>The record of an entry without commands.</summary>
    public static byte[] OfClock(long clock, HybridTime stamp = default)
    {
        var record = new ByteWriter(32);
        record.U64(stamp.Value);
        record.U32(0);
        record.VarUInt((ulong)clock);
        return record.ToArray();
    }
}
