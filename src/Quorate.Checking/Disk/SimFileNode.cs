using Quorate.Core;

namespace Quorate.Checking.Disk;

/// <summary>
/// The inode of a file on the simulated disk. It holds the contents in two versions, current and durable, and tracks
/// the pending (written but not synced) sectors that a crash may keep or lose.
/// </summary>
/// <remarks>
/// The two versions share pages by copy-on-write. A null page reads as zeros. A page is null if it was never written,
/// or if a single write filled the whole page with zeros, so a large zero-filled file needs almost no memory.
/// </remarks>
internal sealed class SimFileNode : Inode
{
    private const int PageBytes = 4096;
    private const int SectorBytes = 512;

    // Maps a page number to a bit mask of the page's pending sectors.
    private readonly SortedDictionary<int, byte> _pending = [];
    private List<byte[]?> _current = [];
    private List<byte[]?> _durable = [];
    private long _durableLength;

    public long Length { get; private set; }

    private readonly SortedSet<long> _flippedInCache = []; // The offsets of bits flipped only in the page cache.

    public int Read(long offset, Span<byte> buffer)
    {
        int count = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        for (int done = 0; done < count;)
        {
            int position = (int)((offset + done) % PageBytes);
            int chunkSize = Math.Min(PageBytes - position, count - done);
            Span<byte> target = buffer.Slice(done, chunkSize);
            if (PageOf(_current, (int)((offset + done) / PageBytes)) is { } page)
            {
                page.AsSpan(position, chunkSize).CopyTo(target);
            }
            else { target.Clear(); }
            done += chunkSize;
        }

        foreach (long bit in _flippedInCache)
        {
            long position = (bit / 8) - offset;
            if (position >= 0 && position < count) { buffer[(int)position] ^= (byte)(1 << (int)(bit % 8)); }
        }

        return count;
    }

    /// <summary>Returns the durable contents.</summary>
    public byte[] ReadSynced()
    {
        byte[] bytes = new byte[_durableLength];
        for (int position = 0; position < bytes.Length; position += PageBytes)
        {
            int count = Math.Min(PageBytes, bytes.Length - position);
            PageOf(_durable, position / PageBytes)?.AsSpan(0, count).CopyTo(bytes.AsSpan(position));
        }

        return bytes;
    }

    public void FlipInCache(long bit) => _flippedInCache.Add(bit);

    public void DropPageCache(long offset, long length)
    {
        _flippedInCache.RemoveWhere(bit => bit / 8 >= offset && bit / 8 < offset + length);

        // Data that a failed sync left only in the cache is dropped. Dirty pages stay.
        long end = Math.Min(_current.Count, (offset + length + PageBytes - 1) / PageBytes);
        for (int page = (int)(offset / PageBytes); page < end; page++)
        {
            if (!_pending.ContainsKey(page)) { _current[page] = PageOf(_durable, page); }
        }
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Length = Math.Max(Length, offset + bytes.Length);
        Resize(_current, Length);
        while (!bytes.IsEmpty)
        {
            int pageNumber = (int)(offset / PageBytes);
            int position = (int)(offset % PageBytes);
            int chunkSize = Math.Min(PageBytes - position, bytes.Length);
            if (chunkSize == PageBytes && !bytes[..chunkSize].ContainsAnyExcept((byte)0))
            {
                _current[pageNumber] = null;
            }
            else { bytes[..chunkSize].CopyTo(GetWritablePage(pageNumber).AsSpan(position)); }
            MarkPending(pageNumber, position, chunkSize);
            offset += chunkSize;
            bytes = bytes[chunkSize..];
        }
    }

    public void SetLength(long length)
    {
        long old = Length;
        if (length < old)
        {
            int position = (int)(length % PageBytes);
            int pageNumber = (int)(length / PageBytes);
            if (position != 0 && _current[pageNumber] is not null)
            {
                GetWritablePage(pageNumber).AsSpan(position).Clear();
            }

            for (long offset = length; offset < old; offset += PageBytes - (offset % PageBytes))
            {
                MarkPending((int)(offset / PageBytes), (int)(offset % PageBytes), PageBytes - (int)(offset % PageBytes));
            }
        }

        Length = length;
        Resize(_current, length);
    }

    public void Sync()
    {
        Resize(_durable, Length);
        foreach (int pageNumber in _pending.Keys)
        {
            if (pageNumber < _durable.Count) { _durable[pageNumber] = _current[pageNumber]; }
        }

        _durableLength = Length;
        _pending.Clear();
    }

    /// <summary>
    /// Called after a failed sync. Marks all pages clean: readers still see the unsynced bytes, but a later sync does
    /// not write them unless their page is written again.
    /// </summary>
    public void MarkPagesClean() => _pending.Clear();

    // Applies a crash to the file, and adds the outcome to the report.
    public SimCrashReport Crash(Prng random, SimCrash outcome, SimCrashReport report)
    {
        long length = LengthAfterCrash(random, outcome);
        List<byte[]?> surviving = [.. _durable];
        Resize(surviving, length);
        foreach ((int pageNumber, byte sectors) in _pending)
        {
            for (int sector = 0; sector < PageBytes / SectorBytes; sector++)
            {
                bool inside = ((long)pageNumber * PageBytes) + (sector * SectorBytes) < length;
                if ((sectors & (1 << sector)) == 0) { continue; }
                SectorOutcome fate = inside ? CrashSector(random, outcome, surviving, pageNumber, sector * SectorBytes) : SectorOutcome.Lost;
                report = fate switch
                {
                    SectorOutcome.Kept => report with { KeptSectors = report.KeptSectors + 1 },
                    SectorOutcome.Torn => report with { TornSectors = report.TornSectors + 1 },
                    _ => report with { LostSectors = report.LostSectors + 1 },
                };
            }
        }

        int tail = (int)(length % PageBytes);
        if (tail != 0 && surviving[^1] is { } last)
        {
            surviving[^1] = [.. last];
            surviving[^1].AsSpan(tail).Clear();
        }

        _pending.Clear();
        _flippedInCache.Clear();
        _durable = surviving;
        _current = [.. surviving];
        Length = _durableLength = length;
        return report;
    }

    public void FlipBit(long bit)
    {
        Invariant.Holds(bit / 8 < Length, $"bit {bit} of a file of {Length} bytes");
        int pageNumber = (int)(bit / 8 / PageBytes);
        bool shared = PageOf(_durable, pageNumber) == _current[pageNumber];
        FlipIn(_current, pageNumber, bit);
        if (shared && pageNumber < _durable.Count) { _durable[pageNumber] = _current[pageNumber]; }
        else if (bit / 8 < _durableLength) { FlipIn(_durable, pageNumber, bit); }
    }

    public override Inode Copy(Dictionary<Inode, Inode> copies)
    {
        if (copies.TryGetValue(this, out Inode? done)) { return done; }
        var copy = new SimFileNode { Length = Length, _durableLength = _durableLength };
        copies.Add(this, copy);
        copy._durable = [.. _durable.Select(page => page is null ? null : (byte[])page.Clone())];
        for (int i = 0; i < _current.Count; i++)
        {
            bool shared = _current[i] == PageOf(_durable, i);
            copy._current.Add(shared ? PageOf(copy._durable, i) : (byte[]?)_current[i]?.Clone());
        }

        foreach ((int pageNumber, byte sectors) in _pending) { copy._pending.Add(pageNumber, sectors); }
        return copy;
    }

    private static byte[]? PageOf(List<byte[]?> pages, int pageNumber) =>
        pageNumber < pages.Count ? pages[pageNumber] : null;

    private static void FlipIn(List<byte[]?> pages, int pageNumber, long bit)
    {
        byte[] page = pages[pageNumber] is { } old ? [.. old] : new byte[PageBytes];
        page[bit / 8 % PageBytes] ^= (byte)(1 << (int)(bit % 8));
        pages[pageNumber] = page;
    }

    private static void Resize(List<byte[]?> pages, long length)
    {
        int count = (int)((length + PageBytes - 1) / PageBytes);
        if (pages.Count > count) { pages.RemoveRange(count, pages.Count - count); }
        while (pages.Count < count) { pages.Add(null); }
    }

    // Copy-on-write: returns a page that the durable version does not share.
    private byte[] GetWritablePage(int pageNumber)
    {
        byte[]? page = _current[pageNumber];
        if (page is null) { page = new byte[PageBytes]; }
        else if (page == PageOf(_durable, pageNumber)) { page = [.. page]; }
        _current[pageNumber] = page;
        return page;
    }

    private void MarkPending(int pageNumber, int position, int count)
    {
        int sectors = 0;
        for (int sector = position / SectorBytes; sector * SectorBytes < position + count; sector++)
        {
            sectors |= 1 << sector;
        }

        _pending[pageNumber] = (byte)(_pending.GetValueOrDefault(pageNumber) | sectors);
    }

    // Chooses the file length after a crash: the current length, the durable length, or, if the file grew, a length
    // between the two.
    private long LengthAfterCrash(Prng random, SimCrash outcome)
    {
        if (Length == _durableLength || outcome.KeepPercent >= 100) { return Length; }
        if (outcome.KeepPercent <= 0 && outcome.TearPercent <= 0) { return _durableLength; }
        if (SimDisk.ChancePercent(random, outcome.KeepPercent)) { return Length; }
        if (Length < _durableLength || !random.Chance(1, 2)) { return _durableLength; }
        long between = random.Between(_durableLength, Length);
        return Math.Max(_durableLength, between - (between % SectorBytes));
    }

    private static SectorOutcome ChooseSectorOutcome(Prng random, SimCrash outcome)
    {
        if (SimDisk.ChancePercent(random, outcome.KeepPercent)) { return SectorOutcome.Kept; }
        bool isTorn = SimDisk.ChancePercent(random, outcome.TearPercent * 100 / Math.Max(1, 100 - outcome.KeepPercent));
        return isTorn ? SectorOutcome.Torn : SectorOutcome.Lost;
    }

    private SectorOutcome CrashSector(
        Prng random, SimCrash outcome, List<byte[]?> surviving, int pageNumber, int position)
    {
        SectorOutcome fate = ChooseSectorOutcome(random, outcome);
        if (fate == SectorOutcome.Lost) { return fate; }
        byte[] page = surviving[pageNumber] is { } old ? [.. old] : new byte[PageBytes];
        Span<byte> sector = page.AsSpan(position, SectorBytes);
        ReadOnlySpan<byte> written = PageOf(_current, pageNumber) is { } current ? current.AsSpan(position, SectorBytes) : new byte[SectorBytes];
        if (fate == SectorOutcome.Kept) { written.CopyTo(sector); }
        else if (random.Chance(1, 2)) { random.Fill(sector); }
        else { written[..random.Below(SectorBytes)].CopyTo(sector); }
        surviving[pageNumber] = page;
        return fate;
    }

    private enum SectorOutcome
    {
        Lost,
        Kept,
        Torn,
    }
}
