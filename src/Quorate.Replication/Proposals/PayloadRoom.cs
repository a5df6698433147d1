using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>An arena for the payloads of the entries that a leader proposes.</summary>
/// <remarks>
/// The log keeps an entry until it is applied and flushed, and nothing reads its payload after that: the bytes for the
/// WAL and for peers are copied when the entry is taken from Raft. The memory can therefore be reused, and a steady
/// stream of commands creates no garbage.
/// </remarks>
internal sealed class PayloadRoom(SparePieces spare, int pieceBytes)
{
    private const int FirstPieceBytes = 4096; // On a node with many groups, most logs are small.
    private const int MaxPooledPieces = 5; // Larger payloads are rare, so their memory is not pooled.

    private readonly Queue<(byte[] Piece, LogIndex Last)> _full = [];
    private byte[] _piece = [];
    private byte[]? _large; // The chunk of a large payload between Place and Keep.
    private int _used;
    private int _placed;
    private LogIndex _last;

    /// <summary>Limits the size of new chunks while memory is short. Small chunks are not pooled.</summary>
    public int MaxNewPieceBytes { get; set; } = int.MaxValue;

    private int NewPieceBytes => Math.Min(pieceBytes, MaxNewPieceBytes);

    /// <summary>Allocates memory for a payload. Unless <see cref="Keep"/> follows, the next call reuses it.</summary>
    public Memory<byte> Place(int bytes)
    {
        DropPlaced();

        // A large payload would leave too much of a shared chunk unused.
        if (bytes > NewPieceBytes / 2) { return PlaceLarge(bytes); }
        if (bytes > _piece.Length - _used) { BeginPiece(bytes); }
        _placed = bytes;
        return _piece.AsMemory(_used, bytes);
    }

    /// <summary>Keeps the last allocation until the log drops the entry at this index.</summary>
    public void Keep(LogIndex index)
    {
        if (_placed == 0 && _large is null) { return; }
        _used += _placed;
        _placed = 0;
        _last = LogIndex.Max(_last, index); // Another leader may overwrite an entry, so an index can be used twice.
        if (_large is not null) { _full.Enqueue((_large, _last)); }
        _large = null;
    }

    /// <summary>Frees the chunks whose entries the log has dropped, up to this index.</summary>
    public void Forget(LogIndex through)
    {
        while (_full.TryPeek(out (byte[] Piece, LogIndex Last) full) && full.Last <= through)
        {
            _full.Dequeue();
            if (full.Piece.Length > pieceBytes / 2) { spare.Give(full.Piece); }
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
        if (_piece.Length == pieceBytes) { spare.Give(_piece); }
        (_piece, _used) = ([], 0);
    }

    private void DropPlaced()
    {
        if (_large is not null) { spare.Give(_large); }
        (_large, _placed) = (null, 0);
    }

    private Memory<byte> PlaceLarge(int bytes)
    {
        if (NewPieceBytes < pieceBytes || bytes > MaxPooledPieces * pieceBytes)
        {
            return ByteArrays.AllocateUninitialized(bytes);
        }

        // Eight sizes for each power of two waste at most an eighth.
        int step = Math.Max(1, (1 << BitOperations.Log2((uint)bytes)) / 8);
        _large = spare.Take((bytes + step - 1) / step * step);
        return _large.AsMemory(0, bytes);
    }

    private void BeginPiece(int leastBytes)
    {
        int bytes = Math.Min(NewPieceBytes, Math.Max(2 * Math.Max(_piece.Length, leastBytes), FirstPieceBytes));
        if (_used > 0) { _full.Enqueue((_piece, _last)); }
        _piece = bytes == pieceBytes ? spare.Take(bytes) : ByteArrays.Allocate(bytes);
        _used = 0;
    }
}

/// <summary>
/// A loop's pool of payload chunks. A flush frees many chunks at once, and the logs soon need them again.
/// </summary>
/// <param name="overwrites">See <see cref="NodeConfig.OverwritesFreedPayloads"/>.</param>
internal sealed class SparePieces(bool overwrites)
{
    private const byte Nothing = 0xDD; // Poison, so that a late reader finds no valid payload.

    private readonly List<byte[]> _pieces = []; // The oldest comes first.
    private int _stale; // The number of chunks that have been in the pool since the last trim.

    public int Count => _pieces.Count;

    /// <summary>Returns a chunk of this size with arbitrary contents.</summary>
    public byte[] Take(int bytes)
    {
        for (int i = _pieces.Count - 1; i >= 0; i--)
        {
            if (_pieces[i].Length == bytes) { return Remove(i); }
        }

        // A new chunk replaces spare ones, so the total never exceeds the peak size of the logs.
        for (int freed = 0; freed < bytes && _pieces.Count > 0;) { freed += Remove(0).Length; }
        return ByteArrays.AllocateUninitialized(bytes);
    }

    public void Give(byte[] piece)
    {
        if (overwrites) { piece.AsSpan().Fill(Nothing); }
        _pieces.Add(piece);
    }

    /// <summary>Drops the chunks that have not been used since the last call.</summary>
    public void Trim()
    {
        _pieces.RemoveRange(0, _stale);
        _stale = _pieces.Count;
    }

    private byte[] Remove(int index)
    {
        byte[] piece = _pieces[index];
        _pieces.RemoveAt(index);
        if (index < _stale) { _stale--; }
        return piece;
    }
}
