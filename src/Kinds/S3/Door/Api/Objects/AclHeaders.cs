using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Reads the headers that set an ACL. No ACL is stored, so ignoring one never opens an object.</summary>
internal static class AclHeaders
{
    /// <summary>The header that names a canned ACL.</summary>
    public const string Canned = "x-amz-acl";

    private const string GrantPrefix = "x-amz-grant-";

    /// <summary>Whom an ACL gives access.</summary>
    public enum Audience
    {
        /// <summary>The request has no ACL.</summary>
        None,

        /// <summary>Only the owner.</summary>
        Owner,

        /// <summary>Certain other users or services.</summary>
        Others,

        /// <summary>Everyone, or every user.</summary>
        Public,
    }

    /// <summary>True if the request sets an ACL.</summary>
    public static bool AreIn(HttpRequest request) => AudienceOf(request) != Audience.None;

    /// <summary>Returns the widest audience of the request's headers.</summary>
    /// <exception cref="S3Exception">The canned ACL is unknown.</exception>
    public static Audience AudienceOf(HttpRequest request)
    {
        var widest = Audience.None;
        foreach ((string name, string value) in request.Headers)
        {
            Audience audience = value.Length == 0 ? Audience.None
                : name == Canned ? OfCanned(value)
                : !name.StartsWith(GrantPrefix, StringComparison.Ordinal) ? Audience.None
                : value.Contains("/groups/global/", StringComparison.Ordinal) ? Audience.Public
                : Audience.Others;
            if (audience > widest) { widest = audience; }
        }

        return widest;
    }

    private static Audience OfCanned(string acl) => acl switch
    {
        "private" or "bucket-owner-full-control" or "bucket-owner-read" => Audience.Owner,
        "aws-exec-read" or "log-delivery-write" => Audience.Others,
        "public-read" or "public-read-write" or "authenticated-read" => Audience.Public,
        _ => throw ApiErrors.InvalidArgument($"{Canned} must name a canned ACL, such as private or public-read.")
            .WithArgument(Canned, acl),
    };
}
