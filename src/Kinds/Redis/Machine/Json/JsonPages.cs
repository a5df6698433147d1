using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Stores the text of a document. A short text is the body of its key's record. A long one is cut into pages of varying
/// lengths, each in its own row, so that an edit writes only the pages that it changes. The body then lists the number
/// and the length of each page, and <see cref="KeyHead.Count"/> is the number of pages.
/// </summary>
internal static class JsonPages
{
    private const int MaxInlineBytes = 8 * 1024;
    private const int MaxPageBytes = 4 * 1024;
    private const int MinPageBytes = MaxPageBytes / 4;

    /// <summary>True if a text of this length is stored in pages.</summary>
    /// <remarks>A transaction's part follows an earlier level, and keeps the pages that it finds.</remarks>
    public static bool AreDue(Dataset data, Entry entry, int length) => entry.Head.Rows != 0
        ? length > MaxPageBytes
        : length > MaxInlineBytes && data.Level >= FeatureLevel.JsonPages;

    /// <summary>Copies the text of a document.</summary>
    /// <param name="data">The dataset of the key.</param>
    /// <param name="entry">The key.</param>
    /// <param name="allocate">Returns a buffer of exactly the given length.</param>
    public static Memory<byte> Read(Dataset data, Entry entry, Func<int, Memory<byte>> allocate)
    {
        if (entry.Head.Rows == 0)
        {
            ReadOnlySpan<byte> body = entry.Body;
            Memory<byte> copy = allocate(body.Length);
            body.CopyTo(copy.Span);
            return copy;
        }

        List<Page> pages = PagesOf(entry);
        Memory<byte> text = allocate(pages.Sum(static page => page.Length));
        (var row, int offset) = (new ByteWriter(32), 0);
        foreach ((int number, int length) in pages)
        {
            data.Store.TryGet(StringValue.Row(row, entry.Head.Rows, number), out ReadOnlySpan<byte> bytes);
            if (bytes.Length != length) { continue; } // A draft goes on, so that it asks for all pages at once.
            bytes.CopyTo(text.Span[offset..]);
            offset += length;
        }

        if (offset < text.Length) { data.Draft?.StopIfVoid(); }
        Invariant.Holds(offset == text.Length, $"the pages have {offset} of a document's {text.Length} bytes");
        data.Cost += text.Length;
        return text;
    }

    /// <summary>Stores canonical text that is within the limits, and keeps the key's TTL.</summary>
    /// <param name="data">The dataset of the key.</param>
    /// <param name="entry">The key.</param>
    /// <param name="text">The text, which must not be memory of the store.</param>
    /// <param name="old">The text that the key has; if empty, all pages are written.</param>
    public static void Store(Dataset data, Entry entry, ReadOnlySpan<byte> text, ReadOnlySpan<byte> old = default)
    {
        entry.Head.Type = KeyType.Json;
        if (!AreDue(data, entry, text.Length))
        {
            (entry.Head.Count, entry.Head.Rows) = (1, 0);
            data.Save(entry, text);
            return;
        }

        List<Page> pages = PagesOf(entry);
        if (entry.Head.Rows == 0)
        {
            entry.Head.Rows = data.Head.TakeRows(entry.Slot);
            data.IsHeadChanged = true;
        }

        (Range changed, Range bytes) = FindChange(pages, old, text);
        Replace(data, entry.Head.Rows, pages, changed, text[bytes]);
        var body = new ByteWriter(4 * pages.Count);
        foreach ((int number, int length) in pages)
        {
            body.VarUInt((ulong)number);
            body.VarUInt((ulong)length);
        }

        entry.Head.Count = pages.Count;
        data.Save(entry, body.Written);
    }

    private static List<Page> PagesOf(Entry entry)
    {
        if (entry.Head.Rows == 0) { return []; }
        var pages = new List<Page>((int)entry.Head.Count);
        var reader = new ByteReader(entry.Body);
        for (int i = 0; i < entry.Head.Count; i++) { pages.Add(new((int)reader.VarUInt(), (int)reader.VarUInt())); }
        return pages;
    }

    // Returns the pages that differ, and the part of the new text that replaces them. A short part takes in a neighbor.
    private static (Range Pages, Range Bytes) FindChange(
        List<Page> pages, ReadOnlySpan<byte> old, ReadOnlySpan<byte> text)
    {
        (int first, int end, int head, int tail) = (0, pages.Count, 0, 0);
        int same = old.CommonPrefixLength(text);
        while (first < end && head + pages[first].Length <= same) { head += pages[first++].Length; }
        while (first < end && pages[end - 1].Length is var length
            && head + tail + length <= Math.Min(old.Length, text.Length)
            && old[..^tail].EndsWith(text[^(tail + length)..^tail]))
        {
            tail += pages[--end].Length;
        }

        if (text.Length - head - tail is > 0 and < MinPageBytes)
        {
            if (first > 0) { head -= pages[--first].Length; }
            else if (end < pages.Count) { tail -= pages[end++].Length; }
        }

        return (first..end, head..^tail);
    }

    // New pages get the lowest numbers that no other page has, so they mostly overwrite the rows of the old ones.
    private static void Replace(Dataset data, ulong rows, List<Page> pages, Range changed, ReadOnlySpan<byte> bytes)
    {
        (int first, int count) = changed.GetOffsetAndLength(pages.Count);
        List<Page> gone = pages.GetRange(first, count);
        pages.RemoveRange(first, count);
        HashSet<int> used = [.. pages.Select(static page => page.Number)];
        var row = new ByteWriter(32);
        for (int left = (bytes.Length + MaxPageBytes - 1) / MaxPageBytes, number = 0; left > 0; left--)
        {
            while (!used.Add(number)) { number++; }
            int length = bytes.Length / left;
            data.Writer.Put(StringValue.Row(row, rows, number), bytes[..length]);
            data.Cost += length;
            pages.Insert(first++, new(number, length));
            bytes = bytes[length..];
        }

        foreach (Page page in gone)
        {
            if (!used.Contains(page.Number)) { data.Writer.Delete(StringValue.Row(row, rows, page.Number)); }
        }
    }

    private readonly record struct Page(int Number, int Length);
}
