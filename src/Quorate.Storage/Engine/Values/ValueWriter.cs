using K4os.Compression.LZ4;
using Quorate.Core;

namespace Quorate.Storage.Engine;

/// <summary>
/// Writes a value file (a blob file), which stores long values outside the tables. The file is part of the store only
/// once a table in the manifest points into it.
/// </summary>
internal sealed class ValueWriter : IDisposable
{
    // The number of bytes that are buffered before each write to the file system.
    private const int BufferBytes = 256 * 1024;

    // Values of at least this size bypass the buffer. Copying a smaller value is cheaper than two system calls.
    private const int MinDirectBytes = 128 * 1024;

    private readonly IFile _file;
    private readonly ByteWriter _pending = new(BufferBytes + (BufferBytes / 4));
    private readonly ByteWriter _compressed = new();
    private readonly CompressionBackoff _backoff = new();
    private readonly ByteWriter? _hashes;
    private long _written;

    public ValueWriter(IFileSystem files, string directory, ulong number, bool hasHashes = false)
    {
        Number = number;
        _file = files.Open(EngineFiles.PathOf(directory, ValueFormat.NameOf(number)), OpenMode.Create);
        ValueFormat.WriteHeader(_pending, number, hasHashes);
        _hashes = hasHashes ? new() : null;
    }

    public ulong Number { get; }

    public long Bytes => _written + _pending.Length;

    // Adds a value, and compresses it if that saves more than an eighth of its size. After repeated attempts that saved
    // too little, CompressionBackoff skips some attempts. The file does not record whether a value is compressed, so
    // the caller must set the pointer's LargeLength to the original length.
    public ValuePointer AddCompressed(ReadOnlySpan<byte> value)
    {
        if (!_backoff.ShouldTry()) { return Add(value); }
        _compressed.Clear();
        int length = LZ4Codec.Encode(value, _compressed.Reserve(value.Length - 1 - (value.Length / 8)));
        _backoff.Report(length > 0);
        return length > 0 ? Add(_compressed.Written[..length], RowHash.OfValue(value)) : Add(value);
    }

    // Adds the bytes unchanged. If the bytes are compressed, the caller must pass the hash of the uncompressed value.
    public ValuePointer Add(ReadOnlySpan<byte> value, ulong? hash = null)
    {
        if (_hashes is not null && Bytes <= uint.MaxValue)
        {
            _hashes.U32((uint)Bytes);
            _hashes.U64(hash ?? RowHash.OfValue(value));
        }

        return Append(value);
    }

    private ValuePointer Append(ReadOnlySpan<byte> value)
    {
        long offset = Bytes;
        ValueFormat.WritePrefix(_pending, Number, offset, value);
        if (value.Length >= MinDirectBytes)
        {
            WritePending();
            Write(value);
        }
        else
        {
            _pending.Raw(value);
            if (_pending.Length >= BufferBytes) { WritePending(); }
        }

        return new(Number, offset, value.Length);
    }

    // Writes the hashes and any buffered bytes, syncs the file and returns its length. The file's directory entry is
    // durable only after the directory is synced.
    public long Finish()
    {
        if (_hashes is not null) { AppendHashes(_hashes); }
        WritePending();
        _file.Sync();
        return _written;
    }

    public void Dispose() => _file.Dispose();

    private void AppendHashes(ByteWriter hashes)
    {
        long start = Bytes;
        for (int at = 0; at < hashes.Length; at += ValueHashes.PageBytes)
        {
            Append(hashes.Written.Slice(at, Math.Min(ValueHashes.PageBytes, hashes.Length - at)));
        }

        hashes.Clear();
        hashes.U64((ulong)start);
        Append(hashes.Written);
    }

    private void WritePending()
    {
        Write(_pending.Written);
        _pending.Clear();
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _file.Write(_written, bytes);
        _written += bytes.Length;
    }
}
