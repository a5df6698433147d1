using System.Numerics;
using Quorate.Core;

namespace Quorate.Replication;

/*
 * Memory for the payloads of the entries that a leader proposes. The log keeps an entry until it is applied and in the engine's files, and nothing reads a payload after that: what goes
 * to the log's file and to peers is copied when the entry is taken from Raft. So the memory is used again, and a steady stream of commands makes no garbage.
 */
internal sealed class PayloadRoom(SparePieces spare, int pieceBytes)
{
    private const int FirstPieceBytes = 4096; // Most groups of a node with many have little in their log.
    private const int MaxPooledPieces = 5; // A payload of more pieces is rare, so its memory is not used again.

    private readonly Queue<(byte[] Piece, LogIndex Last)> _full = [];
    private byte[] _piece = [];
    private byte[]? _large; // The piece of a large payload that is placed, but not kept yet.
    private int _used;
    private int _placed;
    private LogIndex _last;

    /// <summary>Limits the next pieces while memory is short. Small pieces are not used again.</summary>
    public int MaxNewPieceBytes { get; set; } = int.MaxValue;

    private int NewPieceBytes => Math.Min(pieceBytes, MaxNewPieceBytes);

    /// <summary>Returns memory for a payload. Without <see cref="Keep"/> the next one takes its place.</summary>
    public Memory<byte> Place(int bytes)
    {
        DropPlaced();

        // A large payload would leave too much of a piece unused.
        if (bytes > NewPieceBytes / 2) { return PlaceLarge(bytes); }
        if (bytes > _piece.Length - _used) { BeginPiece(bytes); }
        _placed = bytes;
        return _piece.AsMemory(_used, bytes);
    }

    /// <summary>The payload placed last is that of this entry: it stays until the entry is forgotten.</summary>
    public void Keep(LogIndex index)
    {
        if (_placed == 0 && _large is null) { return; }
        _used += _placed;
        _placed = 0;
        _last = LogIndex.Max(_last, index); // An entry may be replaced, by another leader's, and its index used again.
        if (_large is not null) { _full.Enqueue((_large, _last)); }
        _large = null;
    }

    /// <summary>The log has forgotten all entries up to here.</summary>
    public void Forget(LogIndex through)
    {
        while (_full.TryPeek(out (byte[] Piece, LogIndex Last) full) && full.Last <= through)
        {
            _full.Dequeue();
            if (full.Piece.Length > pieceBytes / 2) { spare.Give(full.Piece); }
        }
    }

    /// <summary>The log has forgotten all entries up to here, and nothing is proposed for a while: no room is kept for the next, if there is nothing else in it.</summary>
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

/// <summary>Pieces that the logs of a node need no more and will need again: after a flush many are free at once.</summary>
/// <param name="overwrites">See <see cref="NodeConfig.OverwritesFreedPayloads"/>.</param>
internal sealed class SparePieces(bool overwrites)
{
    private const byte Nothing = 0xDD; // Whoever reads a payload too late must not find something that looks like one.

    private readonly List<byte[]> _pieces = []; // The oldest comes first.
    private int _stale; // So many of them were here at the last trim.

    public int Count => _pieces.Count;

    /// <summary>Returns a piece of this size with arbitrary contents.</summary>
    public byte[] Take(int bytes)
    {
        for (int i = _pieces.Count - 1; i >= 0; i--)
        {
            if (_pieces[i].Length == bytes) { return Remove(i); }
        }

        // A new piece replaces spare ones, so all pieces together never exceed what the logs once held.
        for (int freed = 0; freed < bytes && _pieces.Count > 0;) { freed += Remove(0).Length; }
        return ByteArrays.AllocateUninitialized(bytes);
    }

    public void Give(byte[] piece)
    {
        if (overwrites) { piece.AsSpan().Fill(Nothing); }
        _pieces.Add(piece);
    }

    /// <summary>Lets go of the pieces that nobody has needed since the last time.</summary>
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
