using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The elements of a list. A small one is kept whole in its key's record; of a larger one each element has a row, in order of signed numbers: LPUSH counts down, RPUSH up.
/// Who uses it sees no difference.
/// </summary>
internal sealed class ElementList
{
    /// <summary>Kind of the rows.</summary>
    public const byte Kind = (byte)'l';

    private const int MostCompactBytes = 8 * 1024; // Beyond these Redis has another encoding (list-max-listpack-size -2), and shows it.
    private const int MovedAtOnce = 1024 * 1024; // Bytes.
    private const int FoundAtOnce = 1000; // Elements.
    private const int MaxLookups = 12;

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly ByteWriter _row;
    private readonly ByteWriter _body; // The elements, as long as they have no rows.
    private NumberRuns? _runs; // Not null: they have rows.

    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key: a list, or not there.</param>
    public ElementList(Dataset data, Entry entry)
    {
        _data = data;
        _entry = entry;
        (_row, _body) = (entry.TakeBuffer(), entry.TakeBuffer());
        if (entry.Head.Rows != 0) { _runs = NumberRuns.Read(entry.Body, Count); }
        else { _body.Raw(entry.Body); }
    }

    /// <summary>How many elements there are.</summary>
    public long Count => _entry.Head.Count;

    /// <summary>An element, counted from the head. Valid until something is written.</summary>
    public ReadOnlySpan<byte> this[long position]
    {
        get
        {
            if (_runs is null) { return new ByteReader(_body.Written[OffsetOf(position)..]).Bytes(); }
            bool isThere = _data.Store.TryGet(Row(_runs.Find(position).Number), out ReadOnlySpan<byte> element);
            Invariant.Holds(isThere, $"element {position} of {Count} has no row");
            return element;
        }
    }

    /// <summary>True if this many neighbors are found faster one by one, through caches, than by a cursor.</summary>
    public bool IsFasterByIndex(long count) =>
        _runs is not null && count <= MaxLookups && _data.Draft is null && _data.Level >= FeatureLevel.ListLookups;

    /// <summary>Adds an element at one of the ends.</summary>
    public void Push(ReadOnlySpan<byte> element, bool atHead) => Insert(atHead ? 0 : Count, element);

    /// <summary>Adds an element before the one at a place, or behind the last.</summary>
    public void Insert(long position, ReadOnlySpan<byte> element)
    {
        if (_runs is null) { Replace(OffsetOf(position), OffsetOf(position), element); }
        else
        {
            _data.Writer.Put(Row(MakeRoom(_runs, position)), element);
            JoinShortest(_runs);
        }

        _entry.Head.Type = KeyType.List;
        _entry.Head.Count++;
        Weigh(element);
    }

    /// <summary>Replaces an element.</summary>
    public void Set(long position, ReadOnlySpan<byte> element)
    {
        if (_runs is null) { Replace(OffsetOf(position), OffsetOf(position + 1), element); }
        else { _data.Writer.Put(Row(_runs.Find(position).Number), element); }
        Weigh(element);
    }

    /// <summary>Removes elements from both ends.</summary>
    public void Trim(long head, long tail)
    {
        long left = Count - head - tail;
        if (left <= 0)
        {
            (_entry.Head.Rows, _runs) = (0, null); // Rows go when it is saved.
            _body.Clear();
        }
        else if (_runs is null)
        {
            _body.Truncate(OffsetOf(Count - tail));
            Remove(0, OffsetOf(head));
        }
        else
        {
            long begin = _runs.Find(head).Number;
            long end = _runs.Find(Count - tail - 1).Number + 1;
            DeleteRows(_runs.Begin, begin);
            DeleteRows(end, _runs.End);
            _runs.Keep(begin, end);
        }

        _entry.Head.Count = Math.Max(0, left);
    }

    /// <summary>Removes elements that are equal to one.</summary>
    /// <param name="element">The one.</param>
    /// <param name="most">How many to remove.</param>
    /// <param name="fromTail">True: the last ones.</param>
    /// <returns>How many are gone.</returns>
    public long RemoveEqual(ReadOnlySpan<byte> element, long most, bool fromTail)
    {
        long removed = 0;
        long from = fromTail ? Count - 1 : 0;
        var found = new List<long>();
        do
        {
            found.Clear();
            using (var walk = new Walk(this, from, fromTail))
            {
                while (found.Count < Math.Min(FoundAtOnce, most - removed) && walk.Next())
                {
                    if (walk.Element.SequenceEqual(element)) { found.Add(walk.Position); }
                }
            }

            if (found.Count == 0) { break; }
            from = fromTail ? found[^1] - 1 : found[^1] + 1 - found.Count;
            if (!fromTail) { found.Reverse(); } // The last one first: so the others stay where they are.
            foreach (long position in found) { Remove(position); }
            removed += found.Count;
        }
        while (removed < most && found.Count == FoundAtOnce);
        return removed;
    }

    /// <summary>Stores the key's record, after all changes. Without elements the key is gone.</summary>
    public void Save()
    {
        if (_runs is not null)
        {
            _body.Clear();
            _runs.Write(_body);
        }

        _data.Save(_entry, _body.Written);
    }

    private void Remove(long position)
    {
        if (position == 0) { Trim(1, 0); }
        else if (position == Count - 1) { Trim(0, 1); }
        else
        {
            if (_runs is null) { Remove(OffsetOf(position), OffsetOf(position + 1)); }
            else { RemoveRow(_runs, position); }
            _entry.Head.Count--;
        }
    }

    private int OffsetOf(long position)
    {
        if (position == Count) { return _body.Length; }
        var reader = new ByteReader(_body.Written);
        while (position-- > 0) { reader.Bytes(); }
        return reader.Offset;
    }

    private void Remove(int begin, int end) => _body.Splice(begin, end, default);

    private void Replace(int begin, int end, ReadOnlySpan<byte> element)
    {
        Remove(begin, end);
        int length = _body.Length;
        _body.Bytes(element);
        if (begin == length) { return; }
        _row.Clear();
        _row.Raw(_body.Written[length..]);
        _body.Patch(begin, length - begin).CopyTo(_body.Patch(begin + _row.Length, length - begin));
        _row.Written.CopyTo(_body.Patch(begin, _row.Length));
    }

    // A lone element stays in the record whatever its size: most queues are empty but for a moment.
    private void Weigh(ReadOnlySpan<byte> element)
    {
        _entry.Head.HasGrown |= Count * element.Length > MostCompactBytes; // As if all were like this one.
        if (_runs is not null || Count == 1 || _body.Length <= FieldMap.MostInlineBytes) { return; }
        _entry.Head.Rows = _data.Head.TakeRows(_entry.Slot);
        _data.IsHeadChanged = true;
        _runs = NumberRuns.Of(Count);
        var reader = new ByteReader(_body.Written);
        for (long number = 0; reader.Remaining > 0; number++) { _data.Writer.Put(Row(number), reader.Bytes()); }
        Invariant.Holds(!reader.Failed, $"a list of {_body.Length} bytes cannot be read");
    }

    private ReadOnlySpan<byte> Row(long number)
    {
        StoreRows.Elements(_row, _entry.Head.Rows, Kind);
        BinaryPrimitives.WriteInt64BigEndian(_row.Reserve(8), number ^ long.MinValue); // Negative ones come first.
        return _row.Written;
    }

    private ICursor OpenRows(long begin, long end)
    {
        byte[] lower = Row(begin).ToArray();
        return _data.Store.OpenCursor(lower, Row(end));
    }

    private void DeleteRows(long begin, long end)
    {
        if (end == begin + 1) { _data.Writer.Delete(Row(begin)); }
        else if (end > begin)
        {
            byte[] lower = Row(begin).ToArray();
            _data.Writer.DeleteRange(lower, Row(end));
        }
    }

    // The shorter side makes room, up to the next gap or the end. From the end many move by more than one, so that the next ones in this place find a gap.
    private long MakeRoom(NumberRuns runs, long position)
    {
        (int run, long number) = runs.Find(position);
        (long begin, long end) = runs[run];
        if (number - begin < end - number)
        {
            long by = run == 0 ? 1 + ((number - begin) / NumberRuns.Most) : 1;
            Shift(begin, number, -by);
            runs.Set(run, begin - by, end);
            if (by > 1) { runs.Cut(run, number - by, number - 1); }
            number--;
        }
        else
        {
            long by = run == runs.Count - 1 ? 1 + ((end - number) / NumberRuns.Most) : 1;
            Shift(number, end, by);
            runs.Set(run, begin, end + by);
            if (by > 1) { runs.Cut(run, number + 1, number + by); }
        }

        return number;
    }

    private void RemoveRow(NumberRuns runs, long position)
    {
        (int run, long number) = runs.Find(position);
        _data.Writer.Delete(Row(number));
        if (runs[run] == (number, number + 1)) { runs.Drop(run); }
        else { runs.Cut(run, number, number + 1); }
        JoinShortest(runs);
    }

    private void JoinShortest(NumberRuns runs)
    {
        if (runs.Count <= NumberRuns.Most) { return; }
        int run = runs.Shortest();
        (long begin, long end) = runs[run];
        long by = run > 0 ? runs[run - 1].End - begin : runs[1].Begin - end;
        Shift(begin, end, by);
        runs.Set(run, begin + by, end + by);
    }

    // Moves elements to other numbers, of which none is another one's.
    private void Shift(long begin, long end, long by)
    {
        (long first, long last) = (begin, end);
        var moved = new List<byte[]>();
        while (first < last)
        {
            moved.Clear();
            using (ICursor cursor = OpenRows(first, last))
            {
                int bytes = 0;
                for (bool isValid = by < 0 ? cursor.SeekFirst() : cursor.SeekLast(); isValid && bytes < MovedAtOnce; isValid = by < 0 ? cursor.Next() : cursor.Previous())
                {
                    moved.Add(cursor.Value.ToArray());
                    bytes += cursor.Value.Length + 64;
                }
            }

            Invariant.Holds(moved.Count > 0, $"elements {first} to {last} of a list have no rows");
            foreach (byte[] element in moved) { _data.Writer.Put(Row((by < 0 ? first++ : --last) + by), element); }
        }

        if (by < 0) { DeleteRows(Math.Max(begin, end + by), end); }
        else { DeleteRows(begin, Math.Min(end, begin + by)); }
    }

    /// <summary>Goes through the elements from one on. Nothing may be written before it is disposed of.</summary>
    internal sealed class Walk : IDisposable
    {
        private readonly ElementList _list;
        private readonly bool _isBackwards;
        private readonly ICursor? _cursor;
        private readonly int[] _offsets = []; // Of elements without rows.
        private long _left; // Elements to come in this run.

        public Walk(ElementList list, long from, bool isBackwards = false)
        {
            _list = list;
            _isBackwards = isBackwards;
            Position = isBackwards ? from + 1 : from - 1;
            if (list._runs is { } runs)
            {
                _cursor = list.OpenRows(runs.Begin, runs.End);
                return;
            }

            _offsets = new int[list.Count];
            var reader = new ByteReader(list._body.Written);
            for (int i = 0; i < _offsets.Length; i++)
            {
                _offsets[i] = reader.Offset;
                reader.Bytes();
            }
        }

        /// <summary>Where it stands, counted from the head.</summary>
        public long Position { get; private set; }

        /// <summary>The element it stands on.</summary>
        public ReadOnlySpan<byte> Element => _cursor is null ? new ByteReader(_list._body.Written[_offsets[Position]..]).Bytes() : _cursor.Value;

        /// <summary>Moves to the next one. False at the end.</summary>
        public bool Next()
        {
            Position += _isBackwards ? -1 : 1;
            if (Position < 0 || Position >= _list.Count) { return false; }
            if (_cursor is null) { return true; }
            if (_left-- > 0) { return _isBackwards ? _cursor.Previous() : _cursor.Next(); }
            (int run, long number) = _list._runs!.Find(Position);
            (long begin, long end) = _list._runs[run];
            _left = _isBackwards ? number - begin : end - number - 1;
            return _cursor.Seek(_list.Row(number));
        }

        /// <inheritdoc/>
        public void Dispose() => _cursor?.Dispose();
    }
}
