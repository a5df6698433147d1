using System.Buffers.Binary;
using K4os.Compression.LZ4;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// An open value file (a blob file), which any thread may read. Each table that points into the file holds a reference
/// to it. A bulk value, such as a Kafka batch, is neither compressed nor cached. Every other value in a value file is
/// called large; a large value is cached and may be compressed.
/// </summary>
internal sealed class ValueFile : EngineFile
{
    // The estimated memory of the objects and the cache slot that each cached value needs.
    private const int CacheOverheadBytes = 128;

    private BlockCache? _cache;
    private ulong _cacheFileId;

    private ValueFile(IFileSystem files, IFile file, ulong number, long length)
        : base(files, file)
    {
        Number = number;
        Length = length;
    }

    public ulong Number { get; }

    public override long Length { get; }

    // The offset at which the values end and their hashes, if any, begin.
    public long ValuesEnd { get; private init; }

    public override string Name => ValueFormat.NameOf(Number);

    public override ulong SortKey => (2 * Number) + 1; // Sorts directly after the table with the same number.

    public static ValueFile Open(IFileSystem files, string directory, ulong number, long length)
    {
        string path = EngineFiles.PathOf(directory, ValueFormat.NameOf(number));
        IFile file = EngineFiles.OpenExisting(files, path, OpenMode.Read);
        try
        {
            if (file.Length != length) { throw new CorruptFileException(path, file.Length, $"it has {file.Length} bytes, a table says {length}"); }
            long end = (CheckHeader(file, number) ? ValueHashes.ReadHashesOffset(file, number) : length)
                ?? throw new CorruptFileException(path, length, "the trailer is damaged");
            return new(files, file, number, length) { ValuesEnd = end };
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    // Assigns the block cache. The first table that points into the file calls this method before any reader can access
    // the file. Later calls have no effect.
    public void UseCache(BlockCache cache, bool hasReserve)
    {
        if (_cache is null) { (_cache, _cacheFileId) = (cache, cache.NewFileId(hasReserve)); }
    }

    public override void DropCachedBlocks() => _cache?.DropFile(_cacheFileId);

    // FindCached, Load and DecompressAndCache return a block that the caller must release. The uncompressed value
    // starts at offset ValueFormat.PrefixBytes in that block.
    public Block? FindCached(ValuePointer pointer) =>
        pointer.IsLarge ? _cache!.Find(_cacheFileId, pointer.Offset) : null;

    // Bulk values bypass the cache, because a consumer that reads an old part of a stream would evict everything else.
    public Block Load(ValuePointer pointer)
    {
        Block block = Read(pointer, _cache!.PoolFor(_cacheFileId, pointer.Offset));
        if (!pointer.IsCompressed) { return pointer.IsLarge ? AddToCache(pointer, block) : block; }
        try { return DecompressAndCache(pointer, block.Span[ValueFormat.PrefixBytes..]); }
        finally { block.Release(); }
    }

    // Decompresses the verified bytes of a large value, and adds the result to the cache.
    public Block DecompressAndCache(ValuePointer pointer, ReadOnlySpan<byte> stored) =>
        AddToCache(pointer, Decompress(pointer, stored));

    // Like DecompressAndCache, but does not add the value to the cache.
    public Block Decompress(ValuePointer pointer, ReadOnlySpan<byte> stored)
    {
        Block block = _cache!.PoolFor(_cacheFileId, pointer.Offset).Rent(ValueFormat.PrefixBytes + pointer.LargeLength);
        Span<byte> value = block.Span[ValueFormat.PrefixBytes..];
        if (!pointer.IsCompressed) { stored.CopyTo(value); }
        else if (LZ4Codec.Decode(stored, value) != value.Length)
        {
            block.Release();
            throw new CorruptFileException(Path, pointer.Offset, "the value cannot be decompressed");
        }

        return block;
    }

    // Starts the disk read of a value that a reader will ask for.
    public void Prefetch(ValuePointer pointer)
    {
        if (!_cache!.Contains(_cacheFileId, pointer.Offset)) { File.Prefetch(pointer.Offset, pointer.StoredBytes); }
    }

    // Returns a verified value as it is stored, with its prefix. The caller owns the block.
    public Block Read(ValuePointer pointer, BlockPool? pool = null)
    {
        try { return ReadOnce(pointer, pool); }
        catch (CorruptFileException)
        {
            // A bit may have flipped during the transfer from the disk or in the page cache, so read the value again.
            File.DropPageCache(pointer.Offset, pointer.StoredBytes);
            return ReadOnce(pointer, pool);
        }
        catch (DiskException error) when (error.Fault == DiskFault.Failed && IsUnreadable(pointer.Offset, pointer.StoredBytes))
        {
            throw new CorruptFileException(Path, pointer.Offset, $"the value cannot be read ({error.Message})");
        }
    }

    // Reads raw bytes without verifying them.
    public int ReadUnverified(long offset, Span<byte> bytes) => File.Read(offset, bytes);

    // The resume position is the offset of a value.
    public override byte[]? VerifyPart(byte[] from, long limit, ref long bytes)
    {
        if (from.Length == 0)
        {
            if (File.Length != Length) { throw new CorruptFileException(Path, File.Length, $"it has {File.Length} bytes, a table says {Length}"); }
            _ = CheckHeader(File, Number);
        }

        var scan = new ValueScan(File, Number, Length, from.Length == 0 ? ValueFormat.HeaderBytes : BinaryPrimitives.ReadInt64LittleEndian(from));
        while (!scan.IsAtEnd)
        {
            if (bytes >= limit)
            {
                byte[] next = new byte[sizeof(long)];
                BinaryPrimitives.WriteInt64LittleEndian(next, scan.Offset);
                return next;
            }

            long offset = scan.Offset;
            string? defect;
            try
            {
                defect = scan.Next();
            }
            catch (DiskException error) when (error.Fault == DiskFault.Failed
                && IsUnreadable(offset, scan.LastReadBytes))
            {
                defect = $"cannot be read ({error.Message})";
            }

            if (defect is not null) { throw new CorruptFileException(Path, offset, $"the value {defect}"); }
            bytes += scan.Offset - offset;
        }

        return null;
    }

    // Throws if the header is corrupt. Returns true if the file stores value hashes.
    private static bool CheckHeader(IFile file, ulong number)
    {
        Span<byte> header = stackalloc byte[ValueFormat.HeaderBytes];
        if (HeaderDefect(file, number, header) is { } defect)
        {
            file.DropPageCache(0, ValueFormat.HeaderBytes);
            if (HeaderDefect(file, number, header) is not null)
            {
                throw new CorruptFileException(file.Path, 0, defect);
            }
        }

        return ValueFormat.HasHashes(header);
    }

    private static string? HeaderDefect(IFile file, ulong number, Span<byte> header) =>
        ValueFormat.CheckHeader(header[..EngineFiles.Read(file, 0, header, "the header")], number);

    // Adds a value to the cache with low priority, because a cached table block serves many more keys than a cached
    // value.
    private Block AddToCache(ValuePointer pointer, Block block)
    {
        _cache!.Add(_cacheFileId, pointer.Offset, block, isLowPriority: true, CacheOverheadBytes);
        return block;
    }

    private Block ReadOnce(ValuePointer pointer, BlockPool? pool)
    {
        int bytes = pointer.StoredBytes;
        Block block = pool?.Rent(bytes) ?? new Block(bytes);
        try
        {
            string? defect = File.Read(pointer.Offset, block.Span) == bytes ? ValueFormat.CheckValue(block.Span, Number, pointer.Offset) : "is cut short";
            return defect is null ? block : throw new CorruptFileException(Path, pointer.Offset, $"the value {defect}");
        }
        catch
        {
            block.Release();
            throw;
        }
    }
}

/// <summary>Reads and verifies the values of a file in order, whether or not they are live.</summary>
internal sealed class ValueScan(IFile file, ulong number, long length, long offset)
{
    private const int ReadBytes = 256 * 1024; // The size of one read.

    private byte[] _buffer = [];
    private long _bufferOffset;
    private int _bufferLength;

    // The offset of the next value.
    public long Offset { get; private set; } = offset;

    // The length of the last read from the file.
    public int LastReadBytes { get; private set; }

    public bool IsAtEnd => Offset >= length;

    // Advances past one value and returns a description of its defect, or null if the value is valid. An out-of-range
    // length field ends the scan, because the next value cannot be located.
    public string? Next()
    {
        string? defect = VerifyCurrent(out int bytes);
        if (defect is not null)
        {
            file.DropPageCache(Offset, Math.Max(bytes, ValueFormat.PrefixBytes));
            _bufferLength = 0;
            defect = VerifyCurrent(out bytes);
        }

        Offset = bytes == 0 ? length : Offset + bytes;
        return defect;
    }

    // Sets bytes to the value's stored size according to its prefix, or to 0 if the prefix is truncated or its length
    // field is out of range.
    private string? VerifyCurrent(out int bytes)
    {
        bytes = 0;
        ReadOnlySpan<byte> head = Load(ValueFormat.PrefixBytes);
        if (head.IsEmpty) { return "is cut short"; }
        uint storedLength = BinaryPrimitives.ReadUInt32LittleEndian(head);
        if (storedLength > length - Offset - ValueFormat.PrefixBytes || storedLength > int.MaxValue - ValueFormat.PrefixBytes) { return $"says it has {storedLength} bytes"; }
        bytes = ValueFormat.PrefixBytes + (int)storedLength;
        return ValueFormat.CheckValue(Load(bytes), number, Offset);
    }

    // Returns the bytes at Offset, or an empty span if the file is too short.
    private ReadOnlySpan<byte> Load(int bytes)
    {
        if (Offset < _bufferOffset || Offset + bytes > _bufferOffset + _bufferLength)
        {
            int limit = (int)Math.Min(Math.Max(bytes, ReadBytes), length - Offset);
            LastReadBytes = limit;
            if (_buffer.Length < limit) { _buffer = ByteArrays.Allocate(limit); }
            _bufferLength = file.Read(Offset, _buffer.AsSpan(0, limit));
            _bufferOffset = Offset;
            if (_bufferLength < bytes) { return default; }
        }

        return _buffer.AsSpan((int)(Offset - _bufferOffset), bytes);
    }
}
