using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The fields of a hash, of which each may end by itself. Stored of a value: when it ends varuint, 0: never; if it does, the told Unix time varint; the value. A large hash
/// has a row for each field that ends, in order of time, so that those which are due are found without a look at the others.
/// </summary>
/// <remarks>A field that is due is never met here: <see cref="Dataset.Open(int, ReadOnlyMemory{byte})"/> has removed it, or has sent the command to the log.</remarks>
internal sealed class HashFields
{
    /// <summary>Kind of the rows of fields that end: time u64, big-endian | field.</summary>
    public const byte EndKind = (byte)'d';

    private readonly Dataset _data;
    private readonly Entry _entry;
    private readonly ByteWriter _stored = new(64);
    private readonly ByteWriter _row = new(64);
    private bool _hasLostFirst;

    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key, a hash or not there.</param>
    public HashFields(Dataset data, Entry entry)
    {
        _data = data;
        _entry = entry;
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
        return isThere;
    }

    /// <summary>Sets a field's value and its end.</summary>
    /// <param name="field">The field.</param>
    /// <param name="value">Its value; may be memory of the store.</param>
    /// <param name="end">Without one it stays.</param>
    /// <returns>True if the field is new.</returns>
    public bool Put(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, Expiry end = default)
    {
        _stored.Clear(mostKept: 64 * 1024);
        _stored.VarUInt((ulong)end.Deadline);
        if (end.Deadline != 0) { _stored.VarInt(end.ExpiresAt); }
        _stored.Raw(value);
        ForgetEnd(field);
        bool hadRows = Map.HasRows;
        bool isNew = Map.Put(field, _stored.Written);
        if (hadRows) { PutEnd(field, _stored.Written); }
        if (end.Deadline != 0 && (_entry.Head.FieldDeadline == 0 || end.Deadline < _entry.Head.FieldDeadline)) { _entry.Head.FieldDeadline = end.Deadline; }
        return isNew;
    }

    /// <summary>Removes a field.</summary>
    /// <returns>True if it was there.</returns>
    public bool Remove(ReadOnlySpan<byte> field)
    {
        ForgetEnd(field);
        return Map.Remove(field);
    }

    /// <summary>Stores the key's record, after all changes. Without fields the key is gone.</summary>
    public void Save()
    {
        if (_hasLostFirst) { _entry.Head.FieldDeadline = FirstDeadline(); }
        Map.Save();
    }

    /// <summary>Removes the fields whose time has come, and the key with the last of them.</summary>
    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">A hash.</param>
    /// <param name="most">How many to remove; others may be left.</param>
    /// <returns>How many were removed.</returns>
    public static int EndDue(Dataset data, Entry entry, int most)
    {
        var hash = new HashFields(data, entry);
        List<byte[]> due = hash.FindDue(most);
        foreach (byte[] field in due) { hash.Remove(field); }
        hash.Save();
        data.Notify(EventKind.Hash, "hexpired"u8, entry);
        if (!entry.IsThere) { data.Notify(EventKind.Generic, "del"u8, entry); }
        return due.Count;
    }

    private List<byte[]> FindDue(int most)
    {
        var due = new List<byte[]>();
        if (Map.HasRows)
        {
            using ICursor cursor = OpenEnds(until: _data.Clock + 1);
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

    private void ForgetEnd(ReadOnlySpan<byte> field)
    {
        if (_entry.Head.FieldDeadline == 0 || !TryGet(field, out HashValue old) || old.End.Deadline == 0) { return; }
        long deadline = old.End.Deadline;
        _hasLostFirst |= deadline == _entry.Head.FieldDeadline;
        if (!Map.HasRows) { return; }
        EndRow(deadline, field);
        _data.Writer.Delete(_row.Written);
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
    private ICursor OpenEnds(long until)
    {
        EndRow(_entry.Head.FieldDeadline, default);
        byte[] from = _row.ToArray();
        EndRow(until, default);
        return _data.Store.OpenCursor(from, _row.Written);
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
