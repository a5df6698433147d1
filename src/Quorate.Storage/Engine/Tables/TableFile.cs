using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>The purpose of a block read, which determines how the read uses the block cache.</summary>
internal enum BlockUse
{
    /// <summary>A point read.</summary>
    Point,

    /// <summary>A range scan.</summary>
    Scan,

    /// <summary>A background job's sequential read, which reads ahead and does not fill the cache.</summary>
    Sequential,

    /// <summary>A random read, such as by a background job, which neither reads ahead nor fills the cache.</summary>
    Sample,

    /// <summary>A verification, which always reads from disk.</summary>
    Check,
}

/// <summary>
/// An open table file (an SSTable), which any thread may read. Each block is verified whenever it is read from disk.
/// Some values are separated: the table has only a pointer into a value file (a blob file). A job is a background task
/// such as a compaction.
/// </summary>
internal sealed class TableFile : EngineFile
{
    private readonly BlockCache _cache;
    private readonly ulong _cacheFileId;
    private Block? _filter;
    private Block? _indexRoot;

    private TableFile(
        IFileSystem files, IFile file, TableInfo info, TableFooter footer, BlockCache cache, ValueFiles values,
        bool usesCacheReserve)
        : base(files, file)
    {
        _cache = cache;
        _cacheFileId = cache.NewFileId(usesCacheReserve);
        Info = info;
        Footer = footer;
        Properties = ReadProperties();
        (byte[] smallest, byte[] end) = Properties.Bounds();
        bool isWithin = smallest.AsSpan().SequenceCompareTo(info.Smallest) <= 0 && info.End.AsSpan().SequenceCompareTo(end) <= 0;
        if (Properties.Records != info.Records || !isWithin)
        {
            throw new CorruptFileException(file.Path, footer.Properties.Offset, "the properties are not those in the manifest");
        }

        _filter = Read(footer.Filter, "the filter", pool: null);
        _indexRoot = Read(footer.Index, "the index", pool: null);
        HasNarrowedBounds = !smallest.AsSpan().SequenceEqual(info.Smallest) || !end.AsSpan().SequenceEqual(info.End);
        RangeTombstones = HasNarrowedBounds ? Properties.Ranges.Within(info.Smallest, info.End) : Properties.Ranges;
        Bytes = HasNarrowedBounds ? VisibleBytes() : info.Length;
        ReferencedValueFiles = [.. Properties.Values.Select(use => values.Open(use.File, use.Length))];
        ValueBytes = (long)((Int128)Properties.Values.Sum(static use => use.Bytes) * Bytes / info.Length);
        foreach (ValueFile valueFile in ReferencedValueFiles) { valueFile.UseCache(cache, usesCacheReserve); }
        // The references are acquired last, so that a failure in this constructor leaks no reference.
        foreach (ValueFile valueFile in ReferencedValueFiles) { valueFile.Acquire(); }
    }

    public TableInfo Info { get; }

    public override string Name => Info.Name;

    public override long Length => Info.Length;

    public override ulong SortKey => 2 * Info.Number;

    public TableFooter Footer { get; }

    public TableProperties Properties { get; }

    // True if the manifest's bounds are narrower than the file's contents, because a shard split assigned the remaining
    // keys to another engine.
    public bool HasNarrowedBounds { get; }

    // The size of the part of the file that lies within the manifest's bounds, to the nearest block.
    public long Bytes { get; }

    // The bytes in value files (blob files) that this table points to. If HasNarrowedBounds is true, this is an
    // estimate.
    public long ValueBytes { get; }

    // True if this table points to "large" values, which are the values that are separated because of
    // EngineOptions.LargeValueBytes.
    public bool HasLargeValues => Footer.Version >= TableFormat.ValueHeadsVersion;

    // The size that the compaction picker uses. The size includes the separated values if the table has large values.
    // Otherwise, small tables of pointers would be compacted too seldom, and overwritten values would stay on disk.
    public long CompactionBytes => Bytes + (HasLargeValues ? ValueBytes : 0);

    // The range tombstones, which hide the records of older tables.
    public KeyRanges RangeTombstones { get; }

    // The value files that this table points into, in the order of Properties.Values.
    public ImmutableArray<ValueFile> ReferencedValueFiles { get; }

    // The root block of the index. Like the filter, it stays in memory outside the cache while the file is open.
    public Block IndexRoot => _indexRoot ?? Reload(ref _indexRoot, Footer.Index, "the index");

    public static TableFile Open(
        IFileSystem files, string directory, TableInfo info, BlockCache cache, ValueFiles values,
        bool usesCacheReserve = false)
    {
        string path = EngineFiles.PathOf(directory, info.Name);
        IFile file = EngineFiles.OpenExisting(files, path, OpenMode.Read);
        try
        {
            long length = file.Length;
            if (length != info.Length || length < TableFooter.Bytes)
            {
                throw new CorruptFileException(path, length, $"it has {length} bytes, the manifest says {info.Length}");
            }

            return new TableFile(files, file, info, ReadFooter(file, info), cache, values, usesCacheReserve);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    public bool MayContain(ulong hash) => BloomFilter.MayContain((_filter ?? Reload(ref _filter, Footer.Filter, "the filter")).Span, hash);

    // Returns a verified block. The caller must release the block.
    public Block ReadBlock(BlockHandle handle, BlockUse use)
    {
        if (use == BlockUse.Check) { return ReadFromDisk(handle, "the block"); }
        bool isForJob = use is BlockUse.Sequential or BlockUse.Sample;
        if (_cache.Find(_cacheFileId, handle.Offset, isForJob) is { } cached)
        {
            if (cached.StoredLength == handle.Length) { return cached; }
            cached.Release(); // A damaged index entry may specify the wrong length for this offset.
        }

        Block block = ReadFromDisk(handle, "the block");
        if (!isForJob) { _cache.Add(_cacheFileId, handle.Offset, block, use == BlockUse.Scan); }
        return block;
    }

    // Returns a verified block for a sequential reader. The read bypasses the block cache, because most lookups there
    // would miss.
    public Block ReadSequential(BlockHandle handle, ReadAhead readAhead)
    {
        if (readAhead.TryRead(File, handle.Offset, StoredBlock.SizeOnDisk(Footer.Version, handle.Length), out ReadOnlySpan<byte> stored))
        {
            BlockPool pool = _cache.PoolFor(_cacheFileId, handle.Offset);
            Block block = pool.Rent(stored.Length);
            stored.CopyTo(block.Span);
            if (StoredBlock.VerifyAndDecode(ref block, Info.Number, handle, Footer.Version, pool) is null)
            {
                return block;
            }

            block.Release();
        }

        // Throws if the defect is persistent, and succeeds if it was transient.
        return ReadFromDisk(handle, "the block");
    }

    // Returns the value file that a pointer of this table refers to.
    public ValueFile ValueFileOf(ValuePointer pointer) => ReferencedValueFiles[ValueFileIndexOf(pointer)];

    public int ValueFileIndexOf(ValuePointer pointer)
    {
        int low = 0;
        int high = ReferencedValueFiles.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (ReferencedValueFiles[middle].Number < pointer.File) { low = middle + 1; }
            else { high = middle; }
        }

        return low < ReferencedValueFiles.Length && ReferencedValueFiles[low].Number == pointer.File
            ? low
            : throw new CorruptFileException(Path, 0, $"a value is said to be in file {pointer.File:x16}, which the properties do not name");
    }

    public bool IsCached(BlockHandle handle) => _cache.Contains(_cacheFileId, handle.Offset);

    // Starts the disk read of a block that a reader will need.
    public void Prefetch(BlockHandle handle) =>
        File.Prefetch(handle.Offset, StoredBlock.SizeOnDisk(Footer.Version, handle.Length));

    // Like ReadBlock, but bypasses the block cache.
    public Block ReadFromDisk(BlockHandle handle, string description)
    {
        return Read(handle, description, _cache.PoolFor(_cacheFileId, handle.Offset));
    }

    // Verifies the footer, properties, filter and index root on disk, and returns their size.
    private long CheckMetadata()
    {
        if (File.Length != Info.Length) { throw new CorruptFileException(Path, File.Length, $"it has {File.Length} bytes, the manifest says {Info.Length}"); }
        if (ReadFooter(File, Info) != Footer)
        {
            throw new CorruptFileException(
                Path, Info.Length - TableFooter.Bytes, "the footer has changed since the file was opened");
        }

        ReadFromDisk(Footer.Properties, "the properties").Release();
        ReadFromDisk(Footer.Filter, "the filter").Release();
        ReadFromDisk(Footer.Index, "the index").Release();
        return TableFooter.Bytes + Footer.Properties.Length + (long)Footer.Filter.Length + Footer.Index.Length;
    }

    // One step of scrubbing: verifies data blocks, starting at the key "from", until the byte count reaches the limit.
    // Returns the key at which to resume, or null at the end of the file. The first step also verifies the metadata
    // blocks.
    public override byte[]? VerifyPart(byte[] from, long limit, ref long bytes)
    {
        if (from.Length == 0) { bytes += CheckMetadata(); }
        var cursor = new TableCursor(BlockUse.Check);
        try
        {
            cursor.SetTable(this);
            for (cursor.Seek(from); cursor.IsValid; cursor.NextBlock())
            {
                if (bytes >= limit) { return cursor.Key.ToArray(); }
                bytes += cursor.Block.StoredLength;
            }

            return null;
        }
        finally
        {
            cursor.Release();
        }
    }

    // Frees the filter and the index root while the engine is idle. The next read reloads them.
    public override bool CloseHandle()
    {
        _filter?.Release();
        _indexRoot?.Release();
        (_filter, _indexRoot) = (null, null);
        return base.CloseHandle();
    }

    public override void DropCachedBlocks() => _cache.DropFile(_cacheFileId);

    protected override void ReleaseResources()
    {
        _filter?.Release();
        _indexRoot?.Release();
        foreach (ValueFile file in ReferencedValueFiles) { file.Release(); }
    }

    // Returns the offset of the data block that a seek for the key would reach. Only index blocks are read.
    public long OffsetOf(ReadOnlySpan<byte> key, TableCursor cursor) => cursor.SetTable(this).TryLocate(key, out BlockHandle block) ? block.Offset : Footer.Index.Offset;

    // The entries of the index root divide the file into parts of about equal size. Returns the number of parts within
    // the manifest's bounds, and the number of those parts whose last key satisfies the predicate.
    public (int All, int Passing) CountRootEntries(KeyPredicate test)
    {
        var index = new BlockCursor();
        IndexRoot.Acquire();
        index.Reset(IndexRoot, Path, Footer.Index.Offset);
        try
        {
            (int all, int passing) = (0, 0);
            for (index.SeekFirst(); index.IsValid; index.Next())
            {
                if (!Info.IsInBounds(index.Key)) { continue; } // A shard split assigned this part to another engine.
                all++;
                if (test(index.Key)) { passing++; }
            }

            return (all, passing);
        }
        finally
        {
            index.Clear();
        }
    }

    private long VisibleBytes()
    {
        var cursor = new TableCursor(BlockUse.Check);
        try { return Math.Max(1, OffsetOf(Info.End, cursor) - OffsetOf(Info.Smallest, cursor)); }
        finally { cursor.Release(); }
    }

    private TableProperties ReadProperties()
    {
        Block block = ReadFromDisk(Footer.Properties, "the properties");
        TableProperties? properties = TableProperties.TryRead(block.Span, Footer.Version);
        block.Release();
        return properties ?? throw new CorruptFileException(Path, Footer.Properties.Offset, "the properties are malformed");
    }

    // Reloads a block that was dropped while the engine was idle.
    private Block Reload(ref Block? block, BlockHandle handle, string description)
    {
        using (LockScope.Enter(ReopenLock)) { return block ??= Read(handle, description, pool: null); }
    }

    // Reads directly into the block's final memory.
    private Block Read(BlockHandle handle, string description, BlockPool? pool)
    {
        try { return ReadOnce(handle, description, pool); }
        catch (CorruptFileException)
        {
            // A corrupt block forces the whole replica to be rebuilt, so read the block from disk once more before
            // reporting it. A bit may have flipped during the transfer from the disk or in the page cache.
            File.DropPageCache(handle.Offset, StoredBlock.SizeOnDisk(Footer.Version, handle.Length));
            return ReadOnce(handle, description, pool);
        }
        catch (DiskException error) when (error.Fault == DiskFault.Failed && IsUnreadable(handle.Offset, StoredBlock.SizeOnDisk(Footer.Version, handle.Length)))
        {
            throw new CorruptFileException(Path, handle.Offset, $"{description} cannot be read ({error.Message})");
        }
    }

    private Block ReadOnce(BlockHandle handle, string description, BlockPool? pool)
    {
        int bytes = StoredBlock.SizeOnDisk(Footer.Version, handle.Length);
        Block block = pool?.Rent(bytes) ?? new Block(bytes);
        try
        {
            string? defect = File.Read(handle.Offset, block.Span) == bytes
                ? StoredBlock.VerifyAndDecode(ref block, Info.Number, handle, Footer.Version, pool)
                : "is cut short";
            if (defect is not null) { throw new CorruptFileException(Path, handle.Offset, $"{description} {defect}"); }
            block.StoredLength = handle.Length;
            return block;
        }
        catch
        {
            block.Release();
            throw;
        }
    }

    private static TableFooter ReadFooter(IFile file, TableInfo info)
    {
        long offset = info.Length - TableFooter.Bytes;
        Span<byte> end = stackalloc byte[TableFooter.Bytes];
        if (EngineFiles.Read(file, offset, end, "the footer") != TableFooter.Bytes)
        {
            throw new CorruptFileException(file.Path, offset, "the footer is cut short");
        }

        return TableFooter.TryRead(end, info.Number, info.Length, out TableFooter footer) is { } defect
            ? throw new CorruptFileException(file.Path, offset, defect)
            : footer;
    }
}
