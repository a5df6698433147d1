using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Machine.Records;

/// <summary>
/// Reads the records of stored batches in bounded memory, however large they are once decompressed. It accepts the
/// same batches as <see cref="RecordCodec.TryUnpack"/> and <see cref="RecordWalk"/>.
/// </summary>
internal sealed class RecordReader : IDisposable
{
    private const int MaxVarIntBytes = 10;
    private const int KeyPieceBytes = 4096;

    private readonly RecordSource _source = new();
    private BatchHeader _header;
    private int _count;
    private long _delta;

    /// <summary>The bytes that <see cref="TryOpen"/> has decompressed, of all batches.</summary>
    public long BytesRead { get; private set; }

    /// <summary>A hash of the record's key; null if it has no key.</summary>
    public UInt128? Key { get; private set; }

    /// <summary>False if the record's value is null.</summary>
    public bool HasValue { get; private set; }

    /// <summary>The record's offset.</summary>
    public long Offset => _header.FirstOffset + _delta;

    /// <summary>The record's timestamp.</summary>
    public long Time { get; private set; }

    /// <summary>Checks all records of a batch, and goes before the first. False if the batch is malformed.</summary>
    public bool TryOpen(ReadOnlySpan<byte> batch, out BatchHeader header)
    {
        if (!BatchHeader.TryRead(batch, out header)) { return false; }
        (_header, _count, _delta) = (header, 0, -1);
        try
        {
            _source.Open(header.Codec, batch[BatchHeader.Bytes..header.Length]);
            while (Next()) { }
            if (_count != header.Count || !_source.Peek(1).IsEmpty) { return false; }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false; // Each library has exceptions of its own for what is not in its format.
        }
        finally
        {
            BytesRead += _source.Position;
        }

        Rewind();
        return true;
    }

    /// <summary>Goes before the first record again.</summary>
    public void Rewind()
    {
        _source.Rewind();
        (_count, _delta) = (0, -1);
    }

    /// <summary>Goes to the next record. Returns false if there is none, or if it is malformed.</summary>
    public bool Next()
    {
        if (_count >= _header.Count) { return false; }
        long length = ReadVarInt();
        if (length is < 0 or > RecordCodec.MostBytes) { return false; }
        long end = _source.Position + length;
        _source.Skip(1); // The attributes of a record are unused.
        (long time, long delta, long keyLength) = (ReadVarInt(), ReadVarInt(), ReadVarInt());
        if (keyLength > end - _source.Position || delta <= _delta || delta > _header.LastDelta) { return false; }
        Key = keyLength < 0 ? null : HashKey(keyLength);
        long valueLength = ReadVarInt();
        if (Math.Max(0, valueLength) > end - _source.Position) { return false; }
        _source.Skip(end - _source.Position);
        bool isAppendTime = (_header.Attributes & BatchAttributes.LogAppendTime) != 0;
        Time = isAppendTime ? _header.GreatestTime : unchecked(_header.FirstTime + time);
        (HasValue, _delta, _count) = (valueLength >= 0, delta, _count + 1);
        return true;
    }

    /// <summary>Consumes the next record without parsing it, and copies it if there is a target.</summary>
    public void CopyNext(RecordPacker? to) => _source.Skip(ReadVarInt(to), to);

    /// <inheritdoc/>
    public void Dispose() => _source.Dispose();

    private long ReadVarInt(RecordPacker? to = null)
    {
        var reader = new ByteReader(_source.Peek(MaxVarIntBytes));
        long value = reader.VarInt();
        if (reader.Failed) { throw new InvalidDataException("A number in a record is malformed."); }
        _source.Skip(reader.Offset, to);
        return value;
    }

    // The hash of each piece is the key of the next one's.
    private UInt128 HashKey(long length)
    {
        UInt128 hash = 0;
        do
        {
            int piece = (int)Math.Min(length, KeyPieceBytes);
            hash = SipHash.Compute(_source.Peek(piece)[..piece], hash);
            _source.Skip(piece);
            length -= piece;
        }
        while (length > 0);
        return hash;
    }
}
