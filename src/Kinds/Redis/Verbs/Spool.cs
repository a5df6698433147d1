using Microsoft.Win32.SafeHandles;

namespace Quorate.Redis.Verbs;

/// <summary>Bytes on their way from one thread to another, kept in files without a name: who sends never waits for who applies, however much it is, and memory stays small.</summary>
/// <remarks>A Redis drops a replica that does not take what it sends: some hundred megabytes wait there at most.</remarks>
/// <param name="pieceBytes">Of a file, which is gone once it was read.</param>
internal sealed class Spool(long pieceBytes = 64 * 1024 * 1024) : IDisposable
{
    private readonly object _lock = new();
    private readonly Queue<Piece> _pieces = [];
    private Piece? _last;
    private Exception? _failure;
    private bool _isEnded;

    /// <summary>Bytes that were written.</summary>
    public long Written { get; private set; }

    /// <summary>True if there is something to be read.</summary>
    public bool HasMore
    {
        get { lock (_lock) { return _pieces.Any(static piece => piece.Read < piece.Written); } }
    }

    /// <summary>Adds bytes.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (_last is null || _last.Written >= pieceBytes)
        {
            _last = new Piece();
            lock (_lock) { _pieces.Enqueue(_last); }
        }

        RandomAccess.Write(_last.File, bytes, _last.Written);
        lock (_lock)
        {
            _last.Written += bytes.Length;
            Written += bytes.Length;
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Nothing more comes.</summary>
    /// <param name="failure">Why, if that is not as it should be; who reads gets it.</param>
    public void End(Exception? failure = null)
    {
        lock (_lock)
        {
            (_isEnded, _failure) = (true, failure);
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Waits for bytes, but not for long.</summary>
    public void Wait(TimeSpan most)
    {
        lock (_lock)
        {
            if (!HasMore && !_isEnded) { Monitor.Wait(_lock, most); }
            if (!HasMore && _failure is not null) { throw _failure; }
        }
    }

    /// <summary>Reads some bytes, once there are any; none at the end.</summary>
    public int Read(Span<byte> to)
    {
        Piece piece;
        int count;
        lock (_lock)
        {
            while (true)
            {
                if (_pieces.TryPeek(out Piece? next) && next.Read < next.Written)
                {
                    piece = next;
                    break;
                }

                if (_pieces.Count > 1) { _pieces.Dequeue().File.Dispose(); }
                else if (_failure is not null) { throw _failure; }
                else if (_isEnded) { return 0; }
                else { Monitor.Wait(_lock); }
            }

            count = (int)Math.Min(to.Length, piece.Written - piece.Read);
        }

        count = RandomAccess.Read(piece.File, to[..count], piece.Read);
        lock (_lock) { piece.Read += count; }
        return count;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            foreach (Piece piece in _pieces) { piece.File.Dispose(); }
        }
    }

    private sealed class Piece
    {
        public Piece()
        {
            string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
            File = System.IO.File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            System.IO.File.Delete(path); // It lives as long as it is open, so that nothing is left behind however we end.
        }

        public SafeFileHandle File { get; }

        public long Written { get; set; }

        public long Read { get; set; }
    }
}
