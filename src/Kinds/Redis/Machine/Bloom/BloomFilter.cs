using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A stored Bloom filter. The bits of all layers form one sparse array, in rows of <see cref="RowBytes"/>. Added items
/// stay in memory until <see cref="Save"/>, so a command that meets a limit changes nothing.
/// </summary>
internal sealed class BloomFilter(Dataset data, Entry entry, BloomHeader header)
{
    /// <summary>The size of a row. It is part of the stored format.</summary>
    public const int RowBytes = 256;

    /// <summary>The size of the chunks in which a filter is copied.</summary>
    public const int ChunkBytes = 1024 * 1024;

    private const ulong Seed = 0xC6A4A7935BD1E995;

    private readonly SortedDictionary<int, byte[]> _changed = [];
    private readonly ByteWriter _row = new(32);
    private readonly WorkBudget _budget = new(data);

    /// <summary>Opens an existing filter.</summary>
    public BloomFilter(Dataset data, Entry entry)
        : this(data, entry, BloomHeader.Read(entry.Body) ?? throw new InvariantException("a filter has a bad header"))
    {
    }

    public BloomHeader Header => header;

    /// <summary>Returns true if an item may have been added.</summary>
    public bool Contains(ReadOnlySpan<byte> item) => Contains(Hash(item));

    /// <summary>Returns true if the item is new, false if it may have been added, and null if it has no room.</summary>
    public bool? Add(ReadOnlySpan<byte> item)
    {
        (ulong, ulong) hash = Hash(item);
        if (Contains(hash)) { return false; }
        if (header.Layers[^1].Items >= header.Layers[^1].Capacity)
        {
            if (!header.CanScale) { return null; }
            header.Grow();
        }

        BloomLayer layer = header.Layers[^1];
        foreach ((int index, int at, byte mask) in Bits(layer, header.Bytes - layer.Bytes, hash))
        {
            if (!_changed.TryGetValue(index, out byte[]? row))
            {
                _budget.Take(RowBytes + (2 * CommandMemory.ElementOverhead));
                Stored(index).CopyTo(_changed[index] = row = new byte[RowBytes]);
            }

            row[at] |= mask;
        }

        layer.Items++;
        return true;
    }

    /// <summary>Reads a range of the stored bits.</summary>
    public void Read(int offset, Span<byte> to)
    {
        to.Clear();
        data.Cost += to.Length;
        if (to.IsEmpty) { return; }
        byte[] end = Key(((offset + to.Length - 1) / RowBytes) + 1).ToArray();
        using ICursor rows = data.Store.OpenCursor(Key(offset / RowBytes), end);
        for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
        {
            int start = (StringValue.IndexIn(rows.Key) * RowBytes) - offset;
            rows.Value[Math.Max(0, -start)..Math.Min(RowBytes, to.Length - start)].CopyTo(to[Math.Max(0, start)..]);
        }
    }

    /// <summary>Overwrites a range of the stored bits at once. The filter must have been saved.</summary>
    public void Write(int offset, ReadOnlySpan<byte> bytes)
    {
        Span<byte> row = stackalloc byte[RowBytes];
        while (!bytes.IsEmpty)
        {
            (int index, int at) = Math.DivRem(offset, RowBytes);
            int count = Math.Min(bytes.Length, RowBytes - at);
            row.Clear();
            Stored(index).CopyTo(row);
            if (!bytes.StartsWith(row.Slice(at, count)))
            {
                bytes[..count].CopyTo(row[at..]);
                data.Writer.Put(Key(index), row);
            }

            offset += count;
            bytes = bytes[count..];
        }
    }

    /// <summary>Writes the header and the added items.</summary>
    public void Save()
    {
        if (entry.Head.Rows == 0)
        {
            entry.Head.Rows = data.Head.TakeRows(entry.Slot);
            data.IsHeadChanged = true;
        }

        foreach ((int index, byte[] row) in _changed) { data.Writer.Put(Key(index), row); }
        (entry.Head.Type, entry.Head.Count) = (KeyType.Bloom, (header.Bytes + RowBytes - 1) / RowBytes);
        data.Save(entry, header.ToBytes());
    }

    private static (ulong First, ulong Stride) Hash(ReadOnlySpan<byte> item)
    {
        ulong first = MurmurHash.Compute(item, Seed);
        return (first, MurmurHash.Compute(item, first));
    }

    private bool Contains((ulong, ulong) hash)
    {
        long start = 0;
        foreach (BloomLayer layer in header.Layers)
        {
            if (Bits(layer, start, hash).All(IsSet)) { return true; }
            start += layer.Bytes;
        }

        return false;
    }

    private bool IsSet((int Row, int At, byte Mask) bit)
    {
        ReadOnlySpan<byte> row = _changed.TryGetValue(bit.Row, out byte[]? changed) ? changed : Stored(bit.Row);
        return !row.IsEmpty && (row[bit.At] & bit.Mask) != 0;
    }

    private IEnumerable<(int Row, int At, byte Mask)> Bits(
        BloomLayer layer, long start, (ulong First, ulong Stride) hash)
    {
        for (uint i = 0; i < layer.Hashes; i++)
        {
            _budget.Step();
            long bit = (long)(unchecked(hash.First + (i * hash.Stride)) % layer.Modulus);
            (int row, int at) = Math.DivRem((int)(start + (bit / 8)), RowBytes);
            yield return (row, at, (byte)(1 << (int)(bit % 8)));
        }
    }

    private ReadOnlySpan<byte> Key(int index) => StringValue.Row(_row, entry.Head.Rows, index);

    private ReadOnlySpan<byte> Stored(int index)
    {
        data.Cost += Dataset.CostOfLook;
        return entry.Head.Rows != 0 && data.Store.TryGet(Key(index), out ReadOnlySpan<byte> row) ? row : default;
    }
}
