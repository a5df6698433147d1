using Quorate.Core;
using Quorate.Kafka.Machine.Partitions;

namespace Quorate.Kafka.Machine.Records;

/// <summary>Walks the records of a batch, no longer compressed, without making objects of them. Ends at one that is not as it must be: <see cref="IsWhole"/> tells.</summary>
/// <param name="header">The batch's header.</param>
/// <param name="records">What follows it.</param>
public ref struct RecordWalk(in BatchHeader header, ReadOnlySpan<byte> records)
{
    private readonly BatchHeader _header = header;
    private readonly ReadOnlySpan<byte> _records = records;
    private ByteReader _reader = new(records);
    private int _count;
    private long _delta = -1;

    /// <summary>All of the record.</summary>
    public ReadOnlySpan<byte> Record { get; private set; }

    /// <summary>Its key; empty if it has none.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>Whether it has one.</summary>
    public bool HasKey { get; private set; }

    /// <summary>Whether it has a value; if not, its key is deleted.</summary>
    public bool HasValue { get; private set; }

    /// <summary>Its offset.</summary>
    public readonly long Offset => _header.FirstOffset + _delta;

    /// <summary>Its time, in milliseconds since 1970.</summary>
    public long Time { get; private set; }

    /// <summary>True once all were walked, and all were as they must be.</summary>
    public readonly bool IsWhole => _count == _header.Count && _reader.AtEnd;

    /// <summary>True if every record of a batch has a key.</summary>
    public static bool HasKeys(in BatchHeader header, ReadOnlySpan<byte> records)
    {
        var walk = new RecordWalk(header, records);
        while (walk.Next())
        {
            if (!walk.HasKey) { return false; }
        }

        return walk.IsWhole;
    }

    /// <summary>Goes to the next record. False if there is none, or none that is as it must be.</summary>
    public bool Next()
    {
        if (_count == _header.Count) { return false; }
        int begin = _reader.Offset;
        long length = _reader.VarInt();
        if (length < 0 || length > _reader.Remaining) { return false; }
        int end = _reader.Offset + (int)length;
        _reader.U8(); // Attributes: none are in use.
        long time = _reader.VarInt();
        long delta = _reader.VarInt();
        HasKey = TryRead(ref _reader, end, out ReadOnlySpan<byte> key);
        HasValue = TryRead(ref _reader, end, out _);
        if (_reader.Failed || _reader.Offset > end || delta <= _delta || delta > _header.LastDelta) { return false; }
        _reader.Raw(end - _reader.Offset); // Headers.
        _delta = delta;
        _count++;
        Key = key;
        Record = _records[begin..end];
        Time = (_header.Attributes & BatchAttributes.LogAppendTime) != 0 ? _header.GreatestTime : unchecked(_header.FirstTime + time);
        return true;
    }

    private static bool TryRead(scoped ref ByteReader reader, int end, out ReadOnlySpan<byte> bytes)
    {
        long length = reader.VarInt();
        bytes = length <= 0 ? default : reader.Raw((int)Math.Min(length, int.MaxValue));
        return length >= 0 && reader.Offset <= end;
    }
}
