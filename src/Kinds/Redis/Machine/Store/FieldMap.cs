using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Fields with values, for hashes, sets and sorted sets. A small one is kept whole in its key's record, in order of insertion; a larger one has a row for each
/// field, in order of a hash. Who uses it sees no difference but the order.
/// </summary>
/// <param name="data">Where the key lies.</param>
/// <param name="entry">The key, of the right type or not there.</param>
internal sealed partial class FieldMap(Dataset data, Entry entry)
{
    /// <summary>Kind of the rows.</summary>
    public const byte Kind = (byte)'f';

    /// <summary>Most bytes of fields and values in the key's record. Our own choice: it is written anew with each change.</summary>
    public const int MostInlineBytes = 512;

    private const int MostCompactCount = 128; // Beyond these Redis has another encoding, and shows it.
    private const int MostCompactBytes = 64;
    private const int MostCompactValue = MostCompactBytes + 1; // Values are those of hashes, which have a byte before them.

    private readonly ByteWriter _row = entry.TakeBuffer();
    private readonly ByteWriter _body = Loaded(entry);

    /// <summary>How many fields it has, without hidden ones.</summary>
    public long Count => entry.Head.Count - Expired.Hidden;

    /// <summary>The expired fields of a hash, which walks skip. Lookups and changes see their rows.</summary>
    public FieldExpiry Expired { get; set; } = FieldExpiry.Of(entry);

    /// <summary>True if each field has a row of its own.</summary>
    public bool HasRows => entry.Head.Rows != 0;

    /// <summary>The fields and values of a small collection in turn, each with its length.</summary>
    public ReadOnlySpan<byte> Inline => _body.Written;

    /// <summary>The key.</summary>
    public Entry Entry => entry;

    /// <summary>Sees each field that gets a row of its own because the collection has become large: for who keeps other rows beside them.</summary>
    public FieldVisitor? GetsRow { get; init; }

    /// <summary>The value of a field. Valid until something is written.</summary>
    public bool TryGet(ReadOnlySpan<byte> field, out ReadOnlySpan<byte> value)
    {
        if (HasRows)
        {
            Row(field);
            return data.Store.TryGet(_row.Written, out value);
        }

        bool isThere = Find(field, out _, out Range at, out _);
        value = isThere ? _body.Written[at] : default;
        return isThere;
    }

    /// <summary>True if it has the field. A large value is not read for that.</summary>
    public bool Has(ReadOnlySpan<byte> field)
    {
        if (!HasRows) { return Find(field, out _, out _, out _); }
        Row(field);
        return data.Store.TryGetHead(_row.Written, out _);
    }

    /// <summary>Sets a field's value.</summary>
    /// <param name="field">The field.</param>
    /// <param name="value">The value.</param>
    /// <param name="isKnown">True if the field is there, false if not; null: look.</param>
    /// <returns>True if the field is new.</returns>
    public bool Put(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value, bool? isKnown = null)
    {
        bool isNew;
        if (HasRows)
        {
            isNew = !(isKnown ?? Has(field));
            Row(field);
            data.Writer.Put(_row.Written, value);
        }
        else { isNew = PutInline(field, value); }

        if (isNew) { entry.Head.Count++; }
        entry.Head.HasGrown |= entry.Head.Count > MostCompactCount || field.Length > MostCompactBytes || value.Length > MostCompactValue;
        if (!HasRows && _body.Length > MostInlineBytes) { GiveRows(); }
        return isNew;
    }

    /// <summary>Removes a field.</summary>
    /// <returns>True if it was there.</returns>
    public bool Remove(ReadOnlySpan<byte> field)
    {
        if (HasRows)
        {
            Row(field);
            if (!data.Store.TryGet(_row.Written, out _)) { return false; }
            data.Writer.Delete(_row.Written);
        }
        else
        {
            if (!Find(field, out int start, out _, out int end)) { return false; }
            _body.Splice(start, end, default);
        }

        entry.Head.Count--;
        return true;
    }

    /// <summary>Stores the key's record, after all changes. Without fields the key is gone.</summary>
    /// <param name="beside">What the record of a large collection keeps beside its rows.</param>
    public void Save(ReadOnlySpan<byte> beside = default) => data.Save(entry, HasRows ? beside : _body.Written);

    /// <summary>All fields. Nothing may be written before it is disposed of.</summary>
    public Walk All() => new(this, from: 0);

    /// <summary>All fields behind one, in the order of their hashes, which the collections of a shard share.</summary>
    /// <param name="after">The last one that was seen; it may be gone. Null: begin with the first.</param>
    public Walk InOrder(byte[]? after = null) => new(this, after);

    /// <summary>Begins a collection of a type in place of whatever the key holds; that stays until the key is saved.</summary>
    public static FieldMap Anew(Dataset data, Entry entry, KeyType type)
    {
        entry.Renew(type);
        return new FieldMap(data, entry);
    }

    /// <summary>Where <see cref="Walk"/> goes on, for SCAN and its kin: what is there all the time is seen once, in whatever order it is asked.</summary>
    /// <param name="cursor">0 to begin.</param>
    /// <param name="count">About how many to see. A small collection is seen whole.</param>
    /// <param name="see">Gets each field with its value.</param>
    /// <returns>The next cursor; 0: that was all.</returns>
    public ulong Scan(ulong cursor, long count, FieldVisitor see)
    {
        using var walk = new Walk(this, HasRows ? cursor : 0);
        ulong last = 0;
        for (long seen = 0; walk.Next(); seen++)
        {
            if (HasRows && seen >= count && walk.Hash != last) { return walk.Hash; } // Equal hashes are never on two pages.
            last = walk.Hash;
            see(walk.Field, walk.Value);
        }

        return 0;
    }

    /// <summary>Where the key lies.</summary>
    public Dataset Data => data;

    private static ByteWriter Loaded(Entry entry)
    {
        ByteWriter body = entry.TakeBuffer();
        if (entry.IsThere && entry.Head.Rows == 0) { body.Raw(entry.Body); }
        return body;
    }

    private void Row(ReadOnlySpan<byte> field) =>
        StoreRows.Element(_row, entry.Head.Rows, Kind, HashOf(field), field);

    private bool PutInline(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
    {
        if (!Find(field, out _, out Range at, out int end))
        {
            _body.Bytes(field);
            _body.Bytes(value);
            return true;
        }

        (int start, int length) = at.GetOffsetAndLength(_body.Length);
        if (length == value.Length)
        {
            value.CopyTo(_body.Patch(start, length));
            return false;
        }

        // The value's length stands before it: both are written anew.
        byte[] rest = _body.Written[end..].ToArray();
        byte[] copy = ByteArrays.Copy(value); // It may lie in what is cut off.
        _body.Truncate(start - LengthOfLength(length));
        _body.Bytes(copy);
        _body.Raw(rest);
        return false;
    }

    private static int LengthOfLength(int length) => ByteWriter.VarUInt((ulong)length, stackalloc byte[10]);

    private bool Find(ReadOnlySpan<byte> field, out int start, out Range value, out int end)
    {
        var reader = new ByteReader(_body.Written);
        while (reader.Remaining > 0)
        {
            start = reader.Offset;
            bool isIt = reader.Bytes().SequenceEqual(field);
            int length = reader.Bytes().Length;
            end = reader.Offset;
            value = (end - length)..end;
            if (isIt) { return true; }
        }

        Invariant.Holds(!reader.Failed, $"a collection of {_body.Length} bytes cannot be read");
        (start, value, end) = (0, default, 0);
        return false;
    }

    private void GiveRows()
    {
        entry.Head.Rows = data.Head.TakeRows(entry.Slot);
        data.IsHeadChanged = true;
        var reader = new ByteReader(_body.Written);
        while (reader.Remaining > 0)
        {
            ReadOnlySpan<byte> field = reader.Bytes();
            ReadOnlySpan<byte> value = reader.Bytes();
            Row(field);
            data.Writer.Put(_row.Written, value);
            GetsRow?.Invoke(field, value);
        }

        _body.Clear();
    }

    private ulong HashOf(ReadOnlySpan<byte> field) => StoreRows.HashOf(field, entry.Shard.Secret);

    // Where the fields of a small collection begin in its body, in order of their hashes.
    private List<(ulong Hash, int Offset)> Sorted(byte[]? after)
    {
        var places = new List<(ulong Hash, int Offset)>();
        var reader = new ByteReader(_body.Written);
        while (reader.Remaining > 0)
        {
            int offset = reader.Offset;
            ReadOnlySpan<byte> field = reader.Bytes();
            ulong hash = HashOf(field);
            reader.Bytes();
            if (after is null || Compare(hash, field, HashOf(after), after) > 0) { places.Add((hash, offset)); }
        }

        places.Sort((left, right) => Compare(left.Hash, FieldAt(left.Offset), right.Hash, FieldAt(right.Offset)));
        return places;
    }

    private ReadOnlySpan<byte> FieldAt(int offset) => new ByteReader(_body.Written[offset..]).Bytes();

    private static int Compare(ulong hash, ReadOnlySpan<byte> field, ulong otherHash, ReadOnlySpan<byte> otherField) =>
        hash != otherHash ? hash.CompareTo(otherHash) : field.SequenceCompareTo(otherField);
}

/// <summary>Sees a field with its value, which are valid during the call.</summary>
internal delegate void FieldVisitor(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value);
