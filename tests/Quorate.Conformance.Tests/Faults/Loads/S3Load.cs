using System.Buffers.Binary;
using System.Net;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using Quorate.Checking.Checkers;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Objects as registers, and listings as sets.</summary>
/// <remarks>
/// A retried PUT can take effect once for each attempt. Each earlier attempt of unknown outcome is therefore one more
/// operation in the history. Without such an attempt, a PUT takes effect at most once.
/// </remarks>
internal sealed class S3Load : AwsLoad<AmazonS3Client>
{
    private const string Bucket = "faults";
    private const string LargeKey = "large";
    private const int LargeBytes = 2 << 20;
    private const int ChunkedBytes = 40_000; // The index holds objects of up to 32 KiB itself.

    private readonly Recorder _objects;
    private readonly Recorder _listings;
    private readonly RotatingKeys _objectKeys;
    private readonly RotatingKeys _folders;

    public S3Load(LoadScene scene)
        : base(scene, "S3")
    {
        (_objects, _objectKeys) = (NewHistory("s3-objects", "register"), new(scene, "object", 3));
        (_listings, _folders) = (NewHistory("s3-listings", "set"), new(scene, "folder", 1));
    }

    protected override IEnumerable<Step> Preparations =>
    [
        CreateBucketAsync,
        static (s3, _, stop) => s3.PutObjectAsync(Put(LargeKey, new byte[LargeBytes]), stop),
    ];

    protected override Step[] Probes =>
    [
        CompareAndSetAsync,
        WriteAsync,
        (s3, random, stop) => ReadAsync(s3, _objectKeys.Pick(random), stop),
        AddAsync,
        (s3, random, stop) => ListAsync(s3, _folders.Pick(random), stop),
    ];

    protected override IEnumerable<Step> FinalReads =>
    [
        .. _objectKeys.Used.Select<string, Step>(key => (s3, _, stop) => ReadAsync(s3, key, stop)),
        .. _folders.Used.Select<string, Step>(folder => (s3, _, stop) => ListAsync(s3, folder, stop)),
    ];

    public override async Task<IDisposable?> LeaveUnreadAsync(int member, CancellationToken stop)
    {
        using AmazonS3Client s3 = NewClient([member]);
        return await s3.GetObjectAsync(Bucket, LargeKey, stop);
    }

    protected override AmazonS3Client NewClient(int[] members) =>
        new(Credentials, Addressed(new AmazonS3Config(), ServedProtocol.S3, members));

    // Every byte depends on the value, so that a mixture of two versions is neither of them.
    private static byte[] ContentOf(long value)
    {
        byte[] content = new byte[value % 3 == 0 ? ChunkedBytes : 100];
        new Random((int)value).NextBytes(content);
        BinaryPrimitives.WriteInt64LittleEndian(content, value);
        return content;
    }

    // An attempt that has timed out may have created the bucket, and earlier releases refuse to create it again.
    private static async Task CreateBucketAsync(AmazonS3Client s3, Random random, CancellationToken stop)
    {
        if ((await s3.ListBucketsAsync(stop)).Buckets?.Any(static one => one.BucketName == Bucket) == true) { return; }
        await s3.PutBucketAsync(Bucket, stop);
    }

    private static PutObjectRequest Put(string key, byte[] content) =>
        new() { BucketName = Bucket, Key = key, InputStream = new MemoryStream(content) };

    private async Task<(JsonNode? Value, string? ETag)> ReadAsync(AmazonS3Client s3, string key, CancellationToken stop)
    {
        Call call = Begin(_objects, new("read", key));
        (JsonNode? value, string? etag) = await SendAsync(() => DownloadAsync(s3, key, stop), call);
        call.Succeed(value);
        return (value, etag);
    }

    private static async Task<(JsonNode?, string?)> DownloadAsync(AmazonS3Client s3, string key, CancellationToken stop)
    {
        try
        {
            using GetObjectResponse response = await s3.GetObjectAsync(Bucket, key, stop);
            using var copy = new MemoryStream();
            await response.ResponseStream.CopyToAsync(copy, stop);
            byte[] content = copy.ToArray();
            bool isWhole = BinaryPrimitives.TryReadInt64LittleEndian(content, out long value)
                && content.AsSpan().SequenceEqual(ContentOf(value));
            return (isWhole ? (JsonNode)value : $"{content.Length} corrupt bytes", response.ETag);
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            return (null, null);
        }
        catch (Amazon.Runtime.AmazonClientException e) when (e.Message.Contains("hash", StringComparison.Ordinal))
        {
            return (e.Message, null); // The SDK has found that the bytes do not match their checksum.
        }
    }

    private Task WriteAsync(AmazonS3Client s3, Random random, CancellationToken stop)
    {
        (string key, long value) = (_objectKeys.Pick(random), Scene.NewValue());
        return PutAsync(s3, new("write", key, value), () => Put(Scene.Routed(key), ContentOf(value)), stop);
    }

    private async Task CompareAndSetAsync(AmazonS3Client s3, Random random, CancellationToken stop)
    {
        (string key, long value) = (_objectKeys.Pick(random), Scene.NewValue());
        (JsonNode? expected, string? etag) = await ReadAsync(s3, key, stop);
        await PutAsync(s3, new("cas", key, new JsonArray(expected, value)), Conditional, stop);

        PutObjectRequest Conditional()
        {
            PutObjectRequest request = Put(key, ContentOf(value));
            if (etag is null) { request.IfNoneMatch = "*"; } else { request.IfMatch = etag; }
            return request;
        }
    }

    private async Task PutAsync(AmazonS3Client s3, CallLine line, Func<PutObjectRequest> put, CancellationToken stop)
    {
        var attempts = AwsAttempts.Begin();
        Call call = Begin(_objects, line);
        bool hasSucceeded = false;
        try
        {
            hasSucceeded = await SendAsync(TryPutAsync, call);
            if (hasSucceeded) { call.Succeed(); } else { call.Mismatch(); }
        }
        finally
        {
            // A call of unknown outcome stands for one of these attempts itself.
            for (int attempt = hasSucceeded ? 0 : 1; attempt < attempts.Unknown; attempt++)
            {
                Begin(_objects, line with { Since = call.Since }).Fail(HistoryEventType.Info, "The SDK has retried.");
            }
        }

        async Task<bool> TryPutAsync()
        {
            try
            {
                await s3.PutObjectAsync(put(), stop);
                return true;
            }
            catch (AmazonS3Exception e)
                when (e.StatusCode == HttpStatusCode.PreconditionFailed && attempts.Unknown == 0)
            {
                return false;
            }
        }
    }

    // The object is not empty, because .NET silently repeats a request without a body if its connection breaks. A
    // refused connection would then not prove that the request had no effect.
    private async Task AddAsync(AmazonS3Client s3, Random random, CancellationToken stop)
    {
        (string folder, string name) = (_folders.Pick(random), $"{Scene.NewValue()}");
        AwsAttempts.Begin();
        Call call = Begin(_listings, new("add", folder, name));
        await SendAsync(() => s3.PutObjectAsync(Put($"{Scene.Routed(folder)}/{name}", [0]), stop), call);
        call.Succeed();
    }

    // A folder never needs a second page.
    private async Task ListAsync(AmazonS3Client s3, string folder, CancellationToken stop)
    {
        Call call = Begin(_listings, new("read", folder));
        ListObjectsV2Response page = await SendAsync(
            () => s3.ListObjectsV2Async(new() { BucketName = Bucket, Prefix = folder + "/" }, stop), call);
        call.Succeed(ListStep.Texts((page.S3Objects ?? []).Select(one => one.Key[(folder.Length + 1)..])));
    }
}
