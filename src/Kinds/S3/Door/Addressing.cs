using System.Collections.Immutable;
using System.Text;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door;

/// <summary>Finds the bucket and the key of a request in its host name and its path.</summary>
internal static class Addressing
{
    private const int MaxKeyBytes = 1024;

    private static readonly S3Error Misdirected = new("MisdirectedRequest", 421, HostNames.Refusal);

    private static readonly ImmutableArray<string> Loopback = ["localhost", HostNames.LocalStack];

    /// <summary>Sets the bucket and the key.</summary>
    public static void Resolve(S3Exchange exchange)
    {
        ReadOnlySpan<char> host = HostNames.Of(exchange.Request);
        int bucketLength = exchange.IsDashboard ? -1 : BucketLength(host, exchange.Keyspace.Domains);
        ReadOnlySpan<char> domain = host[(bucketLength + 1)..];
        if (!exchange.IsTls && !exchange.IsDashboard && !HostNames.IsAllowed(domain, exchange.Keyspace.AllowedHosts))
        {
            throw new S3Exception(Misdirected);
        }

        if (bucketLength > 0 && HostNames.IsAllowed(domain, Loopback))
        {
            bucketLength = LengthBeforeServer(host[..bucketLength]);
        }

        string path = exchange.Request.Path;
        exchange.IsVirtualHost = bucketLength > 0;
        (exchange.Bucket, exchange.Key) =
            exchange.IsVirtualHost ? (host[..bucketLength].ToString().ToLowerInvariant(), path[1..])
            : path.IndexOf('/', 1) is > 0 and var slash ? (path[1..slash], path[(slash + 1)..])
            : (path[1..], "");
        if (exchange.Bucket.Length > byte.MaxValue || exchange.Bucket.Contains('/'))
        {
            throw new S3Exception(S3Error.InvalidBucketName);
        }

        CheckKey(exchange.Key);
    }

    /// <summary>Throws if a key is too long.</summary>
    public static void CheckKey(string key)
    {
        if (Encoding.UTF8.GetByteCount(key) > MaxKeyBytes) { throw new S3Exception(S3Error.KeyTooLongError); }
    }

    /// <summary>Adds advice to the error for a missing bucket whose name came from the host name.</summary>
    public static S3Exception Explain(S3Exchange exchange, S3Exception failure)
    {
        if (failure.Error != S3Error.NoSuchBucket || !exchange.IsVirtualHost
            || !failure.Details.Contains(("BucketName", exchange.Bucket)))
        {
            return failure;
        }

        string host = HostNames.Of(exchange.Request).ToString();
        return new S3Exception(
            failure.Error,
            $"The bucket {exchange.Bucket}, which the host name selects, does not exist. If {host} is the name of this "
            + "server, add it to --s3-domain.").With("BucketName", exchange.Bucket);
    }

    // Local proxies give the server names such as s3.localhost and minio.app.localhost. Whether a bucket exists must
    // not decide this: a request for a deleted bucket would then reach the one that its key begins with.
    private static int LengthBeforeServer(ReadOnlySpan<char> name) =>
        LengthBefore(name, "s3") ?? LengthBefore(name, "minio") ?? name.Length;

    // The last such label counts, because the name of a bucket may have one too.
    private static int? LengthBefore(ReadOnlySpan<char> name, string server)
    {
        int? length = null;
        foreach (Range label in name.Split('.'))
        {
            if (name[label].Equals(server, StringComparison.OrdinalIgnoreCase)) { length = label.Start.Value - 1; }
        }

        return length;
    }

    // Returns -1 if the host names no bucket. The longest domain wins.
    private static int BucketLength(ReadOnlySpan<char> host, ImmutableArray<string> domains)
    {
        int shortest = int.MaxValue;
        foreach (string domain in domains)
        {
            int length = host.Length - domain.Length - 1;
            if (host.EndsWith(domain, StringComparison.OrdinalIgnoreCase) && (length < 0 || host[length] == '.'))
            {
                shortest = Math.Min(shortest, length);
            }
        }

        return shortest == int.MaxValue ? -1 : shortest;
    }
}
