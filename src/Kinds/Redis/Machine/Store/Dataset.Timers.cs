using Quorate.Core;

namespace Quorate.Redis.Machine;

// The work that timers do in pieces: they expire keys, remove flushed databases, and count the keys for a split.
internal sealed partial class Dataset
{
    private const int BytesOfCounted = 1024; // A longer row counts as several keys: it is read as a whole.
    private const int LockedRetryMilliseconds = 50; // Between two attempts to expire a locked key.

    private long[] _ends = []; // When the first key of each slot ends, or earlier: never later. For who writes.
    private byte[]? _agendaFloor; // Its slot has no earlier row. Many deleted rows before it may have the same time.
    private (uint Database, int Slot)? _emptying; // Up to where one that was flushed is empty by now.

    /// <summary>When the machine has to look at the agenda again; never too late.</summary>
    public long? NextDeadline { get; private set; }

    private SlotRange Slots => head.StoredSlots;

    /// <summary>Removes a piece of what was flushed. False if there is none, or a script is under way.</summary>
    public bool TryRemoveEmptied(int most)
    {
        if (_undo is not null || head.Emptied.Count == 0) { return false; }
        RemoveEmptied(most);
        return true;
    }

    /// <summary>Keys of which something ends, slot by slot, and in each those that do it first.</summary>
    public List<(int Database, byte[] Key)> FirstToEnd(int most)
    {
        var found = new List<(int, byte[])>();
        IEnumerable<int> slots = Enumerable.Range(0, Slots.Last - Slots.First + 1);
        if (_ends.Length > 0) { slots = slots.Where(slot => _ends[slot] < long.MaxValue); } // Not in their order: they differ between replicas, and what goes must not.
        foreach (int slot in slots)
        {
            StoreRows.Agenda(_row, Slots.First + slot, _ends.Length > 0 ? _ends[slot] : 0, 0, 0, default);
            StoreRows.AgendaEnd(_otherRow, Slots.First + slot);
            using ICursor cursor = store.OpenCursor(_row.Written, _otherRow.Written);
            for (bool isValid = cursor.SeekFirst(); isValid && found.Count < most; isValid = cursor.Next())
            {
                StoreRows.ReadAgenda(cursor.Key, out uint number, out ReadOnlySpan<byte> key);
                if (IndexOf(number) is >= 0 and int database) { found.Add((database, key.ToArray())); }
            }

            if (found.Count >= most) { break; }
        }

        return found;
    }

    /// <summary>Finds out what is the next on the agenda.</summary>
    public void ReadAgenda()
    {
        _ends = new long[Slots.Last - Slots.First + 1];
        Array.Fill(_ends, long.MaxValue);
        StoreRows.Agenda(_row, Slots.First, 0, 0, 0, default);
        StoreRows.AgendaEnd(_otherRow, Slots.Last);
        using (ICursor cursor = store.OpenCursor(_row.Written, _otherRow.Written))
        {
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Seek(_row.Written))
            {
                int slot = StoreRows.SlotIn(cursor.Key);
                if (StoreRows.IsAgenda(cursor.Key))
                {
                    _ends[slot - Slots.First] = StoreRows.ReadAgenda(cursor.Key, out _, out _);
                }

                if (slot == Slots.Last) { break; }
                StoreRows.Slot(_row, slot + 1);
            }
        }

        FindNextDeadline();
    }

    private void FindNextDeadline(long notBefore = 0)
    {
        long first = head.Emptied.Count > 0 || head.IsCounting ? 0 : Math.Max(notBefore, _ends.Min());
        NextDeadline = first == long.MaxValue ? null : first;
    }

    /// <summary>Does what is due: ends keys and fields, and removes a piece of what was flushed.</summary>
    /// <param name="most">About how many rows to remove.</param>
    public void EndDue(int most)
    {
        var due = new List<(byte[] Row, int Database, byte[] Key)>();
        var looked = new List<int>();
        bool hasMetLock = false;
        (int first, int last) = Slots;
        for (int slot = first; slot <= last && due.Count < most; slot++)
        {
            if (_ends[slot - first] > Clock) { continue; }
            looked.Add(slot);
            hasMetLock |= ReadDue(slot, most, due);
        }

        int left = most;
        foreach ((byte[] row, int database, byte[] key) in due)
        {
            if (left <= 0) { break; }
            Begin();
            if (StoreRows.LeasedRowsIn(row) is { } staged) { StagedRows.Expire(this, staged); }
            int ended = database < 0 ? 0 : EndDue(Find(database, key), left);
            if (ended == 0) { Writer.Delete(row); } // Its database is no more: keys that are there take their rows away themselves.
            left -= Math.Max(1, ended);
        }

        if (left > 0) { RemoveEmptied(left); }
        if (head.IsCounting) { CountAbove(); }
        foreach (int slot in looked)
        {
            ref long end = ref _ends[slot - Slots.First];
            StoreRows.AgendaEnd(_otherRow, slot);
            using ICursor cursor = store.OpenCursor(AgendaStart(slot), _otherRow.Written);
            end = cursor.SeekFirst() ? StoreRows.ReadAgenda(cursor.Key, out _, out _) : long.MaxValue;
            if (end <= Clock) { _agendaFloor = cursor.Key.ToArray(); }
        }

        FindNextDeadline(notBefore: hasMetLock && left > 0 ? Clock + LockedRetryMilliseconds : 0);
    }

    /// <summary>Begins to count the keys from a slot on, by timers: another group will get them, and each has to know how many it has.</summary>
    public void BeginToCount(int slot)
    {
        head.BeginToCount(slot);
        IsHeadChanged = true;
        NextDeadline = 0;
    }

    /// <summary>Plans the deletion of <see cref="StagedRows"/>. It waits while their target key is locked.</summary>
    public void PlanLease(ulong rows, long time, ReadOnlySpan<byte> key)
    {
        LeaseAgendaRow(rows, time, key);
        PutAgendaRow(StateHead.SlotOfRows(rows), time);
    }

    /// <summary>Undoes <see cref="PlanLease"/>.</summary>
    public void UnplanLease(ulong rows, long time, ReadOnlySpan<byte> key)
    {
        LeaseAgendaRow(rows, time, key);
        Writer.Delete(_otherRow.Written);
    }

    // Counts some more. What changes in rows that are counted already is counted by Count.
    private void CountAbove()
    {
        int left = Budgets.CountedKeys;
        int slot = StoreRows.SlotIn(head.CountedTo);
        for (; slot <= Slots.Last && left > 0; slot = SlotBehind(slot))
        {
            StoreRows.Keys(_row, slot);
            StoreRows.KeysEnd(_otherRow, slot);
            byte[] from = head.CountedTo.AsSpan().SequenceCompareTo(_row.Written) > 0 ? head.CountedTo : _row.ToArray();
            using ICursor cursor = store.OpenCursor(from, _otherRow.Written);
            for (bool isValid = cursor.SeekFirst(); isValid; isValid = cursor.Next())
            {
                if (left <= 0)
                {
                    head.CountedTo = cursor.Key.ToArray();
                    IsHeadChanged = true;
                    return;
                }

                ReadOnlySpan<byte> row = cursor.Value;
                left -= 1 + (row.Length / BytesOfCounted);
                if (IndexOf(StoreRows.DatabaseIn(cursor.Key)) is not (>= 0 and int database)) { continue; } // It was flushed.
                head[database].KeysAbove++;
                if (KeyHead.Read(row, out _).Deadline != 0) { head[database].ExpiringAbove++; }
            }
        }

        StoreRows.Slot(_row, slot);
        head.CountedTo = slot > Slots.Last ? StoreRows.Upper.ToArray() : _row.ToArray();
        IsHeadChanged = true;
    }

    // The rows before it are deleted, and a cursor would step over them as long as files have them.
    private ReadOnlySpan<byte> AgendaStart(int slot)
    {
        StoreRows.Agenda(_row, slot, _ends[slot - Slots.First], 0, 0, default);
        return _agendaFloor is { } floor && StoreRows.SlotIn(floor) == slot && _row.Written.SequenceCompareTo(floor) < 0
            ? floor
            : _row.Written;
    }

    // Returns true if it has left out a locked key.
    private bool ReadDue(int slot, int most, List<(byte[] Row, int Database, byte[] Key)> due)
    {
        bool hasMetLock = false;
        StoreRows.Agenda(_otherRow, slot, Clock + 1, 0, 0, default);
        using ICursor cursor = store.OpenCursor(AgendaStart(slot), _otherRow.Written);
        for (bool isValid = cursor.SeekFirst(); isValid && due.Count < most; isValid = cursor.Next())
        {
            StoreRows.ReadAgenda(cursor.Key, out uint number, out ReadOnlySpan<byte> key);
            (byte[] Row, int Database, byte[] Key) next = (cursor.Key.ToArray(), IndexOf(number), key.ToArray());
            if (IsLocked(next.Key, isWrite: true)) { hasMetLock = true; }
            else { due.Add(next); }
        }

        return hasMetLock;
    }

    private void RemoveEmptied(int most)
    {
        if (head.Emptied.Count == 0) { return; }
        uint number = head.Emptied[0];
        int slot = _emptying?.Database == number ? _emptying.Value.Slot : Slots.First;
        for (int left = most; slot <= Slots.Last; slot = SlotBehind(slot))
        {
            left -= RemoveEmptied(number, slot, left);
            if (left <= 0) { break; }
        }

        _emptying = (number, slot);
        if (slot <= Slots.Last) { return; }
        head.Emptied.RemoveAt(0);
        IsHeadChanged = true;
    }

    // The next one that has any rows; if there is none, the one behind the last.
    private int SlotBehind(int slot)
    {
        if (slot == Slots.Last) { return slot + 1; }
        StoreRows.Slot(_row, slot + 1);
        StoreRows.Slot(_otherRow, Slots.Last + 1);
        using ICursor cursor = store.OpenCursor(_row.Written, _otherRow.Written);
        return cursor.SeekFirst() ? StoreRows.SlotIn(cursor.Key) : Slots.Last + 1;
    }

    private int RemoveEmptied(uint number, int slot, int most)
    {
        StoreRows.Key(_row, slot, number, 0, default);
        StoreRows.Key(_otherRow, slot, number + 1, 0, default);
        byte[] end = _otherRow.ToArray();
        var rows = new List<ulong>();
        var planned = new List<byte[]>();
        byte[]? last = null;
        int seen = 0;
        using (ICursor cursor = store.OpenCursor(_row.Written, end))
        {
            for (bool isValid = cursor.SeekFirst(); isValid && seen < most; isValid = cursor.Next(), seen++)
            {
                KeyHead old = KeyHead.Read(cursor.Head.Bytes, out _);
                if (old.Rows != 0) { rows.Add(old.Rows); }
                foreach (long time in (ReadOnlySpan<long>)[old.Deadline, old.FieldDeadline])
                {
                    if (time == 0) { continue; }
                    StoreRows.Agenda(_otherRow, slot, time, number, StoreRows.HashIn(cursor.Key), StoreRows.KeyIn(cursor.Key));
                    planned.Add(_otherRow.ToArray());
                }

                last = [.. cursor.Key, 0];
            }
        }

        if (last is not null)
        {
            byte[] begin = _row.ToArray();
            foreach (ulong gone in rows) { DeleteRows(gone); }
            foreach (byte[] row in planned) { Writer.Delete(row); }
            Writer.DeleteRange(begin, last);
        }

        return seen;
    }

    private void Plan(Entry entry, in KeyHead old, in KeyHead now)
    {
        if (Draft is not null) { return; } // The shard plans when it stores the record.
        Unplan(entry, old.Deadline, now);
        if (old.FieldDeadline != old.Deadline) { Unplan(entry, old.FieldDeadline, now); }
        Plan(entry, now.Deadline, old);
        if (now.FieldDeadline != now.Deadline) { Plan(entry, now.FieldDeadline, old); }
    }

    private void Unplan(Entry entry, long time, in KeyHead now)
    {
        if (time == 0 || time == now.Deadline || time == now.FieldDeadline) { return; }
        StoreRows.Agenda(_otherRow, entry.Slot, time, head[entry.Database].Number, entry.Hash, entry.Key);
        Writer.Delete(_otherRow.Written);
    }

    private void Plan(Entry entry, long time, in KeyHead old)
    {
        if (time == 0 || time == old.Deadline || time == old.FieldDeadline) { return; }
        StoreRows.Agenda(_otherRow, entry.Slot, time, head[entry.Database].Number, entry.Hash, entry.Key);
        PutAgendaRow(entry.Slot, time);
    }

    private void LeaseAgendaRow(ulong rows, long time, ReadOnlySpan<byte> key) => StoreRows.Agenda(
        _otherRow, StateHead.SlotOfRows(rows), time, StagedRows.AgendaDatabase, StateHead.SerialOfRows(rows), key);

    // The row is in _otherRow.
    private void PutAgendaRow(int slot, long time)
    {
        Writer.Put(_otherRow.Written, default);
        NoteAgendaRow(_otherRow.Written, slot, time);
    }

    /// <summary>Makes the timers find a row that was added to the agenda.</summary>
    public void NoteAgendaRow(ReadOnlySpan<byte> row, int slot, long time)
    {
        if (_agendaFloor is { } floor && StoreRows.SlotIn(floor) == slot && row.SequenceCompareTo(floor) < 0)
        {
            _agendaFloor = null;
        }

        ref long first = ref _ends[slot - Slots.First];
        first = Math.Min(first, time);
        if (NextDeadline is not { } next || time < next) { NextDeadline = time; }
    }
}
