using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Door.Api.Objects;

namespace Quorate.S3.Door.Api;

/// <summary>Refuses the headers that cannot be ignored without breaking a promise. All others are accepted.</summary>
internal static class UnservedHeaders
{
    private const string Prefix = "x-amz-";

    /// <summary>Throws if the request has such a header.</summary>
    public static void Check(HttpRequest request, PublicAccessBlock block, bool isEncrypted)
    {
        if (block.HasFlag(PublicAccessBlock.BlockPublicAcls) && request.Method is "PUT" or "POST"
            && AclHeaders.AudienceOf(request) == AclHeaders.Audience.Public)
        {
            throw new S3Exception(S3Error.AccessDenied, "Access Denied because the bucket blocks public ACLs.");
        }

        foreach ((string name, string value) in request.Headers)
        {
            if (value.Length > 0 && name.StartsWith(Prefix, StringComparison.Ordinal)
                && FeatureOf(name.AsSpan(Prefix.Length), value, isEncrypted) is { } feature)
            {
                throw ApiErrors.NotImplemented(feature).With("Header", name);
            }
        }
    }

    private static string? FeatureOf(ReadOnlySpan<char> name, string value, bool isEncrypted) => name switch
    {
        "write-offset-bytes" => "appending to an object",
        "if-match-last-modified-time" or "if-match-initiated-time" => "conditions on an exact time",
        "confirm-remove-self-bucket-access" when value != "false" => "policies that lock administrators out",
        "server-side-encryption" when value == BucketEncryption.Algorithm =>
            isEncrypted ? null : BucketEncryption.Unavailable,
        "server-side-encryption-bucket-key-enabled" when !ApiCall.IsTrue(value) => null,
        _ when name.StartsWith("object-lock-event-hold") && value != "OFF" => "event holds",
        _ when name.StartsWith("server-side-encryption") || name.StartsWith("copy-source-server-side-encryption") =>
            BucketEncryption.OtherKeys,
        _ => null,
    };
}
