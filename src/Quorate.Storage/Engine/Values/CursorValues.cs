namespace Quorate.Storage.Engine;

/// <summary>
/// Reads values from value files (blob files) for one cursor. Bulk values, such as Kafka batches, follow each other in
/// one file, so they share one read-ahead buffer. All other separated values are called large. The large values of
/// neighboring keys lie in many files, and each file is in key order, so the cursor keeps one read-ahead buffer per
/// file, up to a limit.
/// </summary>
/// <param name="fillsCache">False if the values that the cursor reads must not be added to the block cache.</param>
internal sealed class CursorValues(bool fillsCache)
{
    private const int BulkReadAheadBytes = 256 * 1024;
    private const int LargeReadAheadBytes = 32 * 1024;
    private const int MaxReaders = 64;
    private const int MaxHashedFiles = 2048;
    private const int MissesBeforeReadAhead = 8; // Short scans gain nothing from read-ahead.

    private ValueReader? _bulkReader;
    private ValueReader?[] _largeReaders = [];
    private Dictionary<ulong, ValueHashes>? _hashes;
    private Block? _current;
    private ValuePointer _pointer;
    private long _misses;

    // The result is valid until the next call.
    public ReadOnlySpan<byte> Read(TableFile table, ValuePointer pointer)
    {
        if (!pointer.IsLarge) { return ReadStored(table, pointer); }
        if (pointer != _pointer)
        {
            ValueFile file = table.ValueFileOf(pointer);
            Block next = file.FindCached(pointer)
                ?? (!fillsCache ? file.Decompress(pointer, ReadStored(table, pointer))
                    : SkipsReadAhead(pointer) ? file.Load(pointer)
                    : file.DecompressAndCache(pointer, ReadStored(table, pointer)));
            _current?.Release();
            (_current, _pointer) = (next, pointer);
        }

        return _current!.Span[ValueFormat.PrefixBytes..];
    }

    // Returns the value as it is stored, without decompressing it. The read bypasses the block cache.
    public ReadOnlySpan<byte> ReadStored(TableFile table, ValuePointer pointer)
    {
        int index = table.ValueFileIndexOf(pointer);
        ValueFile file = table.ReferencedValueFiles[index];
        if (!pointer.IsLarge || pointer.StoredBytes > LargeReadAheadBytes)
        {
            return (_bulkReader ??= new(pointer.IsLarge ? 0 : BulkReadAheadBytes)).Read(file, pointer);
        }

        if (_largeReaders.Length == 0) { _largeReaders = new ValueReader?[MaxReaders]; }
        return (_largeReaders[index % MaxReaders] ??= new(LargeReadAheadBytes)).Read(file, pointer);
    }

    // Returns the hash that the value file stores for the value, or null if the file has no such hash. Backups use
    // these hashes.
    public ulong? FindHash(TableFile table, ValuePointer pointer)
    {
        if (!(_hashes ??= []).TryGetValue(pointer.File, out ValueHashes? hashes))
        {
            if (_hashes.Count == MaxHashedFiles) { _hashes.Clear(); }
            _hashes[pointer.File] = hashes = new(table.ValueFileOf(pointer));
        }

        return hashes.Find(pointer.Offset);
    }

    public void Release()
    {
        _hashes = null;
        _bulkReader?.Release();
        foreach (ValueReader? reader in _largeReaders) { reader?.Release(); }
        _current?.Release();
        (_current, _pointer, _misses) = (null, default, 0);
    }

    private bool SkipsReadAhead(ValuePointer pointer) =>
        pointer.StoredBytes > LargeReadAheadBytes / 4 || ++_misses <= MissesBeforeReadAhead;
}
