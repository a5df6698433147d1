using System.Collections.Immutable;
using System.Text;
using Quorate.FrontDoors.Http1;

namespace Quorate.S3.Door;

/// <summary>Finds the bucket and the key of a request in its host name and its path.</summary>
internal static class Addressing
{
    private const int MaxKeyBytes = 1024;

    private static readonly S3Error Misdirected = new("MisdirectedRequest", 421, HostNames.Refusal);

    /// <summary>Sets the bucket and the key.</summary>
    public static void Resolve(S3Exchange exchange)
    {
        ReadOnlySpan<char> host = HostNames.Of(exchange.Request);
        int bucketLength = exchange.IsDashboard ? -1 : BucketLength(host, exchange.Keyspace.Domains);
        if (!exchange.IsTls && !exchange.IsDashboard
            && !HostNames.IsAllowed(host[(bucketLength + 1)..], exchange.Keyspace.AllowedHosts))
        {
            throw new S3Exception(Misdirected);
        }

        string path = exchange.Request.Path;
        exchange.IsVirtualHost = bucketLength > 0;
        (exchange.Bucket, exchange.Key) =
            exchange.IsVirtualHost ? (host[..bucketLength].ToString().ToLowerInvariant(), path[1..])
            : path.IndexOf('/', 1) is > 0 and var slash ? (path[1..slash], path[(slash + 1)..])
            : (path[1..], "");
        if ((exchange.Bucket.Length == 0 && exchange.Key.Length > 0) || exchange.Bucket.Length > byte.MaxValue
            || exchange.Bucket.Contains('/'))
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
