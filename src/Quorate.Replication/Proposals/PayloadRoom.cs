using Quorate.Core;

namespace Quorate.Replication;

/*
 * Memory for the payloads of the entries that a leader proposes. The log keeps an entry until it is applied and in the engine's files, and nothing reads a payload after that: what goes
 * to the log's file and to peers is copied when the entry is taken from Raft. So the memory is used again, and a steady stream of commands makes no garbage.
 */
internal sealed class PayloadRoom(SparePieces spare, int pieceBytes)
{
    private const int FirstPieceBytes = 4096; // Most groups of a node with many have little in their log.

    private readonly Queue<(byte[] Piece, LogIndex Last)> _full = [];
    private byte[] _piece = [];
    private int _used;
    private int _placed;
    private LogIndex _last;

    /// <summary>Limits the next pieces while memory is short. Smaller pieces are not used again.</summary>
    public int MaxNewPieceBytes { get; set; } = int.MaxValue;

    private int NewPieceBytes => Math.Min(pieceBytes, MaxNewPieceBytes);

    /// <summary>Returns memory for a payload. Without <see cref="Keep"/> the next one takes its place.</summary>
    public Memory<byte> Place(int bytes)
    {
        _placed = 0;

        // A large payload would leave too much of a piece unused.
        if (bytes > NewPieceBytes / 2) { return ByteArrays.AllocateUninitialized(bytes); }
        if (bytes > _piece.Length - _used) { BeginPiece(bytes); }
        _placed = bytes;
        return _piece.AsMemory(_used, bytes);
    }

    /// <summary>The payload placed last is that of this entry: it stays until the entry is forgotten.</summary>
    public void Keep(LogIndex index)
    {
        if (_placed == 0) { return; }
        _used += _placed;
        _placed = 0;
        _last = LogIndex.Max(_last, index); // An entry may be replaced, by another leader's, and its index used again.
    }

    /// <summary>The log has forgotten all entries up to here.</summary>
    public void Forget(LogIndex through)
    {
        while (_full.TryPeek(out (byte[] Piece, LogIndex Last) full) && full.Last <= through)
        {
            _full.Dequeue();
            if (full.Piece.Length == pieceBytes) { spare.Give(full.Piece); }
        }
    }

    /// <summary>The log has forgotten all entries up to here, and nothing is proposed for a while: no room is kept for the next, if there is nothing else in it.</summary>
    public void Rest(LogIndex through)
    {
        Forget(through);
        if (_full.Count > 0 || _last > through) { return; }
        if (_piece.Length == pieceBytes) { spare.Give(_piece); }
        (_piece, _used, _placed) = ([], 0, 0);
    }

    private void BeginPiece(int leastBytes)
    {
        int bytes = Math.Min(NewPieceBytes, Math.Max(2 * Math.Max(_piece.Length, leastBytes), FirstPieceBytes));
        if (_used > 0) { _full.Enqueue((_piece, _last)); }
        _piece = bytes == pieceBytes && spare.Take() is { } used ? used : ByteArrays.Allocate(bytes);
        _used = 0;
    }
}

/// <summary>Pieces that the logs of a node need no more and will need again: after a flush many are free at once.</summary>
/// <param name="overwrites">See <see cref="NodeConfig.OverwritesFreedPayloads"/>.</param>
internal sealed class SparePieces(bool overwrites)
{
    private const byte Nothing = 0xDD; // Whoever reads a payload too late must not find something that looks like one.

    private readonly Stack<byte[]> _pieces = [];
    private int _least;

    public int Count => _pieces.Count;

    /// <summary>A piece, or null if there is none.</summary>
    public byte[]? Take()
    {
        byte[]? piece = _pieces.TryPop(out byte[]? spare) ? spare : null;
        _least = Math.Min(_least, _pieces.Count);
        return piece;
    }

    public void Give(byte[] piece)
    {
        if (overwrites) { piece.AsSpan().Fill(Nothing); }
        _pieces.Push(piece);
    }

    /// <summary>Lets go of the pieces that nobody has needed since the last time.</summary>
    public void Trim()
    {
        for (; _least > 0; _least--) { _pieces.Pop(); }
        _least = _pieces.Count;
    }
}
