using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Reads the hashes at the end of one value file (a blob file), for one cursor. Backups compare these hashes instead of
/// reading unchanged values. The hashes are not stored in the tables, because compactions rewrite tables far more often
/// than value files. The hashes are stored in checksummed pages of entries (value offset u32, hash u64), sorted by
/// offset. A trailer holds the offset of the first page.
/// </summary>
internal sealed class ValueHashes(ValueFile file)
{
    public const int EntryBytes = sizeof(uint) + sizeof(ulong);
    public const int PageBytes = 128 * EntryBytes;

    private const int StoredPageBytes = ValueFormat.PrefixBytes + PageBytes;
    private const int TrailerBytes = ValueFormat.PrefixBytes + sizeof(long);

    private readonly byte[] _page = new byte[PageBytes];
    private int _pageIndex = -1;
    private int _entryCount;

    // Returns the offset at which the hashes begin, as recorded in the trailer, or null if the trailer is damaged.
    public static long? ReadHashesOffset(IFile file, ulong number)
    {
        long at = Math.Max(0, file.Length - TrailerBytes);
        Span<byte> trailer = stackalloc byte[TrailerBytes];
        for (int attempt = 0; attempt < 2; attempt++)
        {
            int count = EngineFiles.Read(file, at, trailer, "the trailer");
            long start = BinaryPrimitives.ReadInt64LittleEndian(trailer[ValueFormat.PrefixBytes..]);
            bool isIntact = ValueFormat.CheckValue(trailer[..count], number, at) is null;
            if (isIntact && start >= ValueFormat.HeaderBytes && start <= at) { return start; }
            file.DropPageCache(at, TrailerBytes);
        }

        return null;
    }

    // Returns the hash of the value at the offset, or null if the file has no hash for that value. The search first
    // tries the loaded page (or, if no page is loaded, a page chosen by interpolation), then the adjacent page, and
    // then continues as a binary search.
    public ulong? Find(long offset)
    {
        long bytes = Math.Max(0, file.Length - TrailerBytes - file.ValuesEnd);
        (int low, int high) = (0, (int)((bytes + StoredPageBytes - 1) / StoredPageBytes) - 1);
        int page = _pageIndex >= 0 ? _pageIndex : (int)Math.Min(high, offset * (high + 1) / file.ValuesEnd);
        for (bool isFirst = true; low <= high; isFirst = false)
        {
            if (page != _pageIndex) { LoadPage(page, bytes); }
            if (offset < OffsetAt(0)) { high = page - 1; }
            else if (offset > OffsetAt(_entryCount - 1)) { low = page + 1; }
            else { return FindInPage(offset); }
            page = !isFirst ? (low + high) / 2 : page < low ? low : high;
        }

        return null;
    }

    private uint OffsetAt(int entry) => BinaryPrimitives.ReadUInt32LittleEndian(_page.AsSpan(entry * EntryBytes));

    private ulong? FindInPage(long offset)
    {
        (int low, int high) = (0, _entryCount - 1);
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = OffsetAt(middle) < offset ? (middle + 1, high) : (low, middle);
        }

        return OffsetAt(low) == offset
            ? BinaryPrimitives.ReadUInt64LittleEndian(_page.AsSpan((low * EntryBytes) + sizeof(uint)))
            : null;
    }

    private void LoadPage(int page, long totalBytes)
    {
        long start = (long)page * StoredPageBytes;
        int length = (int)Math.Clamp(totalBytes - start - ValueFormat.PrefixBytes, EntryBytes, PageBytes);
        Block block = file.Read(new(file.Number, file.ValuesEnd + start, length));
        block.Span[ValueFormat.PrefixBytes..].CopyTo(_page);
        block.Release();
        (_pageIndex, _entryCount) = (page, length / EntryBytes);
    }
}
