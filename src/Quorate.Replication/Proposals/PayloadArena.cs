using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>An arena for the payloads of the entries that a leader proposes.</summary>
/// <remarks>
/// The log keeps an entry until it is applied and flushed, and nothing reads its payload after that: the bytes for the
/// WAL and for peers are copied when the entry is taken from Raft. The memory can therefore be reused, and a steady
/// stream of commands creates no garbage.
/// </remarks>
internal sealed class PayloadArena(PayloadPool pool, int chunkBytes)
{
    private const int FirstChunkBytes = 4096; // On a node with many groups, most logs are small.
    private const int MaxPooledSizeInChunks = 5; // Larger payloads are rare, so their memory is not pooled.

    // The full chunks, each with the highest index that may use it. Invariant: those indexes never decrease, and a
    // chunk returns to the pool only when the log has dropped that index.
    private readonly Queue<(byte[] Chunk, LogIndex Last)> _fullChunks = [];
    private byte[] _chunk = [];
    private byte[]? _pendingLargeChunk; // The chunk of a large payload between Allocate and Commit.
    private int _usedBytes; // The committed bytes of _chunk. Invariant: this count is at most the length of _chunk.

    // The size of the last allocation in _chunk, until it is committed.
    private int _pendingBytes;
    private LogIndex _lastIndex;

    /// <summary>Limits the size of new chunks while memory is short. Small chunks are not pooled.</summary>
    public int MaxNewChunkBytes { get; set; } = int.MaxValue;

    private int NewChunkBytes => Math.Min(chunkBytes, MaxNewChunkBytes);

    /// <summary>
    /// Allocates memory for a payload. Unless <see cref="Commit"/> follows, the next call reuses that memory.
    /// </summary>
    public Memory<byte> Allocate(int bytes)
    {
        DiscardPending();

        // A large payload would leave too much of a shared chunk unused.
        if (bytes > NewChunkBytes / 2) { return AllocateLarge(bytes); }
        if (bytes > _chunk.Length - _usedBytes) { BeginChunk(bytes); }
        _pendingBytes = bytes;
        return _chunk.AsMemory(_usedBytes, bytes);
    }

    /// <summary>Keeps the last allocation until the log drops the entry at this index.</summary>
    public void Commit(LogIndex index)
    {
        if (_pendingBytes == 0 && _pendingLargeChunk is null) { return; }
        _usedBytes += _pendingBytes;
        Invariant.Holds(_usedBytes <= _chunk.Length, $"{_usedBytes} bytes are kept in a chunk of {_chunk.Length}");
        _pendingBytes = 0;
        // Another leader may overwrite an entry, so an index can be used twice.
        _lastIndex = LogIndex.Max(_lastIndex, index);
        if (_pendingLargeChunk is not null) { _fullChunks.Enqueue((_pendingLargeChunk, _lastIndex)); }
        _pendingLargeChunk = null;
    }

    /// <summary>Frees the chunks whose entries the log has dropped, up to this index.</summary>
    public void FreeThrough(LogIndex through)
    {
        while (_fullChunks.TryPeek(out (byte[] Chunk, LogIndex Last) full) && full.Last <= through)
        {
            _fullChunks.Dequeue();
            if (full.Chunk.Length > chunkBytes / 2) { pool.Return(full.Chunk); }
        }
    }

    /// <summary>
    /// Like <see cref="FreeThrough"/>, for an idle replica: it also frees the current chunk if no entry uses it.
    /// </summary>
    public void FreeAllThrough(LogIndex through)
    {
        DiscardPending();
        FreeThrough(through);
        if (_fullChunks.Count > 0 || _lastIndex > through) { return; }
        if (_chunk.Length == chunkBytes) { pool.Return(_chunk); }
        (_chunk, _usedBytes) = ([], 0);
    }

    private void DiscardPending()
    {
        if (_pendingLargeChunk is not null) { pool.Return(_pendingLargeChunk); }
        (_pendingLargeChunk, _pendingBytes) = (null, 0);
    }

    private Memory<byte> AllocateLarge(int bytes)
    {
        if (NewChunkBytes < chunkBytes || bytes > MaxPooledSizeInChunks * chunkBytes)
        {
            return ByteArrays.AllocateUninitialized(bytes);
        }

        // There are eight size classes for each power of two, so rounding up wastes at most an eighth.
        int step = Math.Max(1, (1 << BitOperations.Log2((uint)bytes)) / 8);
        _pendingLargeChunk = pool.Rent((bytes + step - 1) / step * step);
        return _pendingLargeChunk.AsMemory(0, bytes);
    }

    private void BeginChunk(int minBytes)
    {
        int bytes = Math.Min(NewChunkBytes, Math.Max(2 * Math.Max(_chunk.Length, minBytes), FirstChunkBytes));
        if (_usedBytes > 0) { _fullChunks.Enqueue((_chunk, _lastIndex)); }
        _chunk = bytes == chunkBytes ? pool.Rent(bytes) : ByteArrays.Allocate(bytes);
        _usedBytes = 0;
    }
}

/// <summary>
/// An event loop's pool of payload chunks. A flush frees many chunks at once, and the logs soon need them again.
/// </summary>
/// <param name="poisonsFreedChunks">See <see cref="NodeConfig.OverwritesFreedPayloads"/>.</param>
internal sealed class PayloadPool(bool poisonsFreedChunks)
{
    private const byte Poison = 0xDD; // Fills freed chunks, so that a use after free finds no valid payload.

    private readonly List<byte[]> _chunks = []; // Ordered from oldest to newest.
    private int _staleCount; // The number of chunks that have been in the pool since the last trim.

    public int Count => _chunks.Count;

    /// <summary>Returns a chunk of this size with arbitrary contents.</summary>
    public byte[] Rent(int bytes)
    {
        for (int i = _chunks.Count - 1; i >= 0; i--)
        {
            if (_chunks[i].Length == bytes) { return Remove(i); }
        }

        // A new chunk replaces spare chunks of at least the same total size, so the total never exceeds the peak size
        // of the logs.
        for (int freed = 0; freed < bytes && _chunks.Count > 0;) { freed += Remove(0).Length; }
        return ByteArrays.AllocateUninitialized(bytes);
    }

    public void Return(byte[] chunk)
    {
        Invariant.Holds(
            !poisonsFreedChunks || !_chunks.Contains(chunk), $"a chunk of {chunk.Length} bytes is freed twice");
        if (poisonsFreedChunks) { chunk.AsSpan().Fill(Poison); }
        _chunks.Add(chunk);
    }

    /// <summary>Drops the chunks that have not been used since the last call.</summary>
    public void Trim()
    {
        _chunks.RemoveRange(0, _staleCount);
        _staleCount = _chunks.Count;
    }

    private byte[] Remove(int index)
    {
        byte[] chunk = _chunks[index];
        _chunks.RemoveAt(index);
        if (index < _staleCount) { _staleCount--; }
        return chunk;
    }
}
