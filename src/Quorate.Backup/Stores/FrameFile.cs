using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>Builds a file of checksummed frames in memory. Packs.md has the format.</summary>
internal sealed class FrameWriter
{
    /// <summary>A frame ends after the item that reaches this length.</summary>
    public const int FrameBytes = 64 * 1024;

    /// <summary>The length and the checksum before each frame.</summary>
    public const int PrefixBytes = 8;

    private const int WriteBytes = 1024 * 1024;

    private readonly ByteWriter _bytes = new();
    private int _start = -1;
    private uint _checksum;

    /// <summary>Takes the content of the current frame.</summary>
    public ByteWriter Frame
    {
        get
        {
            if (_start >= 0) { return _bytes; }
            _start = _bytes.Length;
            _bytes.U64(0);
            return _bytes;
        }
    }

    /// <summary>The bytes that wait for <see cref="FlushAsync"/>.</summary>
    public ReadOnlySpan<byte> Pending => _bytes.Written;

    /// <summary>Begins a file with a label that says what it is.</summary>
    public void Begin(string label)
    {
        _checksum = 0;
        Frame.Raw(Encoding.ASCII.GetBytes(label));
        EndFrame();
    }

    /// <summary>Ends the current frame if it is full.</summary>
    public void EndItem()
    {
        if (_bytes.Length - _start >= FrameBytes) { EndFrame(); }
    }

    /// <summary>Ends the current frame, if there is one.</summary>
    public void EndFrame()
    {
        if (_start < 0) { return; }
        ReadOnlySpan<byte> content = _bytes.Written[(_start + PrefixBytes)..];
        Span<byte> prefix = _bytes.Patch(_start, PrefixBytes);
        BinaryPrimitives.WriteInt32LittleEndian(prefix, content.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(prefix[4..], _checksum = Crc32C.Append(_checksum, content));
        _start = -1;
    }

    /// <summary>Ends the file with an empty frame.</summary>
    public void End()
    {
        EndFrame();
        _ = Frame;
        EndFrame();
    }

    /// <summary>Writes the pending bytes, between two frames.</summary>
    public async Task FlushAsync(Stream to, CancellationToken stop)
    {
        for (int at = 0; at < _bytes.Length; at += WriteBytes)
        {
            await to.WriteAsync(_bytes.WrittenMemory.Slice(at, Math.Min(WriteBytes, _bytes.Length - at)), stop);
        }

        _bytes.Clear();
    }
}

/// <summary>Reads what a <see cref="FrameWriter"/> wrote. Any damage is a <see cref="CorruptFileException"/>.</summary>
internal sealed class FrameReader : IDisposable
{
    private const int MaxFrameBytes = 144 * 1024 * 1024; // As in a dump.

    private readonly Stream _file;
    private readonly string _path;
    private readonly string? _sha256;
    private readonly IncrementalHash? _hash;
    private readonly byte[] _prefix = new byte[FrameWriter.PrefixBytes];
    private byte[] _buffer = [];
    private uint _checksum;
    private long _offset;

    private FrameReader(Stream file, string path, string? sha256)
    {
        (_file, _path, _sha256) = (file, path, sha256);
        _hash = sha256 is null ? null : IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    }

    /// <summary>The key of the file; null if it is not encrypted.</summary>
    public MasterKey? Key => (_file as BackupReader)?.Key;

    /// <summary>Opens a file that must have a label, and a SHA-256 if one is given.</summary>
    public static async Task<FrameReader> OpenAsync(
        IBackupStore store, string name, string label, string? sha256, CancellationToken stop)
    {
        var file = new FrameReader(
            await BackupShelf.OpenAsync(store, name, stop), BackupShelf.PathOf(store, name), sha256);
        try
        {
            return Ascii.Equals((await file.ReadAsync(stop)).Span, label)
                ? file
                : throw file.Damaged("it has the content of another file, or a newer format");
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Returns the next frame, which is valid until the next call. The last one is empty.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(CancellationToken stop)
    {
        await FillAsync(_prefix, stop);
        int length = BinaryPrimitives.ReadInt32LittleEndian(_prefix);
        if (length is < 0 or > MaxFrameBytes) { throw Damaged("no frame begins here"); }

        // Many files are open at once, so none keeps the buffer of a large row.
        byte[] buffer = length <= _buffer.Length ? _buffer : new byte[length + 4096];
        if (length <= 2 * FrameWriter.FrameBytes) { _buffer = buffer; }
        Memory<byte> frame = buffer.AsMemory(0, length);
        if (length > 0) { await FillAsync(frame, stop); }
        _checksum = Crc32C.Append(_checksum, frame.Span);
        if (_checksum != BinaryPrimitives.ReadUInt32LittleEndian(_prefix.AsSpan(4)))
        {
            throw Damaged("the checksum of a frame does not match");
        }

        _offset += _prefix.Length + length;
        if (length > 0) { return frame; }
        if (await _file.ReadAsync(_prefix, stop) > 0) { throw Damaged("it continues after its end"); }
        return _hash is null || Convert.ToHexStringLower(_hash.GetHashAndReset()) == _sha256
            ? frame
            : throw Damaged("its SHA-256 does not match the manifest");
    }

    /// <summary>Verifies the remaining frames.</summary>
    public async Task ReadToEndAsync(CancellationToken stop)
    {
        while (!(await ReadAsync(stop)).IsEmpty) { stop.ThrowIfCancellationRequested(); }
    }

    /// <summary>Describes damage at the current position.</summary>
    public CorruptFileException Damaged(string defect) => new(_path, _offset, defect);

    /// <inheritdoc/>
    public void Dispose()
    {
        _hash?.Dispose();
        _file.Dispose();
    }

    private async ValueTask FillAsync(Memory<byte> bytes, CancellationToken stop)
    {
        int count = await _file.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop);
        if (count < bytes.Length) { throw Damaged("it is cut off"); }
        _hash?.AppendData(bytes.Span);
    }
}
