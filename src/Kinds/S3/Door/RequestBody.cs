using System.Buffers;
using System.Security.Cryptography;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Checksums;
using Quorate.S3.Door.Payloads;

namespace Quorate.S3.Door;

/// <summary>
/// The decoded body of a request. The read that reaches its end verifies all digests and signatures first, so a handler
/// never holds a complete body that is wrong.
/// </summary>
internal sealed class RequestBody : IDisposable
{
    private const int InlineHashBytes = 16 * 1024; // Hashing more takes longer than a change of threads.
    private const int MaxPooledBytes = RequestMemory.SmallBytes;

    private readonly ByteSource _source;
    private readonly PayloadClaims _claims;
    private readonly MemoryClient _memory;
    private readonly CancellationToken _gone;
    private Digests? _digests;
    private Hasher? _sha256;
    private Hasher? _extra;
    private ChecksumMethod? _stored;
    private byte[] _whole = [];
    private long _read;
    private long _progress;
    private bool _isVerified;

    /// <param name="source">The body without the framing of HTTP.</param>
    /// <param name="claims">What the headers say about it.</param>
    /// <param name="chain">Verifies signed chunks, or null.</param>
    /// <param name="memory">The connection's memory.</param>
    /// <param name="gone">Ends a wait for memory.</param>
    public RequestBody(
        ByteSource source, PayloadClaims claims, SignatureChain? chain, MemoryClient memory, CancellationToken gone)
    {
        (_claims, _memory, _gone) = (claims, memory, gone);
        _source = claims.IsChunked ? new AwsChunkedSource(source, claims.HasSignedChunks ? chain : null) : source;
    }

    /// <summary>Called before the first read.</summary>
    public Action? Beginning { get; init; }

    /// <summary>The length, or null if the client has not declared it.</summary>
    public long? Length => _claims.Length;

    /// <summary>The algorithm of <see cref="Checksum"/>, or null.</summary>
    public ChecksumMethod? Algorithm => _claims.Algorithm;

    /// <summary>The MD5 of a body that was read to its end.</summary>
    public byte[] Md5 => Verified.Md5;

    /// <summary>The checksum of a body that was read to its end. It is null without an algorithm.</summary>
    public Checksum? Checksum => Verified.Checksum;

    /// <summary>The checksum to store with a body that was read to its end, or null.</summary>
    public Checksum? StoredChecksum { get; private set; }

    private Digests Verified =>
        _isVerified ? _digests! : throw new InvalidOperationException("The body was not read to its end.");

    /// <summary>Chooses the <see cref="StoredChecksum"/>. It must precede the first read.</summary>
    public void Compute(ChecksumMethod algorithm) => _stored = algorithm;

    /// <summary>Declares that the checksum headers describe an object, and not this body.</summary>
    public void IgnoreChecksumHeaders() => _claims.ForgetChecksum();

    /// <summary>Reads at least one byte, or returns 0 at the end.</summary>
    /// <exception cref="S3Exception">The length, a digest or a signature is wrong.</exception>
    public async ValueTask<int> ReadAsync(Memory<byte> buffer)
    {
        ReadOnlyMemory<byte> bytes = await PeekAsync().ConfigureAwait(false);
        int count = Math.Min(bytes.Length, buffer.Length);
        if (count == 0) { return 0; }
        if (_read + count > InlineHashBytes && _memory.Scheduler.HasThreads) { await default(PoolThread); }
        ReadOnlySpan<byte> taken = bytes.Span[..count];
        taken.CopyTo(buffer.Span);
        _digests!.Append(taken);
        _sha256?.Append(taken);
        _extra?.Append(taken);
        _source.Consume(count);
        _read += count;

        // With a full buffer the reader may wait for the volumes, which is not the client's fault.
        if (_read - _progress >= RequestMemory.SmallBytes || count == buffer.Length)
        {
            _progress = _read;
            _memory.Requests.NoteProgress();
        }

        if (_read == Length) { await PeekAsync().ConfigureAwait(false); }
        return count;
    }

    /// <summary>Reads the whole body. The bytes are valid until the request ends.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAllAsync(int maxBytes)
    {
        if (Length > maxBytes) { throw new S3Exception(S3Error.MaxMessageLengthExceeded); }
        int length = 0;
        while (await PeekAsync().ConfigureAwait(false) is { IsEmpty: false } next)
        {
            if (next.Length > maxBytes - length) { throw new S3Exception(S3Error.MaxMessageLengthExceeded); }
            if (length == _whole.Length)
            {
                // The buffer grows with the bytes, because a client may never send what it has declared.
                int size = (int)Math.Min(Length ?? maxBytes, Math.Max(_memory.SmallBytes, 4L * length));
                if (size > _memory.SmallBytes) { await _memory.Requests.GrowAsync(size, _gone).ConfigureAwait(false); }
                byte[] larger = size > MaxPooledBytes ? ByteArrays.Allocate(size) : ArrayPool<byte>.Shared.Rent(size);
                _whole.CopyTo(larger, 0);
                Replace(larger);
            }

            length += await ReadAsync(_whole.AsMemory(length)).ConfigureAwait(false);
        }

        return _whole.AsMemory(0, length);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _digests?.Dispose();
        _sha256?.Dispose();
        _extra?.Dispose();
        (_source as AwsChunkedSource)?.Dispose();
        _memory.Requests.NoteProgress();
        Replace([]);
    }

    private void Replace(byte[] whole)
    {
        if (_whole.Length is > 0 and <= MaxPooledBytes) { ArrayPool<byte>.Shared.Return(_whole); }
        _whole = whole;
    }

    private async ValueTask<ReadOnlyMemory<byte>> PeekAsync()
    {
        if (_isVerified) { return default; }
        if (_digests is null)
        {
            Beginning?.Invoke();
            _digests = new Digests(Algorithm);
            if (_stored != Algorithm) { _extra = _stored?.Start(); }
            if (_claims.HasSha256 && Algorithm != ChecksumMethod.Sha256) { _sha256 = new(HashAlgorithmName.SHA256); }
        }

        _memory.Requests.NoteWaitForClient();
        ReadOnlyMemory<byte> bytes = await _source.PeekAsync().ConfigureAwait(false);
        bool hasWrongLength = bytes.IsEmpty ? _read < Length : _read + bytes.Length > Length;
        if (hasWrongLength) { throw new S3Exception(S3Error.IncompleteBody); }
        if (!bytes.IsEmpty) { return bytes; }

        _memory.Requests.NoteProgress();
        _digests.Finish();
        byte[]? sha256 = _sha256?.Finish() ?? _digests.Checksum?.Value;
        _claims.Verify(_digests, sha256, (_source as AwsChunkedSource)?.Trailer);
        StoredChecksum = _extra is null ? _digests.Checksum : new(_stored!, _extra.Finish());
        _isVerified = true;
        return default;
    }
}
