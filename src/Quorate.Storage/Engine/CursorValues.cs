namespace Quorate.Storage.Engine;

/// <summary>
/// Reads the separated values of one cursor. The values of a stream follow each other in one file. The large values of
/// neighboring keys lie in many files, each in key order, so the cursor reads ahead in each of those.
/// </summary>
/// <param name="fillsCache">False if the values that it reads must not enter the block cache.</param>
internal sealed class CursorValues(bool fillsCache)
{
    private const int BulkAheadBytes = 256 * 1024;
    private const int LargeAheadBytes = 32 * 1024;
    private const int MaxFiles = 64;
    private const int MaxHashedFiles = 2048;
    private const int SingleReads = 8; // A short scan gains nothing from buffers.

    private ValueReader? _bulk;
    private ValueReader?[] _large = [];
    private Dictionary<ulong, ValueHashes>? _hashes;
    private Block? _current;
    private ValuePlace _place;
    private long _misses;

    // The result is valid until the next call.
    public ReadOnlySpan<byte> Read(TableFile table, ValuePlace place)
    {
        if (!place.IsLarge) { return ReadStored(table, place); }
        if (place != _place)
        {
            ValueFile file = table.FileOf(place);
            Block next = file.FindCached(place)
                ?? (!fillsCache ? file.Unpack(place, ReadStored(table, place))
                    : ReadsAlone(place) ? file.Load(place)
                    : file.Cache(place, ReadStored(table, place)));
            _current?.Release();
            (_current, _place) = (next, place);
        }

        return _current!.Span[ValueFormat.PrefixBytes..];
    }

    // Returns the value as it is stored, without decompressing it. It bypasses the cache.
    public ReadOnlySpan<byte> ReadStored(TableFile table, ValuePlace place)
    {
        int index = table.IndexOf(place);
        ValueFile file = table.Values[index];
        if (!place.IsLarge || place.StoredBytes > LargeAheadBytes)
        {
            return (_bulk ??= new(place.IsLarge ? 0 : BulkAheadBytes)).Read(file, place);
        }

        if (_large.Length == 0) { _large = new ValueReader?[MaxFiles]; }
        return (_large[index % MaxFiles] ??= new(LargeAheadBytes)).Read(file, place);
    }

    // Null if the value's file has no hash of it.
    public ulong? FindHash(TableFile table, ValuePlace place)
    {
        if (!(_hashes ??= []).TryGetValue(place.File, out ValueHashes? hashes))
        {
            if (_hashes.Count == MaxHashedFiles) { _hashes.Clear(); }
            _hashes[place.File] = hashes = new(table.FileOf(place));
        }

        return hashes.Find(place.Offset);
    }

    public void Release()
    {
        _hashes = null;
        _bulk?.Release();
        foreach (ValueReader? reader in _large) { reader?.Release(); }
        _current?.Release();
        (_current, _place, _misses) = (null, default, 0);
    }

    private bool ReadsAlone(ValuePlace place) => place.StoredBytes > LargeAheadBytes / 4 || ++_misses <= SingleReads;
}
