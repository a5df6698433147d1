using System.Runtime.InteropServices;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Writes a table file (an SSTable) from strictly ascending keys. A record holds either its value or a pointer into a
/// value file (a blob file). The file is valid only after <see cref="Finish"/>.
/// </summary>
internal sealed class TableWriter : IDisposable
{
    // The number of bytes that are buffered before each write to the file system.
    private const int WriteBufferBytes = 256 * 1024;
    // Large values count toward SizeForSplitting with an eighth of their bytes.
    private const int LargeValueDivisor = 8;

    private readonly IFile _file;
    private readonly ulong _number;
    private readonly EngineOptions _options;
    private readonly EngineKeys _keys;
    private readonly bool _compressesData;
    private readonly uint _version;
    private readonly ByteWriter _writeBuffer = new(WriteBufferBytes + (WriteBufferBytes / 4));
    private readonly BlockBuilder _data = new();

    // One builder per index level, starting with the lowest level.
    private readonly List<BlockBuilder> _index = [new()];
    private readonly ByteWriter _handleBuffer = new();
    private readonly List<ulong> _filterHashes = [];
    private readonly ByteWriter _pointerBuffer = new();
    private readonly CompressionBackoff _backoff = new();
    // For each value file, the number and size of the values that this table points to. Finish adds the files' lengths.
    private readonly List<ValueFileUsage> _valueFileUsages = [];

    // Maps a value file's number to its index in _valueFileUsages.
    private readonly Dictionary<ulong, int> _usageIndexByFile = [];
    private long _flushedBytes;
    private byte[]? _smallest;
    private byte[] _largest = [];
    private ulong _records;
    private ulong _tombstones;
    private ulong _blocks;
    private ulong _keyBytes;
    private ulong _valueBytes;
    private ulong _maxWriteTime;
    private long _largeBytes;

    // mayHaveRangesOrPointers must be true if range tombstones or value pointers may be added to the table, because
    // format version 1 cannot store them.
    public TableWriter(IFileSystem files, string directory, ulong number, EngineOptions options, EngineKeys keys, int level, bool mayHaveRangesOrPointers = false)
    {
        _number = number;
        _options = options;
        _keys = keys;
        _compressesData = level >= options.CompressFromLevel;
        _version = keys.WrittenAt is not null ? TableFormat.WriteTimeVersion
            : !_compressesData && !mayHaveRangesOrPointers ? TableFormat.PlainVersion : TableFormat.CompressionVersion;
        _file = files.Open(EngineFiles.PathOf(directory, TableFormat.NameOf(number)), OpenMode.Create);
    }

    // The size of the finished blocks in bytes.
    public long Bytes => _flushedBytes + _writeBuffer.Length;

    // The size that determines when the table is finished: the greater of the table's own size and an eighth of the
    // size of the large values that it points to in value files. This limits how much a garbage collection job copies
    // for one table. Counting those values in full would produce many tiny tables.
    public long SizeForSplitting => Math.Max(Bytes, _largeBytes / LargeValueDivisor);

    // The number of blocks that the writer has tried to compress.
    public int CompressionAttempts => _backoff.Attempts;

    public ReadOnlySpan<byte> LastKey => _data.Count > 0 ? _data.LastKey : _largest;

    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isTombstone)
    {
        _data.Add(key, value, isTombstone);
        if (isTombstone) { _tombstones++; }
        OnRecordAdded(key, value.Length);
    }

    // Adds a record whose value is in a value file. The head is the part of the value that the table keeps.
    public void Add(ReadOnlySpan<byte> key, ValuePointer pointer, ReadOnlySpan<byte> head)
    {
        _pointerBuffer.Clear();
        pointer.Write(_pointerBuffer, head);
        _data.Add(key, _pointerBuffer.Written, isTombstone: false, isSeparated: true);
        if (!_usageIndexByFile.TryGetValue(pointer.File, out int index))
        {
            _usageIndexByFile[pointer.File] = index = _valueFileUsages.Count;
            _valueFileUsages.Add(new(pointer.File, 0, 0, 0));
        }

        ref ValueFileUsage use = ref CollectionsMarshal.AsSpan(_valueFileUsages)[index];
        use = use with { Values = use.Values + 1, Bytes = use.Bytes + pointer.StoredBytes };
        if (pointer.IsLarge) { _largeBytes += pointer.StoredBytes; }
        OnRecordAdded(key, pointer.ValueLength);
    }

    private void OnRecordAdded(ReadOnlySpan<byte> key, int valueBytes)
    {
        _smallest ??= key.ToArray();
        _records++;
        _keyBytes += (ulong)key.Length;
        _valueBytes += (ulong)valueBytes;
        if (_keys.WrittenAt is { } writtenAt) { _maxWriteTime = Math.Max(_maxWriteTime, writtenAt(key)); }

        ulong hash = BloomFilter.Hash(EngineFiles.FilterPrefix(_keys.FilterPrefixLength, key));
        if (_filterHashes.Count == 0 || _filterHashes[^1] != hash) { _filterHashes.Add(hash); }
        if (_data.Bytes >= _options.BlockBytes) { FinishDataBlock(); }
    }

    // Writes the remaining blocks and the footer, and syncs the file. The file's directory entry is durable only after
    // the directory is synced.
    public TableInfo Finish(KeyRanges ranges, ValueFiles values)
    {
        // Readers rely on every table having a record. A tombstone for the first key of a deleted range is harmless.
        if (_records == 0 && !ranges.IsEmpty) { Add(ranges[0].Lower, default, isTombstone: true); }
        Invariant.Holds(_records > 0, $"table {_number} is empty");
        Invariant.Holds((ranges.IsEmpty && _valueFileUsages.Count == 0) || _version != TableFormat.PlainVersion, $"table {_number} was begun for records alone");
        if (_data.Count > 0) { FinishDataBlock(); }
        for (int level = 0; level < _index.Count - 1; level++)
        {
            if (_index[level].Count > 0) { FinishIndexBlock(level); }
        }

        BlockHandle index = WriteBlock(_index[^1].Finish());
        var block = new ByteWriter();
        BloomFilter.Build(_filterHashes, _options.BloomBitsPerKey, block);
        BlockHandle filter = WriteBlock(block.Written);
        block.Clear();
        _valueFileUsages.Sort(static (a, b) => a.File.CompareTo(b.File));
        var properties = new TableProperties(_records, _tombstones, _blocks, _keyBytes, _valueBytes, _smallest!, _largest, ranges)
        {
            MaxWriteTime = _keys.WrittenAt is null ? ulong.MaxValue : _maxWriteTime,
            Values = [.. _valueFileUsages.Select(use => use with { Length = values.LengthOf(use.File) })],
        };
        uint version = _largeBytes > 0 ? TableFormat.ValueHeadsVersion
            : _valueFileUsages.Count > 0 ? TableFormat.ValuePointersVersion
            : ranges.IsEmpty ? _version : Math.Max(_version, TableFormat.RangeTombstonesVersion);
        properties.Write(block, version);
        BlockHandle propertiesHandle = WriteBlock(block.Written);
        new TableFooter(filter, propertiesHandle, index, _index.Count, version).Write(_writeBuffer, _number);
        FlushWriteBuffer();
        _file.Sync();
        (byte[] smallest, byte[] end) = properties.Bounds();
        return new TableInfo(_number, _flushedBytes, _records, smallest, end);
    }

    public void Dispose() => _file.Dispose();

    private void FinishDataBlock()
    {
        _blocks++;
        _largest = _data.LastKey.ToArray();
        BlockHandle handle = WriteDataBlock(_data.Finish());
        _data.Clear();
        AddToIndex(0, _largest, handle);
    }

    private BlockHandle WriteDataBlock(ReadOnlySpan<byte> block)
    {
        if (!_compressesData || !_backoff.ShouldTry()) { return WriteBlock(block); }
        BlockHandle handle = WriteBlock(block, compress: true);
        _backoff.Report(handle.Length < block.Length);
        return handle;
    }

    private void AddToIndex(int level, ReadOnlySpan<byte> lastKey, BlockHandle handle)
    {
        _handleBuffer.Clear();
        handle.Write(_handleBuffer);
        _index[level].Add(lastKey, _handleBuffer.Written, isTombstone: false);

        // An index block needs at least two entries, or the levels would never converge to a root.
        if (_index[level].Bytes >= _options.BlockBytes && _index[level].Count >= 2) { FinishIndexBlock(level); }
    }

    private void FinishIndexBlock(int level)
    {
        if (level + 1 == _index.Count) { _index.Add(new()); }
        byte[] lastKey = _index[level].LastKey.ToArray();
        BlockHandle handle = WriteBlock(_index[level].Finish());
        _index[level].Clear();
        AddToIndex(level + 1, lastKey, handle);
    }

    // Only data blocks are compressed, because the other blocks are small and are read often.
    private BlockHandle WriteBlock(ReadOnlySpan<byte> block, bool compress = false)
    {
        BlockHandle handle = StoredBlock.Write(_writeBuffer, _number, Bytes, block, _version, compress);
        if (_writeBuffer.Length >= WriteBufferBytes) { FlushWriteBuffer(); }
        return handle;
    }

    private void FlushWriteBuffer()
    {
        _file.Write(_flushedBytes, _writeBuffer.Written);
        _flushedBytes += _writeBuffer.Length;
        _writeBuffer.Clear();
    }
}
