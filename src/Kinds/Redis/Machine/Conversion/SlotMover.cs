using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>One step that moves rows of an unsharded keyspace to their slots. Conversion.md has the design.</summary>
/// <param name="data">The databases.</param>
/// <param name="store">The shard's own store, which neither mirrors nor pauses.</param>
internal sealed class SlotMover(Dataset data, IStoreWriter store)
{
    private const byte Kind = (byte)'M';
    private const int UnitBytes = 1024; // A longer row counts as several.
    private const int CollectionUnits = 4; // For the lookups and deletions around a copy.
    private const long MaxPauseMilliseconds = 10 * 60 * 1000;

    private readonly ByteWriter _row = new();
    private int _left = data.Budgets.MovedRows;

    private static ReadOnlySpan<byte> PositionRow => [0x03, Kind];

    private ConversionState State
    {
        get => data.Head.Conversion!;
        set => (data.Head.Conversion, data.IsHeadChanged) = (value, true);
    }

    /// <summary>True for a row in which a conversion keeps its remaining work.</summary>
    public static bool IsRow(ReadOnlySpan<byte> row) => row.StartsWith(PositionRow);

    /// <summary>Lists the collection that a key has taken over from another key, whose slot may differ.</summary>
    public static void NoteMisplaced(Dataset data, Entry entry)
    {
        var owner = new ByteWriter();
        StoreRows.Key(owner, KeySlot.Of(entry.Key), data.Head[entry.Database].Number, entry.Hash, entry.Key);
        data.Writer.Put(MisplacedRow(entry.Head.Rows), owner.Written);
        (data.Head.Conversion, data.IsHeadChanged) = (data.Head.Conversion! with { HasMisplaced = true }, true);
    }

    /// <summary>Takes the step.</summary>
    public void Move()
    {
        if (State.Database != ConversionState.AllDatabases) { MoveKeys(); }
        while (State.Database == ConversionState.AllDatabases)
        {
            if (NextMisplaced() is not var (rows, owner))
            {
                State = State with { Percent = 100, HasMisplaced = false };
                return;
            }

            int percent = 50 + (int)(49 * StateHead.SerialOfRows(rows) / data.Head.NextRows);
            State = State with { Percent = Math.Max(State.Percent, percent) };
            if (_left <= 0 || !TryMoveCollection(rows, owner)) { return; }
            store.Delete(MisplacedRow(rows));
            _left -= CollectionUnits + (owner.Length / UnitBytes);
        }
    }

    /// <summary>Moves a renamed collection, or discards the copy of a stopped conversion.</summary>
    public void ApplyTimer()
    {
        if (State.HasLateWork) { Move(); }
        else { EndCopy(unused: State.Target); }
    }

    private static byte[] MisplacedRow(ulong rows)
    {
        byte[] row = [.. PositionRow, .. new byte[sizeof(ulong)]];
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(PositionRow.Length), rows);
        return row;
    }

    private static (uint Database, ulong Hash) PlaceOf(ReadOnlySpan<byte> row) =>
        (StoreRows.DatabaseIn(row), StoreRows.HashIn(row));

    private void MoveKeys()
    {
        var keys = new List<(byte[] Row, byte[] Value)>();
        var end = new ByteWriter(8);
        StoreRows.Key(_row, slot: 0, State.Database, State.Hash, default);
        StoreRows.KeysEnd(end, slot: 0);
        using (ICursor cursor = store.OpenCursor(_row.Written, end.Written))
        {
            // Keys with one hash move together, because the position cannot lie between them.
            bool isValid = cursor.SeekFirst();
            for (; isValid && (_left > 0 || PlaceOf(cursor.Key) == PlaceOf(keys[^1].Row)); isValid = cursor.Next())
            {
                keys.Add(Take(cursor));
            }

            (uint database, ulong hash) = isValid ? PlaceOf(cursor.Key) : (ConversionState.AllDatabases, 0);
            State = State with { Database = database, Hash = hash, Percent = PercentBefore(database, hash) / 2 };
        }

        foreach ((byte[] row, byte[] record) in keys) { MoveKey(row, record); }
    }

    // The record stays as it is, so WATCH sees no change.
    private void MoveKey(byte[] row, byte[] record)
    {
        ReadOnlySpan<byte> key = StoreRows.KeyIn(row);
        (int slot, KeyHead head) = (KeySlot.Of(key), KeyHead.Read(record, out _));
        (uint database, ulong hash) = PlaceOf(row);
        if (slot == 0) { return; }
        StoreRows.Key(_row, slot, database, hash, key);
        store.Delete(row);
        store.Put(_row.Written, record);
        if (head.Rows != 0) { store.Put(MisplacedRow(head.Rows), _row.Written); }
        foreach (long time in (ReadOnlySpan<long>)[head.Deadline, head.FieldDeadline])
        {
            if (time == 0) { continue; }
            StoreRows.Agenda(_row, slot: 0, time, database, hash, key);
            store.Delete(_row.Written);
            StoreRows.Agenda(_row, slot, time, database, hash, key);
            store.Put(_row.Written, default);
            data.NoteAgendaRow(_row.Written, slot, time);
        }
    }

    private int PercentBefore(uint database, ulong hash)
    {
        (long moved, long all, long within) = (0, 1, (long)((100 * hash) >> StoreRows.HashBits));
        for (int i = 0; i < StateHead.Databases; i++)
        {
            StateHead.Database one = data.Head[i];
            moved += one.Keys * (one.Number < database ? 100 : one.Number == database ? within : 0);
            all += one.Keys;
        }

        return (int)(moved / all);
    }

    private (ulong Rows, byte[] Owner)? NextMisplaced()
    {
        using ICursor cursor = store.OpenCursor(MisplacedRow(State.Source), [0x03, Kind + 1]);
        return cursor.SeekFirst()
            ? (BinaryPrimitives.ReadUInt64BigEndian(cursor.Key[PositionRow.Length..]), cursor.Value.ToArray())
            : null;
    }

    // Returns false if the collection needs another step.
    private bool TryMoveCollection(ulong rows, byte[] owner)
    {
        ulong target = StateHead.RowsOf(StoreRows.SlotIn(owner), StateHead.SerialOfRows(rows));
        bool isWanted = target != rows && store.TryGetHead(owner, out ValueHead found)
            && KeyHead.Read(found.Bytes, out _).Rows == rows;

        // The key was deleted or renamed during the copy.
        if (State.Source != 0 && (!isWanted || State.Target != target)) { EndCopy(unused: State.Target); }
        if (!isWanted) { return true; }

        // The effects of a draft name the collection by its number.
        if (!TryCopy(rows, target) || data.IsLocked(StoreRows.KeyIn(owner), isWrite: true))
        {
            State = State with { Source = rows, Target = target, Deadline = data.ShardClock + MaxPauseMilliseconds };
            return false;
        }

        store.TryGet(owner, out ReadOnlySpan<byte> record);
        _row.Clear();
        (KeyHead.Read(record, out int body) with { Rows = target }).Write(_row);
        _row.Raw(record[body..]);
        store.Put(owner, _row.Written);
        EndCopy(unused: rows);
        return true;
    }

    private void EndCopy(ulong unused)
    {
        store.DeleteRange(RowFetch.StartOf(unused), RowFetch.EndOf(unused));
        if (State.Source != 0) { store.Delete(PositionRow); }
        State = State with { Source = 0, Target = 0, Deadline = 0 };
    }

    // Rows after the last one that their kind had at a pause were mirrored, so the copy never chases a writer.
    private bool TryCopy(ulong rows, ulong target)
    {
        (byte[] next, byte[] last) = (RowFetch.StartOf(rows), []);
        if (State.Source != 0 && store.TryGet(PositionRow, out ReadOnlySpan<byte> position))
        {
            var reader = new ByteReader(position);
            (next, last) = (reader.Bytes().ToArray(), reader.Bytes().ToArray());
        }

        var piece = new List<(byte[] Row, byte[] Value)>();
        bool hasMore;
        using (ICursor cursor = store.OpenCursor(next, RowFetch.EndOf(rows)))
        {
            for (hasMore = cursor.SeekFirst(); hasMore;)
            {
                if (HasKindOfLast(cursor.Key) && Row.IsBefore(last, cursor.Key))
                {
                    hasMore = cursor.Seek(EndOfKind(rows, last));
                    continue;
                }

                if (_left <= 0) { break; }
                piece.Add(Take(cursor));
                hasMore = cursor.Next();
            }

            if (hasMore)
            {
                next = cursor.Key.ToArray();
                if (!HasKindOfLast(next) && cursor.SeekBefore(EndOfKind(rows, next))) { last = cursor.Key.ToArray(); }
            }
        }

        foreach ((byte[] row, byte[] value) in piece) { store.Put(StoreRows.InCollection(row, target), value); }
        if (!hasMore) { return true; }
        _row.Clear();
        _row.Bytes(next);
        _row.Bytes(last);
        store.Put(PositionRow, _row.Written);
        return false;

        bool HasKindOfLast(ReadOnlySpan<byte> row) =>
            last.Length > 0 && StoreRows.KindIn(row) == StoreRows.KindIn(last);
    }

    private ReadOnlySpan<byte> EndOfKind(ulong rows, byte[] row)
    {
        StoreRows.Elements(_row, rows, (byte)(StoreRows.KindIn(row) + 1));
        return _row.Written;
    }

    private (byte[] Row, byte[] Value) Take(ICursor cursor)
    {
        (byte[] row, byte[] value) = (cursor.Key.ToArray(), ByteArrays.Copy(cursor.Value));
        _left -= 1 + ((row.Length + value.Length) / UnitBytes);
        return (row, value);
    }
}
