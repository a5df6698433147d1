using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The fields of a hash, of which each may end by itself. Stored of a value: when it ends varuint, 0: never; if it does, the told Unix time varint; the value. A large hash
/// has a row for each field that ends, in order of time, so that those which are due are found without a look at the others.
/// </summary>
/// <remarks>
/// A command never sees a field that is due. <see cref="Dataset.Open(int, ReadOnlyMemory{byte})"/> has removed it, has
/// hidden it (<see cref="FieldExpiry"/>), or has sent the command to the log.
/// </remarks>
internal sealed class HashFields
{
    /// <summary>Kind of the rows of fields that end: time u64, big-endian | field.</summary>
    public const byte EndKind = (byte)'d';

    private const int MaxFloorBytes = 256;

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly ByteWriter _stored;
    private readonly ByteWriter _row;
    private bool _hasLostFirst;

    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key, a hash or not there.</param>
    public HashFields(Dataset data, Entry entry)
    {
        _data = data;
        _entry = entry;
        (_stored, _row) = (entry.TakeBuffer(), entry.TakeBuffer());
        Map = new FieldMap(data, entry) { GetsRow = PutEnd };
    }

    /// <summary>The fields with what is stored of their values: see <see cref="HashValue"/>.</summary>
    public FieldMap Map { get; }

    /// <summary>How many there are.</summary>
    public long Count => Map.Count;

    /// <summary>Looks up a field. The value is valid until something is written.</summary>
    public bool TryGet(ReadOnlySpan<byte> field, out HashValue value)
    {
        bool isThere = Map.TryGet(field, out ReadOnlySpan<byte> stored);
        value = isThere ? new HashValue(stored) : default;
        if (!Map.Expired.Hides(value.End.Deadline)) { return isThere; }
        value = default;
        return false;
    }

    /// <summary>Sets a field's value and its end.</summary>
    /// <param name="field">The field.</param>
    /// <param name="value">Its value; may be memory of the store.</param>
    /// <param name="end">Without one it stays.</param>
    /// <returns>True if the field is new.</returns>
    public bool Put(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, Expiry end = default)
    {
        _stored.Clear(maxRetainedBytes: 64 * 1024);
        _stored.VarUInt((ulong)end.Deadline);
        if (end.Deadline != 0) { _stored.VarInt(end.ExpiresAt); }
        _stored.Raw(value);
        if (Map.Expired.Hides(end.Deadline)) { DropDue(int.MaxValue); } // The clocks have gone back.
        long count = Count;
        ForgetEnd(field);
        bool hadRows = Map.HasRows;
        Map.Put(field, _stored.Written);
        if (hadRows) { PutEnd(field, _stored.Written); }
        if (end.Deadline != 0 && (_entry.Head.FieldDeadline == 0 || end.Deadline <= _entry.Head.FieldDeadline))
        {
            (_entry.Head.FieldDeadline, Map.Expired) = (end.Deadline, Map.Expired with { Floor = null });
        }

        return Count > count;
    }

    /// <summary>Removes a field.</summary>
    /// <returns>True if it was there.</returns>
    public bool Remove(ReadOnlySpan<byte> field)
    {
        if (Map.Expired.Hidden > 0 && !TryGet(field, out _)) { return false; }
        ForgetEnd(field);
        return Map.Remove(field);
    }

    /// <summary>Stores the key's record, after all changes. Without fields the key is gone.</summary>
    public void Save()
    {
        if (Map.Expired.Hidden > 0 && Count == 0) { _entry.Head.Count = 0; } // The hidden fields go with the key.
        else if (_hasLostFirst) { SetFirstDeadline(FirstDeadline()); }
        Map.Save(Map.Expired.Encode());
    }

    /// <summary>True if a hash has fields that are due and not hidden yet. Its first deadline must be due.</summary>
    public static bool HasNewlyDue(Dataset data, Entry entry) =>
        FieldExpiry.Of(entry).Hidden == 0 || new HashFields(data, entry).CountNewlyDue(most: 1) > 0;

    /// <summary>Makes all due fields vanish for a command. It removes a few, and only hides many.</summary>
    public static void Expire(Dataset data, Entry entry)
    {
        if (data.Level < FeatureLevel.ProportionalWork || entry.Head.Rows == 0)
        {
            EndDue(data, entry, int.MaxValue);
            return;
        }

        var hash = new HashFields(data, entry);
        long hidden = hash.Map.Expired.Hidden + hash.CountNewlyDue(long.MaxValue);
        if (hidden <= data.Budgets.RemovedFields) { hash.DropDue(int.MaxValue); }
        else { hash.Map.Expired = hash.Map.Expired with { Time = data.Clock, Hidden = hidden }; }
        hash.SaveExpiry();
    }

    /// <summary>Removes the fields whose time has come, and the key with the last of them.</summary>
    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">A hash.</param>
    /// <param name="most">How many to remove; others may be left.</param>
    /// <returns>How many were removed.</returns>
    public static int EndDue(Dataset data, Entry entry, int most)
    {
        var hash = new HashFields(data, entry);
        int removed = hash.DropDue(most);
        hash.SaveExpiry();
        return removed;
    }

    private void SaveExpiry()
    {
        Save();
        _data.Notify(EventKind.Hash, "hexpired"u8, _entry);
        if (!_entry.IsThere) { _data.Notify(EventKind.Generic, "del"u8, _entry); }
    }

    private long CountNewlyDue(long most)
    {
        long count = 0;
        if (_data.Clock <= Map.Expired.Time) { return count; }
        using ICursor cursor = OpenEnds(until: _data.Clock + 1, from: Map.Expired.Time + 1);
        for (bool isValid = cursor.SeekFirst(); isValid && count < most; isValid = cursor.Next()) { count++; }
        return count;
    }

    private int DropDue(int most)
    {
        List<byte[]> due = FindDue(most);
        long lastDeadline = 0;
        foreach (byte[] field in due)
        {
            lastDeadline = ForgetEnd(field);
            Map.Remove(field);
        }

        if (due.Count == most && Map.HasRows && _data.Level >= FeatureLevel.ProportionalWork)
        {
            _entry.Head.FieldDeadline = lastDeadline; // Save finds the true one from here.
            Map.Expired = Map.Expired with { Floor = due[^1][..Math.Min(due[^1].Length, MaxFloorBytes)] };
        }

        return due.Count;
    }

    private List<byte[]> FindDue(int most)
    {
        var due = new List<byte[]>();
        if (Map.HasRows)
        {
            using ICursor cursor = OpenEnds(until: Math.Max(_data.Clock, Map.Expired.Time) + 1);
            for (bool isValid = cursor.SeekFirst(); isValid && due.Count < most; isValid = cursor.Next()) { due.Add(StoreRows.ElementIn(cursor.Key)[8..].ToArray()); }
            return due;
        }

        using FieldMap.Walk walk = Map.All();
        while (walk.Next())
        {
            if (new HashValue(walk.Value).End.Deadline is > 0 and var deadline && deadline <= _data.Clock) { due.Add(walk.Field.ToArray()); }
        }

        return due;
    }

    private void SetFirstDeadline(long deadline)
    {
        if (deadline != _entry.Head.FieldDeadline) { Map.Expired = Map.Expired with { Floor = null }; }
        _entry.Head.FieldDeadline = deadline;
    }

    private long FirstDeadline()
    {
        if (Map.HasRows)
        {
            using ICursor cursor = OpenEnds(until: long.MaxValue);
            return cursor.SeekFirst() ? BinaryPrimitives.ReadInt64BigEndian(StoreRows.ElementIn(cursor.Key)) : 0;
        }

        long first = 0;
        using FieldMap.Walk walk = Map.All();
        while (walk.Next())
        {
            long deadline = new HashValue(walk.Value).End.Deadline;
            if (deadline != 0 && (first == 0 || deadline < first)) { first = deadline; }
        }

        return first;
    }

    // Returns the field's deadline. The caller removes or overwrites the field.
    private long ForgetEnd(ReadOnlySpan<byte> field)
    {
        if (_entry.Head.FieldDeadline == 0 || !Map.TryGet(field, out ReadOnlySpan<byte> stored)) { return 0; }
        long deadline = new HashValue(stored).End.Deadline;
        _hasLostFirst |= deadline == _entry.Head.FieldDeadline;
        if (deadline == 0 || !Map.HasRows) { return deadline; }
        if (Map.Expired.Hides(deadline)) { Map.Expired = Map.Expired.WithOneLess(); }
        EndRow(deadline, field);
        _data.Writer.Delete(_row.Written);
        return deadline;
    }

    private void PutEnd(ReadOnlySpan<byte> field, ReadOnlySpan<byte> stored)
    {
        long deadline = new HashValue(stored).End.Deadline;
        if (deadline == 0) { return; }
        EndRow(deadline, field);
        _data.Writer.Put(_row.Written, default);
    }

    private void EndRow(long deadline, ReadOnlySpan<byte> field)
    {
        StoreRows.Elements(_row, _entry.Head.Rows, EndKind);
        BinaryPrimitives.WriteInt64BigEndian(_row.Reserve(8), deadline);
        _row.Raw(field);
    }

    // From the first on: those from before would have to be stepped over.
    private ICursor OpenEnds(long until, long from = 0)
    {
        if (from > _entry.Head.FieldDeadline) { EndRow(from, default); }
        else { EndRow(_entry.Head.FieldDeadline, Map.Expired.Floor); }
        byte[] lower = _row.ToArray();
        EndRow(until, default);
        return _data.Store.OpenCursor(lower, _row.Written);
    }
}

/// <summary>What is stored of a field's value.</summary>
internal readonly ref struct HashValue
{
    /// <summary>Reads it.</summary>
    public HashValue(ReadOnlySpan<byte> stored)
    {
        var reader = new ByteReader(stored);
        long deadline = (long)reader.VarUInt();
        End = deadline == 0 ? default : new Expiry(deadline, reader.VarInt(), IsPast: false);
        Invariant.Holds(!reader.Failed, $"a field's value of {stored.Length} bytes does not begin with its end");
        Bytes = stored[reader.Offset..];
    }

    /// <summary>When it ends; default: never.</summary>
    public Expiry End { get; }

    /// <summary>The value.</summary>
    public ReadOnlySpan<byte> Bytes { get; }
}
