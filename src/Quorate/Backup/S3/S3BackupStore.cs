using System.Globalization;
using System.Runtime.CompilerServices;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>Stores backups in a folder of an S3 bucket.</summary>
/// <param name="bucket">The bucket, which this object owns.</param>
/// <param name="location">The folder.</param>
internal sealed class S3BackupStore(S3Bucket bucket, S3Folder location) : IBackupStore
{
    /// <inheritdoc/>
    public string Place => location.ToString();

    /// <inheritdoc/>
    public bool ChecksItsFiles => true;

    /// <summary>Opens a location with the credentials, region and endpoint of this process's environment.</summary>
    /// <exception cref="IOException">The AWS settings are invalid.</exception>
    public static IBackupStore Open(S3Folder location) => new S3BackupStore(S3Bucket.Open(location.Bucket), location);

    /// <inheritdoc/>
    /// <remarks>The bucket may hold anything else, so objects outside the folders of backups are left out.</remarks>
    public async Task<IReadOnlyList<string>> ListAsync(CancellationToken stop)
    {
        // The pool may have millions of files, so the listing skips it. The character after '/' is '0'.
        const string Pool = ChunkPool.Folder + "/";
        return await ListAsync(prefix: "", after: null, stop)
            .TakeWhile(static file => string.CompareOrdinal(file.Name, Pool) < 0)
            .Concat(ListAsync(prefix: "", after: location.Prefix + ChunkPool.Folder + "0", stop))
            .Select(static file => file.Name)
            .Where(static name => name.Split('/') is [var id, not ""]
                && (BackupShelf.StartOf(id) is not null || ChunkPruning.IsList(name)))
            .ToListAsync(stop);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<StoredFile> ListAsync(string folder, CancellationToken stop) =>
        ListAsync(folder + "/", after: null, stop);

    /// <inheritdoc/>
    public async Task<ulong?> FindHostAsync(CancellationToken stop)
    {
        var request = new ListObjectsV2Request { BucketName = bucket.Name, Prefix = location.Prefix, MaxKeys = 1 };
        string? host = null;
        try
        {
            await bucket.SendAsync(
                $"list {Place}",
                async (client, token) =>
                {
                    client.AfterResponseEvent += Note;
                    try { return await client.ListObjectsV2Async(request, token); }
                    finally { client.AfterResponseEvent -= Note; }
                },
                stop);
        }
        catch (IOException)
        {
            return null; // Credentials that may only write can still take a backup.
        }

        return ulong.TryParse(host, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong cluster)
            ? cluster
            : null;

        void Note(object sender, ResponseEventArgs response) => host ??=
            (response as WebServiceResponseEventArgs)?.ResponseHeaders.FirstOrDefault(
                static header => header.Key.Equals(S3Folder.HostHeader, StringComparison.OrdinalIgnoreCase)).Value;
    }

    /// <inheritdoc/>
    public Task<Stream> OpenAsync(string name, CancellationToken stop) =>
        S3Download.OpenAsync(bucket, location.Prefix + name, stop);

    /// <inheritdoc/>
    public async Task WriteAsync(string name, Func<Stream, Task> write, CancellationToken stop)
    {
        var upload = new S3Upload(bucket, location.Prefix + name);
        try
        {
            await using var content = new CallbackStream((bytes, _) => upload.WriteAsync(bytes, stop));
            await write(content);
            await upload.CompleteAsync(stop);
        }
        catch
        {
            await upload.AbortAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    /// <remarks>An object's age cannot be changed, but all objects of one day in UTC expire together.</remarks>
    public async Task<bool> LastsAsLongAsync(string oldFile, string newFile, CancellationToken stop)
    {
        (GetObjectMetadataResponse oldest, GetObjectMetadataResponse added) =
            (await DescribeAsync(oldFile), await DescribeAsync(newFile));
        return !IsArchive(oldest.StorageClass?.Value)
            && ExpiryOf(oldest) >= ExpiryOf(added) && LockOf(oldest) >= LockOf(added)
            && (DayOf(oldest.LastModified) >= DayOf(added.LastModified) || !await WillBeArchivedAsync(oldFile, stop));

        Task<GetObjectMetadataResponse> DescribeAsync(string name) => bucket.SendAsync(
            $"read {Place}/{name}",
            (s3, token) => s3.GetObjectMetadataAsync(bucket.Name, location.Prefix + name, token), stop);

        static DateTime ExpiryOf(GetObjectMetadataResponse file) =>
            DayOf(file.Expiration?.ExpiryDate) ?? DateTime.MaxValue;

        static DateTime LockOf(GetObjectMetadataResponse file) =>
            DayOf(file.ObjectLockRetainUntilDate) ?? DateTime.MinValue;

        static DateTime? DayOf(DateTime? time) => time?.ToUniversalTime().Date;
    }

    /// <inheritdoc/>
    public async Task DeleteAsync(string name, CancellationToken stop)
    {
        try
        {
            await bucket.SendAsync(
                $"delete {Place}/{name}",
                (s3, token) => s3.DeleteObjectAsync(bucket.Name, location.Prefix + name, token), stop);
        }
        catch (FileNotFoundException)
        {
            // Amazon reports success for an absent object, and some other servers do not.
        }
    }

    /// <inheritdoc/>
    /// <remarks>A backup has few open files, so one page lists all its uploads.</remarks>
    public async Task AbortUploadsAsync(string id, CancellationToken stop)
    {
        string action = $"abort the unfinished uploads in {Place}/{id}";
        string folder = $"{location.Prefix}{id}/";

        // MinIO finds nothing by a prefix that is not a whole key, but lists the uploads of the whole bucket.
        foreach (MultipartUpload upload in await FindAsync(folder) is [_, ..] found ? found : await FindAsync(""))
        {
            if (!upload.Key.StartsWith(folder, StringComparison.Ordinal)) { continue; }
            await bucket.SendAsync(
                action, (s3, token) => s3.AbortMultipartUploadAsync(bucket.Name, upload.Key, upload.UploadId, token),
                stop);
        }

        async Task<List<MultipartUpload>> FindAsync(string prefix) => (await bucket.SendAsync(
            action, (s3, token) => s3.ListMultipartUploadsAsync(bucket.Name, prefix, token), stop)).MultipartUploads
            ?? [];
    }

    /// <inheritdoc/>
    public void Dispose() => bucket.Dispose();

    private static bool IsArchive(string? storageClass) => storageClass is "GLACIER" or "DEEP_ARCHIVE";

    // The headers of an object announce its expiry, but no transition.
    private async Task<bool> WillBeArchivedAsync(string name, CancellationToken stop)
    {
        List<LifecycleRule>? rules = await bucket.SendAsync(
            $"read the lifecycle rules of {Place}",
            async (client, token) =>
            {
                try
                {
                    return (await client.GetLifecycleConfigurationAsync(bucket.Name, token)).Configuration?.Rules;
                }
                catch (AmazonS3Exception)
                {
                    return null; // There are no rules, or the server or the credentials cannot show them.
                }
            },
            stop);
        return rules is not null && rules.Exists(rule => rule.Status?.Value == "Enabled"
            && rule.Transitions?.Exists(static transition => IsArchive(transition.StorageClass?.Value)) == true
            && Covers(rule.Filter?.LifecycleFilterPredicate));

        // The files have no tags. Any other condition, such as a size, may hold for one of them.
        bool Covers(LifecycleFilterPredicate? filter) => filter switch
        {
            LifecyclePrefixPredicate { Prefix: { } prefix } =>
                (location.Prefix + name).StartsWith(prefix, StringComparison.Ordinal),
            LifecycleAndOperator { Operands: { } all } => all.TrueForAll(Covers),
            _ => filter is not LifecycleTagPredicate,
        };
    }

    private async IAsyncEnumerable<StoredFile> ListAsync(
        string prefix, string? after, [EnumeratorCancellation] CancellationToken stop)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = bucket.Name,
            Prefix = location.Prefix + prefix,
            StartAfter = after,
        };
        do
        {
            ListObjectsV2Response page =
                await bucket.SendAsync($"list {Place}", (s3, token) => s3.ListObjectsV2Async(request, token), stop);
            foreach (S3Object file in page.S3Objects ?? [])
            {
                yield return new(
                    file.Key[location.Prefix.Length..], file.Size ?? 0,
                    file.LastModified?.ToUniversalTime() ?? default);
            }

            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
    }
}
