using System.Globalization;
using Quorate.Core;

namespace Quorate.Storage.Wal;

/// <summary>
/// Reads the batches of one write-ahead log segment through a sliding buffer, so that a large file takes little memory.
/// </summary>
internal sealed class SegmentReader : IDisposable
{
    private const string Suffix = ".wal";

    private readonly IFile _file;
    private readonly ulong _sequence;
    private readonly BatchCipher? _cipher;
    private byte[] _window = [];
    private long _windowOffset;
    private int _windowLength;

    public SegmentReader(IFileSystem files, string path, ulong sequence)
    {
        _file = files.Open(path, OpenMode.Read);
        _sequence = sequence;
        _cipher = BatchCipher.CreateIfEncrypted(files);
        Path = path;
        Length = _file.Length;
    }

    public string Path { get; }

    public bool IsEncrypted => _cipher is not null;

    /// <summary>The batch format version that this reader accepts.</summary>
    public ushort Version => IsEncrypted ? BatchHeader.EncryptedVersion : BatchHeader.CurrentVersion;

    /// <summary>The distance from the start of a batch to its first record.</summary>
    public int RecordsOffset => BatchHeader.Bytes + (IsEncrypted ? IRecordCipher.Overhead : 0);

    /// <summary>The minimum size of a read. Default: 1 MiB.</summary>
    public int WindowBytes { get; init; } = 1024 * 1024;

    /// <summary>Length of the file in bytes.</summary>
    public long Length { get; }

    /// <summary>Returns the file name of the segment with the given sequence number.</summary>
    public static string FileNameOf(ulong sequence) => sequence.ToString("x16", CultureInfo.InvariantCulture) + Suffix;

    /// <summary>
    /// Parses a segment's file name. Returns true only for names that <see cref="FileNameOf"/> produces.
    /// </summary>
    public static bool TryParseName(string name, out ulong sequence)
    {
        sequence = 0;
        return name.Length == 20
            && name.EndsWith(Suffix, StringComparison.Ordinal)
            && ulong.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out sequence)
            && sequence > 0
            && FileNameOf(sequence) == name;
    }

    /// <summary>
    /// Returns the requested bytes of the file, or fewer bytes if the file ends earlier. The result is valid until the
    /// next call.
    /// </summary>
    public ReadOnlySpan<byte> ReadBytes(long offset, int count)
    {
        count = (int)Math.Clamp(Length - offset, 0, count);
        if (offset < _windowOffset || offset + count > _windowOffset + _windowLength)
        {
            int readLength = (int)Math.Min(Math.Max(WindowBytes, count), Length - offset);
            if (_window.Length < readLength) { _window = ByteArrays.Allocate(readLength); }
            _windowOffset = offset;
            _windowLength = _file.Read(offset, _window.AsSpan(0, readLength));
            count = Math.Min(count, _windowLength);
        }

        return _window.AsSpan((int)(offset - _windowOffset), count);
    }

    /// <summary>
    /// Returns true if a valid header is at the offset, and the header records this segment and offset as its position.
    /// The batch's records may still be damaged.
    /// </summary>
    /// <param name="offset">A multiple of the sector size.</param>
    /// <param name="logId">The id of the log to which the header must belong; null if the id is not known yet.</param>
    /// <param name="header">The header.</param>
    public bool TryReadHeader(long offset, ulong? logId, out BatchHeader header) =>
        BatchHeader.TryRead(ReadBytes(offset, BatchHeader.Bytes), out header)
            && header.Position == new WalPosition(_sequence, (uint)offset)
            && (logId is null || header.LogId == logId);

    /// <summary>Reads and verifies a batch, without decrypting it.</summary>
    /// <returns>The defect at this offset, or null if the batch is valid.</returns>
    public string? ReadBatch(long offset, ulong? logId, out BatchHeader header, out ReadOnlySpan<byte> body)
    {
        body = default;
        header = default;
        if (offset + BatchHeader.Bytes > Length) { return "the segment ends here"; }
        if (!TryReadHeader(offset, logId, out header)) { return "there is no batch header of this segment"; }
        if (header.BodyBytes > Length - offset - BatchHeader.Bytes)
        {
            return $"a batch of {header.BodyBytes} bytes runs past the end of the segment";
        }

        body = ReadBytes(offset + BatchHeader.Bytes, (int)header.BodyBytes);
        if (body.Length < header.BodyBytes || Crc32C.Compute(body) != header.BodyCrc)
        {
            return "a batch's checksum does not match";
        }

        return header.Version == Version
            ? null
            : $"a batch has format version {header.Version}; this program reads {Version}";
    }

    /// <summary>Like <see cref="ReadBatch"/>, but also decrypts the records.</summary>
    /// <remarks>
    /// A torn write cannot produce a valid checksum together with an invalid authentication tag, so a failed
    /// authentication always means corruption. Recovery must therefore use <see cref="ReadBatch"/> to find the end of
    /// the log, and this method only where every defect counts as corruption.
    /// </remarks>
    public string? ReadRecords(long offset, ulong? logId, out BatchHeader header, out ReadOnlySpan<byte> records)
    {
        string? defect = ReadBatch(offset, logId, out header, out records);
        if (defect is not null || _cipher is null) { return defect; }
        return _cipher.TryDecrypt(header, records, out records) ? null : "an encrypted batch fails authentication";
    }

    public void Dispose()
    {
        _file.Dispose();
        _cipher?.Dispose();
    }
}
