using Quorate.FrontDoors.Http1;
using Quorate.S3.Door.Api.Access;

namespace Quorate.S3.Door.Api;

/// <summary>Refuses headers that ask for a missing feature. Ignoring one would mislead the client.</summary>
internal static class UnservedHeaders
{
    /// <summary>Names the feature in errors.</summary>
    public const string Grants = "ACLs that grant access to others; use a bucket policy";

    private const string Prefix = "x-amz-";

    /// <summary>Throws if the request has such a header.</summary>
    public static void Check(HttpRequest request, PublicAccessBlock block)
    {
        foreach ((string name, string value) in request.Headers)
        {
            if (value.Length == 0 || !name.StartsWith(Prefix, StringComparison.Ordinal)) { continue; }
            if (FeatureOf(name.AsSpan(Prefix.Length), value) is not { } feature) { continue; }
            throw name == "x-amz-acl" && block.HasFlag(PublicAccessBlock.BlockPublicAcls)
                ? new S3Exception(S3Error.AccessDenied, "Access Denied because the bucket blocks public ACLs.")
                : ApiErrors.NotImplemented(feature).With("Header", name);
        }
    }

    private static string? FeatureOf(ReadOnlySpan<char> name, string value) => name switch
    {
        "acl" when value is not ("private" or "bucket-owner-full-control" or "bucket-owner-read") => Grants,
        "object-ownership" when value != "BucketOwnerEnforced" => "objects with their own owners",
        "storage-class" when value != "STANDARD" => "storage classes other than STANDARD",
        "website-redirect-location" => "websites",
        "write-offset-bytes" => "appending to an object",
        "mfa" => "multi-factor authentication",
        "if-match-last-modified-time" or "if-match-initiated-time" => "conditions on an exact time",
        "confirm-remove-self-bucket-access" when value != "false" => "policies that lock administrators out",
        _ when name.StartsWith("object-lock-event-hold") && value != "OFF" => "event holds",
        _ when name.StartsWith("grant-") => Grants,
        _ when name.StartsWith("server-side-encryption") || name.StartsWith("copy-source-server-side-encryption") =>
            "server-side encryption",
        _ => null,
    };
}
