using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The fetched ranges of a shard, in their order. The rows stay in the bytes of their answers.</summary>
internal sealed class RowPages
{
    private const int PageOverhead = 200;

    private readonly List<RowPage> _pages = []; // They do not overlap.

    /// <summary>The memory of all pages.</summary>
    public long Bytes { get; private set; }

    /// <summary>Returns the page whose range has a key, or null.</summary>
    public RowPage? At(ReadOnlySpan<byte> key) =>
        CountEndingBy(key) is var index && index < _pages.Count && !Row.IsBefore(key, _pages[index].Lower)
            ? _pages[index]
            : null;

    /// <summary>Returns the page whose range has the keys just before a key, or null.</summary>
    public RowPage? Before(ReadOnlySpan<byte> key)
    {
        int index = CountEndingBy(key);
        if (index < _pages.Count && Row.IsBefore(_pages[index].Lower, key)) { return _pages[index]; }
        return index > 0 && key.SequenceEqual(_pages[index - 1].Upper) ? _pages[index - 1] : null;
    }

    /// <summary>Adds the ranges of an answer; see <see cref="RowFetch"/>.</summary>
    public void Add(byte[] ranges)
    {
        Bytes += ranges.Length;
        var reader = new ByteReader(ranges);
        while (reader.Remaining > 0 && !reader.Failed)
        {
            (byte[] lower, byte[] upper) = (reader.Bytes().ToArray(), reader.Bytes().ToArray());
            int[] offsets = new int[reader.ReadCount(reader.Remaining)];
            int begin = reader.Offset;
            for (int i = 0; i < offsets.Length; i++)
            {
                offsets[i] = reader.Offset;
                reader.Bytes();
                reader.Bytes();
            }

            // The rows of a last page come in descending order.
            var page = new RowPage(lower, upper, ranges, offsets, reader.Offset - begin);
            if (page.Count > 1 && Row.IsBefore(page.KeyAt(1), page.KeyAt(0))) { Array.Reverse(offsets); }
            Bytes += sizeof(int) * offsets.Length;
            FillGaps(page);
        }
    }

    // The first state of a row stays, so that all runs see the same keys.
    private void FillGaps(RowPage page)
    {
        byte[] from = page.Lower;
        for (int index = CountEndingBy(from); Row.IsBefore(from, page.Upper); from = _pages[index++].Upper)
        {
            byte[] next = index < _pages.Count ? _pages[index].Lower : page.Upper;
            if (!Row.IsBefore(from, next)) { continue; }
            _pages.Insert(index, page.Slice(from, Row.IsBefore(next, page.Upper) ? next : page.Upper));
            Bytes += PageOverhead;
        }
    }

    private int CountEndingBy(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, _pages.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (Row.IsBefore(key, _pages[middle].Upper)) { high = middle; }
            else { low = middle + 1; }
        }

        return low;
    }
}

/// <summary>All rows of a range.</summary>
/// <param name="Lower">The first key of the range.</param>
/// <param name="Upper">The key before which it ends.</param>
/// <param name="Answer">Has the rows.</param>
/// <param name="Offsets">Where each row begins in the answer.</param>
/// <param name="FetchedBytes">The size of the rows that were fetched together with these.</param>
internal sealed record RowPage(byte[] Lower, byte[] Upper, byte[] Answer, ArraySegment<int> Offsets, int FetchedBytes)
{
    /// <summary>The number of rows.</summary>
    public int Count => Offsets.Count;

    /// <summary>Returns the key of a row.</summary>
    public ReadOnlySpan<byte> KeyAt(int index) => new ByteReader(Answer.AsSpan(Offsets[index])).Bytes();

    /// <summary>Returns the value of a row.</summary>
    public ReadOnlySpan<byte> ValueAt(int index)
    {
        var reader = new ByteReader(Answer.AsSpan(Offsets[index]));
        reader.Bytes();
        return reader.Bytes();
    }

    /// <summary>Returns the number of rows before a key.</summary>
    public int CountBefore(ReadOnlySpan<byte> key)
    {
        (int low, int high) = (0, Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (Row.IsBefore(KeyAt(middle), key)) { low = middle + 1; }
            else { high = middle; }
        }

        return low;
    }

    /// <summary>Returns a part of the range.</summary>
    public RowPage Slice(byte[] lower, byte[] upper) =>
        this with { Lower = lower, Upper = upper, Offsets = Offsets[CountBefore(lower)..CountBefore(upper)] };
}
