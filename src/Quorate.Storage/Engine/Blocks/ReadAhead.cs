using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>A read-ahead buffer for a job that reads a whole file block by block.</summary>
internal sealed class ReadAhead
{
    private const int BufferBytes = 64 * 1024; // Larger reads gain nothing.

    private byte[] _buffer = [];
    private IFile? _file;
    private long _offset;
    private int _count;

    // Returns bytes of a file, and refills the buffer from their offset if necessary. Returns false if the requested
    // bytes exceed the buffer or the file, or if the read fails.
    public bool TryRead(IFile file, long offset, int length, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        if (length > BufferBytes) { return false; }
        if (file != _file || offset < _offset || offset + length > _offset + _count)
        {
            int bufferSize = (int)Math.Min(BufferBytes, file.Length);
            if (_buffer.Length < bufferSize) { _buffer = ByteArrays.Allocate(bufferSize); }
            _file = null;
            try { _count = file.Read(offset, _buffer); }
            catch (IOException e) when (e is DiskException or CorruptFileException)
            {
                return false; // The unreadable part may lie beyond the requested bytes.
            }

            _file = file;
            _offset = offset;
            if (length > _count) { return false; }
        }

        bytes = _buffer.AsSpan((int)(offset - _offset), length);
        return true;
    }
}
