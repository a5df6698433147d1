using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Quorate.Node.Encryption;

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

        _last.Append(bytes);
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
        lock (_lock)
        {
            while (true)
            {
                if (_pieces.TryPeek(out Piece? next) && next.Read < next.Written)
                {
                    piece = next;
                    break;
                }

                if (_pieces.Count > 1) { _pieces.Dequeue().Dispose(); }
                else if (_failure is not null) { throw _failure; }
                else if (_isEnded) { return 0; }
                else { Monitor.Wait(_lock); }
            }
        }

        int count = piece.Take(to);
        lock (_lock) { piece.Read += count; }
        return count;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            foreach (Piece piece in _pieces) { piece.Dispose(); }
        }
    }

    // The file consists of records, each a length and encrypted bytes. Its key exists only in memory.
    private sealed class Piece : IDisposable
    {
        private const int MaxRecordBytes = 64 * 1024;
        private const int HeadBytes = sizeof(int) + FileKey.Overhead;

        private readonly FileKey _key = new([], RandomNumberGenerator.GetBytes(32));
        private readonly byte[] _output = new byte[HeadBytes + MaxRecordBytes];
        private readonly byte[] _input = new byte[HeadBytes + MaxRecordBytes];
        private readonly SafeFileHandle _file;
        private Memory<byte> _decrypted;
        private long _writeOffset;
        private long _readOffset;

        public Piece()
        {
            string path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
            _file = File.OpenHandle(
                path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            File.Delete(path); // It lives as long as it is open, so that nothing is left behind however we end.
        }

        public long Written { get; set; }

        public long Read { get; set; }

        public void Append(ReadOnlySpan<byte> bytes)
        {
            Span<byte> nonce = stackalloc byte[FileKey.NonceBytes];
            while (!bytes.IsEmpty)
            {
                int count = Math.Min(bytes.Length, MaxRecordBytes);
                Span<byte> record = _output.AsSpan(0, HeadBytes + count);
                BinaryPrimitives.WriteInt32LittleEndian(record, count);
                RandomNumberGenerator.Fill(nonce);
                _key.Encrypt(nonce, bytes[..count], [], record[sizeof(int)..]);
                RandomAccess.Write(_file, record, _writeOffset);
                _writeOffset += record.Length;
                bytes = bytes[count..];
            }
        }

        // The caller knows that unread bytes exist.
        public int Take(Span<byte> to)
        {
            if (_decrypted.IsEmpty) { _decrypted = ReadRecord(); }
            int count = Math.Min(to.Length, _decrypted.Length);
            _decrypted.Span[..count].CopyTo(to);
            _decrypted = _decrypted[count..];
            return count;
        }

        public void Dispose()
        {
            _file.Dispose();
            _key.Dispose();
        }

        private Memory<byte> ReadRecord()
        {
            RandomAccess.Read(_file, _input.AsSpan(0, sizeof(int)), _readOffset);
            int count = Math.Clamp(BinaryPrimitives.ReadInt32LittleEndian(_input), 0, MaxRecordBytes);
            Span<byte> record = _input.AsSpan(0, HeadBytes + count);
            _readOffset += RandomAccess.Read(_file, record, _readOffset);
            return _key.TryDecrypt(record[sizeof(int)..], [], record[HeadBytes..])
                ? _input.AsMemory(HeadBytes, count)
                : throw new IOException("a temporary file is damaged; check the disk of TMPDIR");
        }
    }
}
