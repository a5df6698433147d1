using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Reads a serialized stream. Entries are packed by some hundred; ids and names of fields are told by the first one, the <em>master</em>, and most entries say only what differs.
/// Then come what the stream knows of itself, and its groups.
/// </summary>
/// <param name="input">Stands at the value.</param>
/// <param name="type">Which of the formats.</param>
internal sealed class RdbStream(RdbInput input, RdbType type)
{
    /// <summary>Flag of an entry that has the fields of the first one.</summary>
    public const int HasMasterFields = 2;

    private const int Deleted = 1; // The other flag.
    private const long Taken = -1;

    private readonly RdbPart _part = new();
    private readonly ByteWriter _id = new(16);
    private readonly ByteWriter _node = new();
    private readonly ByteWriter _word = new();
    private readonly List<(UInt128 Id, long Time, long Count)> _pending = []; // Of a group. Once it was told whose it is, the count is Taken.

    private byte[]? _lastGroup;

    /// <summary>All parts.</summary>
    public IEnumerable<RdbPart> Read()
    {
        UInt128 last = 0;
        ulong count = 0;
        for (ulong left = input.Length(); left > 0 && !input.Failed; left--)
        {
            foreach (RdbPart entry in ReadNode())
            {
                if (entry.Id <= last) { input.Fail(); }
                last = entry.Id;
                count++;
                yield return entry;
            }
        }

        if (input.Length() != count && !input.HasSkipped) { input.Fail(); }
        ReadLog((long)count);
        if (_part.Id < last) { input.Fail(); }
        yield return _part;

        for (ulong left = input.Length(); left > 0 && !input.Failed; left--)
        {
            foreach (RdbPart part in ReadGroup()) { yield return part; }
        }

        if (type >= RdbType.Stream86) { SkipProducers(); }
    }

    // The state of XADD IDMP: two settings, each producer with its recent messages, and two counters.
    private void SkipProducers()
    {
        input.Length();
        input.Length();
        for (ulong producers = input.Length(); producers > 0 && !input.Failed; producers--)
        {
            input.String(_word);
            for (ulong messages = input.Length(); messages > 0 && !input.Failed; messages--)
            {
                input.String(_word);
                ReadId();
            }
        }

        input.Length();
        input.Length();
    }

    private IEnumerable<RdbPart> ReadNode()
    {
        input.String(_id);
        input.String(_node);
        if (input.HasSkipped || input.Failed) { yield break; }
        var items = new PackedItems(_node.WrittenMemory, Packing.Listpack);
        var fields = new List<byte[]>();
        if (_id.Length != 16 || !ReadMaster(items, fields))
        {
            input.Fail();
            yield break;
        }

        UInt128 master = BinaryPrimitives.ReadUInt128BigEndian(_id.Written);
        while (items.Next(out long flags))
        {
            if (!ReadEntry(items, master, fields, (flags & HasMasterFields) != 0))
            {
                input.Fail();
                yield break;
            }

            if ((flags & Deleted) == 0) { yield return _part; }
        }

        if (items.Failed) { input.Fail(); }
    }

    // Entries | deleted ones | n, n fields | 0.
    private bool ReadMaster(PackedItems items, List<byte[]> fields)
    {
        if (!items.Next(out long _) || !items.Next(out long _) || !items.Next(out long left)) { return false; }
        for (; left > 0 && items.Next(_word); left--) { fields.Add(_word.ToArray()); }
        return left == 0 && items.Next(out long _);
    }

    // Time and number since the master's | n and n fields with their values, or the values alone | items of the entry, for who reads backwards.
    private bool ReadEntry(PackedItems items, UInt128 master, List<byte[]> fields, bool hasMasterFields)
    {
        if (!items.Next(out long time) || !items.Next(out long number)) { return false; }
        long left = fields.Count;
        if (!hasMasterFields && !items.Next(out left)) { return false; }
        _part.Kind = RdbPartKind.Entry;
        _part.Id = unchecked(new UInt128((ulong)(master >> 64) + (ulong)time, (ulong)master + (ulong)number));
        _part.Words.Clear();
        for (int i = 0; left > 0; i++, left--)
        {
            if (hasMasterFields)
            {
                _part.Words.Add(fields[i]);
                input.Expanded += fields[i].Length;
            }
            else if (items.Next(_word)) { _part.Words.Add(_word.Written); }
            else { return false; }

            if (!items.Next(_word)) { return false; }
            _part.Words.Add(_word.Written);
        }

        return left == 0 && items.Next(out long _);
    }

    private void ReadLog(long count)
    {
        _part.Kind = RdbPartKind.Log;
        _part.Id = ReadId();
        (_part.LastDeleted, _part.Count) = (0, count);
        if (type == RdbType.Stream5) { return; }
        ReadId(); // The first one.
        _part.LastDeleted = ReadId();
        _part.Count = ReadCount();
    }

    private UInt128 ReadId() => new(input.Length(), input.Length());

    private long ReadCount() => unchecked((long)input.Length());

    private UInt128 ReadRawId() => input.Raw(16) is { Length: 16 } id ? BinaryPrimitives.ReadUInt128BigEndian(id) : 0;

    private long ReadTime() => Math.Clamp(unchecked((long)input.U64()), 0, long.MaxValue / 4);

    // Names come in order: so none comes twice.
    private void ReadName(ref byte[]? last)
    {
        input.String(_part.Name);
        if (last is not null && _part.Name.Written.SequenceCompareTo(last) <= 0) { input.Fail(); }
        last = _part.Name.ToArray();
    }

    private IEnumerable<RdbPart> ReadGroup()
    {
        _part.Kind = RdbPartKind.Group;
        ReadName(ref _lastGroup);
        _part.Id = ReadId();
        _part.Count = type == RdbType.Stream5 ? -1 : ReadCount();
        yield return _part;

        _pending.Clear();
        for (ulong left = input.Length(); left > 0 && !input.Failed; left--)
        {
            UInt128 id = ReadRawId();
            if (_pending.Count > 0 && id <= _pending[^1].Id) { input.Fail(); }
            _pending.Add((id, ReadTime(), Math.Clamp(ReadCount(), 0, StreamLog.MostCounted)));
        }

        int owned = 0;
        byte[]? lastConsumer = null;
        for (ulong left = input.Length(); left > 0 && !input.Failed; left--)
        {
            _part.Kind = RdbPartKind.Consumer;
            ReadName(ref lastConsumer);
            _part.Time = ReadTime();
            if (type >= RdbType.Stream72) { ReadTime(); } // When it was last given something.
            yield return _part;

            for (ulong ids = input.Length(); ids > 0 && !input.Failed; ids--, owned++)
            {
                if (!TakePending(ReadRawId())) { input.Fail(); }
                yield return _part;
            }
        }

        // Entries that XNACK has released have no consumer. XPENDING shows them with an empty name.
        ulong released = type >= RdbType.Stream88 ? input.Length() : 0;
        if (released > 0)
        {
            (_part.Kind, _part.Time) = (RdbPartKind.Consumer, 0);
            _part.Name.Clear();
            yield return _part;
        }

        for (; released > 0 && !input.Failed; released--, owned++)
        {
            if (!TakePending(ReadRawId())) { input.Fail(); }
            yield return _part;
        }

        if (owned != _pending.Count) { input.Fail(); }
    }

    private bool TakePending(UInt128 id)
    {
        int at = _pending.BinarySearch((id, 0, 0), Comparer<(UInt128 Id, long Time, long Count)>.Create(static (left, right) => left.Id.CompareTo(right.Id)));
        if (at < 0 || _pending[at].Count == Taken) { return false; }
        _part.Kind = RdbPartKind.Pending;
        (_part.Id, _part.Time, _part.Count) = _pending[at];
        _pending[at] = (id, 0, Taken);
        return true;
    }
}
