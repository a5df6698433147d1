using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>A read-ahead buffer for a job that reads a whole file block by block.</summary>
internal sealed class ReadAhead
{
    private const int Bytes = 64 * 1024; // Larger reads gain nothing.

    private byte[] _bytes = [];
    private IFile? _file;
    private long _offset;
    private int _count;

    // Returns bytes of a file, and refills the buffer from their offset if necessary. Returns false if they exceed the
    // buffer or the file, or if the read fails.
    public bool TryRead(IFile file, long offset, int length, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        if (length > Bytes) { return false; }
        if (file != _file || offset < _offset || offset + length > _offset + _count)
        {
            int room = (int)Math.Min(Bytes, file.Length);
            if (_bytes.Length < room) { _bytes = ByteArrays.Allocate(room); }
            _file = null;
            try { _count = file.Read(offset, _bytes); }
            catch (IOException e) when (e is DiskException or CorruptFileException)
            {
                return false; // The bad part may lie beyond the requested bytes.
            }

            _file = file;
            _offset = offset;
            if (length > _count) { return false; }
        }

        bytes = _bytes.AsSpan((int)(offset - _offset), length);
        return true;
    }
}
