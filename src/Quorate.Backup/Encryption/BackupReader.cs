using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>Reads the plaintext of a backup's file. It returns no byte of a segment that is not authentic.</summary>
internal sealed class BackupReader : SequentialStream
{
    private readonly Stream _file;
    private readonly string _path;
    private readonly BackupCipher? _cipher;
    private readonly byte[] _segment;
    private ReadOnlyMemory<byte> _unread;
    private bool _hasEnded;

    /// <param name="file">The file, which this object owns.</param>
    /// <param name="start">The bytes that were already read from it: the header, if there is a key.</param>
    /// <param name="key">The key that the header names; null if the file is not encrypted.</param>
    /// <param name="context">The context with which it was encrypted.</param>
    /// <param name="path">The file, for messages.</param>
    public BackupReader(Stream file, byte[] start, MasterKey? key, string context, string path)
    {
        (_file, _path, Key) = (file, path, key);
        _cipher = key is null ? null : new(key, start, context);
        _segment = key is null ? [] : new byte[BackupCipher.SegmentBytes + BackupCipher.TagBytes];
        _unread = key is null ? start : default;
    }

    /// <summary>The key of the file; null if it is not encrypted.</summary>
    public MasterKey? Key { get; }

    public override bool CanRead => true;

    public override bool CanWrite => false;

    /// <summary>Reads the bytes that hold the header if the file is encrypted.</summary>
    public static async Task<byte[]> ReadStartAsync(Stream file, CancellationToken stop)
    {
        byte[] start = new byte[BackupCipher.HeaderBytes];
        return start[..await file.ReadAtLeastAsync(start, start.Length, throwOnEndOfStream: false, stop)];
    }

    /// <inheritdoc cref="ReadStartAsync"/>
    public static byte[] ReadStart(Stream file)
    {
        byte[] start = new byte[BackupCipher.HeaderBytes];
        return start[..file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)];
    }

    public override int Read(Span<byte> buffer)
    {
        if (!_unread.IsEmpty || _hasEnded) { return Take(buffer); }
        if (_cipher is null) { return _file.Read(buffer); }
        Decrypt(_cipher, _file.ReadAtLeast(_segment, _segment.Length, throwOnEndOfStream: false));
        return Take(buffer);
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (!_unread.IsEmpty || _hasEnded) { return Take(buffer.Span); }
        if (_cipher is null) { return await _file.ReadAsync(buffer, cancellationToken); }
        Decrypt(
            _cipher,
            await _file.ReadAtLeastAsync(_segment, _segment.Length, throwOnEndOfStream: false, cancellationToken));
        return Take(buffer.Span);
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _cipher?.Dispose();
            _file.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Decrypt(BackupCipher cipher, int length)
    {
        bool isLast = length < _segment.Length;
        if (length < BackupCipher.TagBytes || !cipher.TryDecrypt(_segment.AsSpan(0, length)))
        {
            throw new CorruptFileException(
                _path, BackupCipher.HeaderBytes + (cipher.Number * _segment.Length),
                length < BackupCipher.TagBytes ? "it is truncated, because its last encrypted segment is missing"
                : isLast ? "its last encrypted segment fails authentication, so the file is truncated or modified"
                : $"encrypted segment {cipher.Number} fails authentication, so it is modified or out of order");
        }

        (_unread, _hasEnded) = (_segment.AsMemory(0, length - BackupCipher.TagBytes), isLast);
    }

    private int Take(Span<byte> buffer)
    {
        int count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }
}
