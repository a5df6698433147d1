namespace Quorate.Storage.Engine;

/// <summary>
/// Reads values from value files (blob files) for one cursor. Bulk values, such as Kafka batches, follow each other in
/// one file, so they share one read-ahead buffer. The other ("large") values of neighboring keys lie in many files,
/// each in key order, so they have a buffer for each file, up to a limit.
/// </summary>
/// <param name="fillsCache">False if the values that it reads must not enter the block cache.</param>
internal sealed class CursorValues(bool fillsCache)
{
    private const int BulkAheadBytes = 256 * 1024;
    private const int LargeAheadBytes = 32 * 1024;
    private const int MaxFiles = 64;
    private const int MaxHashedFiles = 2048;
    private const int SingleReads = 8; // Short scans gain nothing from read-ahead.

    private ValueReader? _bulk;
    private ValueReader?[] _large = [];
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
            ValueFile file = table.FileOf(pointer);
            Block next = file.FindCached(pointer)
                ?? (!fillsCache ? file.Decompress(pointer, ReadStored(table, pointer))
                    : SkipsReadAhead(pointer) ? file.Load(pointer)
                    : file.Cache(pointer, ReadStored(table, pointer)));
            _current?.Release();
            (_current, _pointer) = (next, pointer);
        }

        return _current!.Span[ValueFormat.PrefixBytes..];
    }

    // Returns the value as it is stored, without decompressing it. It bypasses the cache.
    public ReadOnlySpan<byte> ReadStored(TableFile table, ValuePointer pointer)
    {
        int index = table.IndexOf(pointer);
        ValueFile file = table.Values[index];
        if (!pointer.IsLarge || pointer.StoredBytes > LargeAheadBytes)
        {
            return (_bulk ??= new(pointer.IsLarge ? 0 : BulkAheadBytes)).Read(file, pointer);
        }

        if (_large.Length == 0) { _large = new ValueReader?[MaxFiles]; }
        return (_large[index % MaxFiles] ??= new(LargeAheadBytes)).Read(file, pointer);
    }

    // Returns the hash that the file stores for the value, for backups, or null if it has none.
    public ulong? FindHash(TableFile table, ValuePointer pointer)
    {
        if (!(_hashes ??= []).TryGetValue(pointer.File, out ValueHashes? hashes))
        {
            if (_hashes.Count == MaxHashedFiles) { _hashes.Clear(); }
            _hashes[pointer.File] = hashes = new(table.FileOf(pointer));
        }

        return hashes.Find(pointer.Offset);
    }

    public void Release()
    {
        _hashes = null;
        _bulk?.Release();
        foreach (ValueReader? reader in _large) { reader?.Release(); }
        _current?.Release();
        (_current, _pointer, _misses) = (null, default, 0);
    }

    private bool SkipsReadAhead(ValuePointer pointer) =>
        pointer.StoredBytes > LargeAheadBytes / 4 || ++_misses <= SingleReads;
}
