using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Node.Encryption;

namespace Quorate.Backup;

/// <summary>Encrypts or decrypts the segments of one file, in order. Encryption.md has the format.</summary>
internal sealed class BackupCipher : IDisposable
{
    /// <summary>The length of a file's header.</summary>
    public const int HeaderBytes = CheckedBytes + sizeof(uint);

    /// <summary>The plaintext in each segment but the last, which has less.</summary>
    public const int SegmentBytes = 64 * 1024;

    /// <summary>The length of the tag that ends each segment.</summary>
    public const int TagBytes = 16;

    private const byte Version = 1;
    private const int VersionAt = 7;
    private const int KeyIdAt = 8;
    private const int SaltAt = 16;
    private const int CheckedBytes = 48;
    private const int NonceBytes = 12;

    private readonly AesGcm _aes;
    private readonly byte[] _header;

    /// <param name="key">The backup key.</param>
    /// <param name="header">The file's header.</param>
    /// <param name="context">Binds the content to a name; empty for a file that may be renamed.</param>
    public BackupCipher(MasterKey key, byte[] header, string context)
    {
        Span<byte> fileKey = stackalloc byte[MasterKey.Length];
        HKDF.DeriveKey(
            HashAlgorithmName.SHA256, key.Bytes, fileKey, header.AsSpan(SaltAt..CheckedBytes),
            Encoding.UTF8.GetBytes($"quorate backup file {context}"));
        (_aes, _header) = (new(fileKey, TagBytes), header);
        CryptographicOperations.ZeroMemory(fileKey);
    }

    /// <summary>The number of the next segment, from 0.</summary>
    public long Number { get; private set; }

    // No manifest, dump, list of chunks or snapshot of etcd begins with these bytes.
    private static ReadOnlySpan<byte> Magic => "\0QRTENC"u8;

    /// <summary>Reads the key id from the first bytes of a file. Returns null if the file is not encrypted.</summary>
    /// <exception cref="CorruptFileException">The header is truncated, damaged or of a newer version.</exception>
    public static ulong? KeyIdIn(ReadOnlySpan<byte> start, string path)
    {
        if (!start.StartsWith(Magic)) { return null; }
        string? defect = start.Length < HeaderBytes ? "it is truncated within its encryption header"
            : BinaryPrimitives.ReadUInt32LittleEndian(start[CheckedBytes..]) != Crc32C.Compute(start[..CheckedBytes])
                ? "the checksum of its encryption header does not match"
            : start[VersionAt] != Version ? "it has a newer encryption format than this version reads"
            : null;
        return defect is null
            ? BinaryPrimitives.ReadUInt64BigEndian(start[KeyIdAt..])
            : throw new CorruptFileException(path, 0, defect);
    }

    /// <summary>Checks that a file without a key id is not an encrypted file that has lost its first bytes.</summary>
    /// <exception cref="CorruptFileException">It is too short, or only the magic of its header is wrong.</exception>
    public static void DemandIntactStart(ReadOnlySpan<byte> start, string path)
    {
        if (start.Length < Magic.Length) { throw new CorruptFileException(path, start.Length, "it is truncated"); }
        if (start.Length < HeaderBytes) { return; }
        byte[] repaired = start[..CheckedBytes].ToArray();
        Magic.CopyTo(repaired);
        if (BinaryPrimitives.ReadUInt32LittleEndian(start[CheckedBytes..]) == Crc32C.Compute(repaired))
        {
            throw new CorruptFileException(path, 0, "the first bytes of its encryption header are wrong");
        }
    }

    /// <summary>The length of the plaintext in a complete file of this length.</summary>
    public static long PlaintextLength(long fileBytes) =>
        fileBytes - HeaderBytes - (TagBytes * (((fileBytes - HeaderBytes) / (SegmentBytes + TagBytes)) + 1));

    /// <summary>Writes one file, with a new salt. The file is complete only if <paramref name="write"/> ends.</summary>
    /// <param name="file">Receives the file.</param>
    /// <param name="key">The backup key; null to write plaintext.</param>
    /// <param name="context">As in the constructor.</param>
    /// <param name="write">Writes the plaintext asynchronously.</param>
    /// <param name="stop">Cancels the last write.</param>
    public static async Task WriteAsync(
        Stream file, MasterKey? key, string context, Func<Stream, Task> write, CancellationToken stop)
    {
        if (key is null)
        {
            await write(file);
            return;
        }

        using var cipher = new BackupCipher(key, NewHeader(key), context);
        byte[] pending = new byte[SegmentBytes];
        int filled = 0;
        await using var plaintext = new CallbackStream((bytes, token) => AppendAsync(bytes, isLast: false, token));
        await write(plaintext);
        await AppendAsync(default, isLast: true, stop);

        // Each call writes to the file once at most, because an upload sizes its buffer by the first write.
        async ValueTask AppendAsync(ReadOnlyMemory<byte> bytes, bool isLast, CancellationToken token)
        {
            int segments = ((filled + bytes.Length) / SegmentBytes) + (isLast ? 1 : 0);
            using IMemoryOwner<byte> output =
                MemoryPool<byte>.Shared.Rent(HeaderBytes + (segments * (SegmentBytes + TagBytes)));
            int length = 0;
            for (int i = 0; i <= segments; i++)
            {
                int count = Math.Min(bytes.Length, SegmentBytes - filled);
                bytes[..count].CopyTo(pending.AsMemory(filled));
                filled += count;
                bytes = bytes[count..];
                if (i == segments) { break; }
                length += cipher.Encrypt(pending.AsSpan(0, filled), output.Memory.Span[length..]);
                filled = 0;
            }

            if (length > 0) { await file.WriteAsync(output.Memory[..length], token); }
        }
    }

    /// <summary>Decrypts the next segment in place. Returns false if its tag does not match.</summary>
    public bool TryDecrypt(Span<byte> segment)
    {
        Span<byte> text = segment[..^TagBytes];
        try
        {
            _aes.Decrypt(Nonce(text.Length, stackalloc byte[NonceBytes]), text, segment[^TagBytes..], text, _header);
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }

        Number++;
        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _aes.Dispose();

    private static byte[] NewHeader(MasterKey key)
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        header[VersionAt] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(KeyIdAt), key.Id);
        RandomNumberGenerator.Fill(header.AsSpan(SaltAt..CheckedBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(
            header.AsSpan(CheckedBytes), Crc32C.Compute(header.AsSpan(0, CheckedBytes)));
        return header;
    }

    // Returns the length of the output. The header precedes the first segment.
    private int Encrypt(ReadOnlySpan<byte> text, Span<byte> output)
    {
        int start = Number == 0 ? HeaderBytes : 0;
        _header.AsSpan(0, start).CopyTo(output);
        _aes.Encrypt(
            Nonce(text.Length, stackalloc byte[NonceBytes]), text, output.Slice(start, text.Length),
            output.Slice(start + text.Length, TagBytes), _header);
        Number++;
        return start + text.Length + TagBytes;
    }

    private Span<byte> Nonce(int textLength, Span<byte> nonce)
    {
        BinaryPrimitives.WriteInt64BigEndian(nonce, Number);
        BinaryPrimitives.WriteInt32BigEndian(nonce[sizeof(long)..], textLength < SegmentBytes ? 1 : 0);
        return nonce;
    }
}
