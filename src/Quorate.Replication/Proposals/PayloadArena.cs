using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>An arena for the payloads of the entries that a leader proposes.</summary>
/// <remarks>
/// The log keeps an entry until it is applied and flushed, and nothing reads its payload after that: the bytes for the
/// WAL and for peers are copied when the entry is taken from Raft. The memory can therefore be reused, and a steady
/// stream of commands creates no garbage.
/// </remarks>
internal sealed class PayloadArena(PayloadPool spare, int chunkBytes)
{
    private const int FirstChunkBytes = 4096; // On a node with many groups, most logs are small.
    private const int MaxPooledChunks = 5; // Larger payloads are rare, so their memory is not pooled.

    // The full chunks, each with the highest index that may use it. Invariant: those indexes never fall, and a chunk
    // returns to the pool only when the log has dropped that index.
    private readonly Queue<(byte[] Chunk, LogIndex Last)> _full = [];
    private byte[] _chunk = [];
    private byte[]? _large; // The chunk of a large payload between Allocate and Commit.
    private int _used; // The committed bytes of _chunk. Invariant: it is at most the length of _chunk.

    // The size of the last allocation in _chunk, until it is committed.
    private int _placed;
    private LogIndex _last;

    /// <summary>Limits the size of new chunks while memory is short. Small chunks are not pooled.</summary>
    public int MaxNewChunkBytes { get; set; } = int.MaxValue;

    private int NewChunkBytes => Math.Min(chunkBytes, MaxNewChunkBytes);

    /// <summary>Allocates memory for a payload. Unless <see cref="Keep"/> follows, the next call reuses it.</summary>
    public Memory<byte> Place(int bytes)
    {
        DropPlaced();

        // A large payload would leave too much of a shared chunk unused.
        if (bytes > NewChunkBytes / 2) { return PlaceLarge(bytes); }
        if (bytes > _chunk.Length - _used) { BeginChunk(bytes); }
        _placed = bytes;
        return _chunk.AsMemory(_used, bytes);
    }

    /// <summary>Keeps the last allocation until the log drops the entry at this index.</summary>
    public void Keep(LogIndex index)
    {
        if (_placed == 0 && _large is null) { return; }
        _used += _placed;
        Invariant.Holds(_used <= _chunk.Length, $"{_used} bytes are kept in a chunk of {_chunk.Length}");
        _placed = 0;
        _last = LogIndex.Max(_last, index); // Another leader may overwrite an entry, so an index can be used twice.
        if (_large is not null) { _full.Enqueue((_large, _last)); }
        _large = null;
    }

    /// <summary>Frees the chunks whose entries the log has dropped, up to this index.</summary>
    public void Forget(LogIndex through)
    {
        while (_full.TryPeek(out (byte[] Chunk, LogIndex Last) full) && full.Last <= through)
        {
            _full.Dequeue();
            if (full.Chunk.Length > chunkBytes / 2) { spare.Give(full.Chunk); }
        }
    }

    /// <summary>
    /// Like <see cref="Forget"/>, for an idle replica: it also frees the current chunk if no entry uses it.
    /// </summary>
    public void Rest(LogIndex through)
    {
        DropPlaced();
        Forget(through);
        if (_full.Count > 0 || _last > through) { return; }
        if (_chunk.Length == chunkBytes) { spare.Give(_chunk); }
        (_chunk, _used) = ([], 0);
    }

    private void DropPlaced()
    {
        if (_large is not null) { spare.Give(_large); }
        (_large, _placed) = (null, 0);
    }

    private Memory<byte> PlaceLarge(int bytes)
    {
        if (NewChunkBytes < chunkBytes || bytes > MaxPooledChunks * chunkBytes)
        {
            return ByteArrays.AllocateUninitialized(bytes);
        }

        // Eight sizes for each power of two waste at most an eighth.
        int step = Math.Max(1, (1 << BitOperations.Log2((uint)bytes)) / 8);
        _large = spare.Take((bytes + step - 1) / step * step);
        return _large.AsMemory(0, bytes);
    }

    private void BeginChunk(int minBytes)
    {
        int bytes = Math.Min(NewChunkBytes, Math.Max(2 * Math.Max(_chunk.Length, minBytes), FirstChunkBytes));
        if (_used > 0) { _full.Enqueue((_chunk, _last)); }
        _chunk = bytes == chunkBytes ? spare.Take(bytes) : ByteArrays.Allocate(bytes);
        _used = 0;
    }
}

/// <summary>
/// An event loop's pool of payload chunks. A flush frees many chunks at once, and the logs soon need them again.
/// </summary>
/// <param name="overwrites">See <see cref="NodeConfig.OverwritesFreedPayloads"/>.</param>
internal sealed class PayloadPool(bool overwrites)
{
    private const byte Poison = 0xDD; // Fills freed chunks, so that a use after free finds no valid payload.

    private readonly List<byte[]> _chunks = []; // The oldest comes first.
    private int _stale; // The number of chunks that have been in the pool since the last trim.

    public int Count => _chunks.Count;

    /// <summary>Returns a chunk of this size with arbitrary contents.</summary>
    public byte[] Take(int bytes)
    {
        for (int i = _chunks.Count - 1; i >= 0; i--)
        {
            if (_chunks[i].Length == bytes) { return Remove(i); }
        }

        // A new chunk replaces spare ones, so the total never exceeds the peak size of the logs.
        for (int freed = 0; freed < bytes && _chunks.Count > 0;) { freed += Remove(0).Length; }
        return ByteArrays.AllocateUninitialized(bytes);
    }

    public void Give(byte[] chunk)
    {
        Invariant.Holds(!overwrites || !_chunks.Contains(chunk), $"a chunk of {chunk.Length} bytes is freed twice");
        if (overwrites) { chunk.AsSpan().Fill(Poison); }
        _chunks.Add(chunk);
    }

    /// <summary>Drops the chunks that have not been used since the last call.</summary>
    public void Trim()
    {
        _chunks.RemoveRange(0, _stale);
        _stale = _chunks.Count;
    }

    private byte[] Remove(int index)
    {
        byte[] chunk = _chunks[index];
        _chunks.RemoveAt(index);
        if (index < _stale) { _stale--; }
        return chunk;
    }
}
