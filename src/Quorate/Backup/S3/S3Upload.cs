using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Amazon.S3.Model;

namespace Quorate.Backup;

/// <summary>
/// Uploads one object of unknown length. It holds one part in memory, so that a failed request can be repeated. An
/// object that fits in one part takes a single request.
/// </summary>
internal sealed class S3Upload(S3Bucket bucket, string key)
{
    /// <summary>The number of parts that S3 allows in an object.</summary>
    public const int MaxParts = 10_000;

    private const int MinBytesPerSecond = 64 * 1024;

    private readonly string _action = $"write s3://{bucket.Name}/{key}";
    private readonly List<PartETag> _parts = [];
    private byte[] _buffer = [];
    private int _length;
    private string? _uploadId;

    private TimeSpan Timeout => S3Bucket.RequestTimeout + TimeSpan.FromSeconds(_length / MinBytesPerSecond);

    /// <summary>
    /// The size of a part, counted from 0. It doubles every 2,000 parts: 16 MiB up to an object of 31 GiB, and 256 MiB
    /// at the maximum of 968 GiB.
    /// </summary>
    public static int PartBytes(int part) => (16 * 1024 * 1024) << (part / 2000);

    /// <summary>Appends bytes to the object.</summary>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        while (!bytes.IsEmpty)
        {
            if (_length == PartBytes(_parts.Count)) { await SendPartAsync(stop); }
            if (_parts.Count == MaxParts) { throw new IOException($"Cannot {_action}: it exceeds 968 GiB."); }
            int size = PartBytes(_parts.Count);
            int count = Math.Min(bytes.Length, size - _length);
            if (_length + count > _buffer.Length)
            {
                // Most files end soon after their first write. Any other gets a whole part, to leave little garbage.
                Array.Resize(ref _buffer, _buffer.Length == 0 ? Math.Min(size, count + (64 * 1024)) : size);
            }

            bytes[..count].CopyTo(_buffer.AsMemory(_length));
            _length += count;
            bytes = bytes[count..];
        }
    }

    /// <summary>Sends the rest. The object exists once this returns.</summary>
    public async Task CompleteAsync(CancellationToken stop)
    {
        if (_uploadId is null)
        {
            await bucket.SendAsync(_action, (s3, token) => s3.PutObjectAsync(
                new()
                {
                    BucketName = bucket.Name,
                    Key = key,
                    InputStream = Content(),
                    MD5Digest = Digest(),
                    UseChunkEncoding = false,
                },
                token), stop, Timeout);
            return;
        }

        await SendPartAsync(stop);
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = bucket.Name,
            Key = key,
            UploadId = _uploadId,
            PartETags = _parts,
        };

        // A server may take minutes to join the parts.
        await bucket.SendAsync(
            _action, (s3, token) => s3.CompleteMultipartUploadAsync(request, token), stop, TimeSpan.FromMinutes(15));
    }

    /// <summary>Discards the parts sent so far, which the storage would keep and charge for.</summary>
    public async Task AbortAsync()
    {
        if (_uploadId is null) { return; }
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            await bucket.SendAsync(
                _action, (s3, token) => s3.AbortMultipartUploadAsync(bucket.Name, key, _uploadId, token), limit.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The caller reports the failure that led here.
        }
    }

    private async Task SendPartAsync(CancellationToken stop)
    {
        _uploadId ??= (await bucket.SendAsync(
            _action, (s3, token) => s3.InitiateMultipartUploadAsync(bucket.Name, key, token), stop)).UploadId;
        int number = _parts.Count + 1;
        UploadPartResponse response = await bucket.SendAsync(_action, (s3, token) => s3.UploadPartAsync(
            new()
            {
                BucketName = bucket.Name,
                Key = key,
                UploadId = _uploadId,
                PartNumber = number,
                InputStream = Content(),
                MD5Digest = Digest(),
                UseChunkEncoding = false,
            },
            token), stop, Timeout);
        _parts.Add(new(number, response.ETag));
        _length = 0;
    }

    private MemoryStream Content() => new(_buffer, 0, _length, writable: false);

    [SuppressMessage("Security", "CA5351", Justification = "It is the checksum that every S3 server verifies.")]
    private string Digest() => Convert.ToBase64String(MD5.HashData(_buffer.AsSpan(0, _length)));
}
