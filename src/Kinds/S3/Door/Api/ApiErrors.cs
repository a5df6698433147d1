using Quorate.S3.Door.Api.Access;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api;

/// <summary>The errors that several operations share.</summary>
internal static class ApiErrors
{
    /// <summary>The message for <see cref="IndexStatus.WrongSize"/>.</summary>
    public const string WrongSize = "The parts do not add up to x-amz-mp-object-size.";

    /// <summary>Returns the error for a header or a parameter with a wrong value.</summary>
    public static S3Exception InvalidArgument(string message) => new(S3Error.InvalidArgument, message);

    /// <summary>Returns the error for a request that contradicts itself or the stored state.</summary>
    public static S3Exception InvalidRequest(string message) => new(S3Error.InvalidRequest, message);

    /// <summary>Returns the error for a feature that is not served.</summary>
    public static S3Exception NotImplemented(string feature) =>
        new(S3Error.NotImplemented, $"This server does not implement {feature}. Nothing was changed.");

    /// <summary>Returns the error for a missing permission.</summary>
    public static S3Exception Denied(S3Action action, VersionId? version = null) =>
        new(S3Error.AccessDenied, $"Access Denied. The request needs the permission {action.NameFor(version)}.");

    /// <summary>Translates a refusal of the index.</summary>
    public static S3Exception Of(IndexStatus status) => status switch
    {
        IndexStatus.Malformed => InvalidArgument("A value in the request is too long or out of range."),
        IndexStatus.AccessChanged => new(S3Error.SlowDown, "Users or bucket settings keep changing. Try again."),
        IndexStatus.NoSpace => new(S3Error.InsufficientStorage),
        IndexStatus.NoSuchBucket => new(S3Error.NoSuchBucket),
        IndexStatus.NoSuchKey => new(S3Error.NoSuchKey),
        IndexStatus.NoSuchVersion => new(S3Error.NoSuchVersion),
        IndexStatus.NoSuchUpload => new(S3Error.NoSuchUpload),
        IndexStatus.AlreadyExists => new(S3Error.BucketAlreadyOwnedByYou),
        IndexStatus.BucketNotEmpty => new(S3Error.BucketNotEmpty),
        IndexStatus.TooMany => new(S3Error.TooManyBuckets),
        IndexStatus.PreconditionFailed => new(S3Error.PreconditionFailed),
        IndexStatus.InvalidPart => new(S3Error.InvalidPart),
        IndexStatus.InvalidPartOrder => new(S3Error.InvalidPartOrder),
        IndexStatus.EntityTooSmall => new(S3Error.EntityTooSmall),
        IndexStatus.BadDigest => new(S3Error.BadDigest, "The parts do not match the checksum of the object."),
        IndexStatus.WrongSize => InvalidRequest(WrongSize),
        IndexStatus.IsDeleteMarker => new(S3Error.MethodNotAllowed),
        IndexStatus.Locked => new(S3Error.AccessDenied, "Access Denied because object protected by object lock."),
        IndexStatus.NoObjectLock => InvalidRequest("Bucket is missing Object Lock Configuration"),
        IndexStatus.InvalidBucketState => new(S3Error.InvalidBucketState),
        IndexStatus.BodyTooOld => new(S3Error.ServiceUnavailable, "The upload took too long. Send it again."),
        IndexStatus.OutboxFull => new(
            S3Error.SlowDown,
            "Too many events wait for the destination of this bucket's notifications. Make the queue or topic accept "
            + "them, or remove the notification rule."),
        _ => new(S3Error.InternalError),
    };
}
