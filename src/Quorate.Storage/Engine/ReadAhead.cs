using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>Part of a file, read at once because a merge wants all of it, block by block.</summary>
internal sealed class ReadAhead
{
    private const int Bytes = 64 * 1024; // Some twenty blocks: more of them at once save nothing.

    private byte[] _bytes = [];
    private IFile? _file;
    private long _offset;
    private int _count;

    // Bytes of a file, from what is at hand or with all that follows them. False if they are too many, or if the file ends before.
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
                return false; // What cannot be read may lie behind what is asked for.
            }

            _file = file;
            _offset = offset;
            if (length > _count) { return false; }
        }

        bytes = _bytes.AsSpan((int)(offset - _offset), length);
        return true;
    }
}
