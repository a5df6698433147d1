using System.Runtime.CompilerServices;

namespace Quorate.S3.Door;

/// <summary>An error code of the protocol.</summary>
/// <param name="Code">What clients compare.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Message">The text for people, unless the exception has a better one.</param>
internal sealed record S3Error(string Code, int Status, string Message)
{
    public static readonly S3Error AccessDenied = Of(403, "Access Denied");
    public static readonly S3Error AccessForbidden =
        Of(403, "The bucket's CORS configuration does not allow this request.");
    public static readonly S3Error AuthorizationHeaderMalformed = Of(400, "The Authorization header is malformed.");
    public static readonly S3Error AuthorizationQueryParametersError =
        Of(400, "The signature parameters of the URL are malformed.");
    public static readonly S3Error BadDigest = Of(400, "The body does not match its Content-MD5 or checksum.");
    public static readonly S3Error BadRequest = Of(400, "The request is not valid HTTP.");
    public static readonly S3Error BucketAlreadyOwnedByYou = Of(409, "The bucket already exists.");
    public static readonly S3Error BucketNotEmpty = Of(409, "The bucket is not empty.");
    public static readonly S3Error EntityTooLarge = Of(400, "The upload exceeds the maximum size.");
    public static readonly S3Error EntityTooSmall = Of(400, "The upload is smaller than the minimum size.");
    public static readonly S3Error IncompleteBody = Of(400, "The body does not have the declared length.");
    public static readonly S3Error InsufficientStorage = Of(507, "A disk is full. Delete objects or add space.");
    public static readonly S3Error InternalError = Of(500, "The request failed. It may or may not have taken effect.");
    public static readonly S3Error InvalidAccessKeyId =
        Of(403, "The access key does not exist or has expired, or its user has no access.");
    public static readonly S3Error InvalidArgument = Of(400, "An argument is not valid.");
    public static readonly S3Error InvalidBucketName = Of(400, "The bucket name is not valid.");
    public static readonly S3Error InvalidBucketState = Of(409, "The state of the bucket does not allow this request.");
    public static readonly S3Error InvalidDigest = Of(400, "The Content-MD5 header is not a valid digest.");
    public static readonly S3Error InvalidPart = Of(400, "A part was not uploaded, or its ETag does not match.");
    public static readonly S3Error InvalidPartNumber = Of(416, "The object has no part with this number.");
    public static readonly S3Error InvalidPartOrder = Of(400, "The parts are not in ascending order.");
    public static readonly S3Error InvalidPolicyDocument = Of(400, "The policy of the form is not valid.");
    public static readonly S3Error InvalidRange = Of(416, "The requested range is not satisfiable.");
    public static readonly S3Error InvalidRequest = Of(400, "The request is not valid.");
    public static readonly S3Error InvalidRetentionPeriod = Of(400, "The retention period is not valid.");
    public static readonly S3Error InvalidStorageClass = Of(400, "The storage class is not one of Amazon S3.");
    public static readonly S3Error InvalidTag = Of(400, "A tag is not valid.");
    public static readonly S3Error InvalidURI = Of(400, "The URL is not valid percent-encoded UTF-8.");
    public static readonly S3Error KeyTooLongError = Of(400, "The key is longer than 1,024 bytes.");
    public static readonly S3Error MalformedPolicy = Of(400, "The policy is not valid.");
    public static readonly S3Error MalformedPOSTRequest = Of(400, "The body is not valid multipart/form-data.");
    public static readonly S3Error MalformedTrailerError = Of(400, "The trailer of the body is not valid.");
    public static readonly S3Error MalformedXML = Of(400, "The XML is not well-formed, or does not match the schema.");
    public static readonly S3Error MaxMessageLengthExceeded = Of(400, "The body of the request is too large.");
    public static readonly S3Error MaxPostPreDataLengthExceededError =
        Of(400, "The fields before the file are too large.");
    public static readonly S3Error MetadataConfigurationNotFound = Of(404, "The bucket has no metadata tables.");
    public static readonly S3Error MetadataTooLarge = Of(400, "The user metadata is larger than 2 KB.");
    public static readonly S3Error MethodNotAllowed = Of(405, "The method is not allowed for this resource.");
    public static readonly S3Error MissingContentLength = Of(411, "The request needs a Content-Length header.");
    public static readonly S3Error NoSuchBucket = Of(404, "The specified bucket does not exist.");
    public static readonly S3Error NoSuchBucketPolicy = Of(404, "The bucket has no policy.");
    public static readonly S3Error NoSuchConfiguration = Of(404, "The specified configuration does not exist.");
    public static readonly S3Error NoSuchCORSConfiguration = Of(404, "The bucket has no CORS configuration.");
    public static readonly S3Error NoSuchKey = Of(404, "The specified key does not exist.");
    public static readonly S3Error NoSuchLifecycleConfiguration = Of(404, "The bucket has no lifecycle configuration.");
    public static readonly S3Error NoSuchObjectLockConfiguration =
        Of(404, "The object has no object lock configuration.");
    public static readonly S3Error NoSuchPublicAccessBlockConfiguration =
        Of(404, "The bucket has no public access block.");
    public static readonly S3Error NoSuchTagSet = Of(404, "The bucket has no tags.");
    public static readonly S3Error NoSuchUpload =
        Of(404, "The multipart upload does not exist. It may have been completed or aborted.");
    public static readonly S3Error NoSuchVersion = Of(404, "The specified version does not exist.");
    public static readonly S3Error NoSuchWebsiteConfiguration = Of(404, "The bucket has no website configuration.");
    public static readonly S3Error NotImplemented = Of(501, "This server does not implement the request.");
    public static readonly S3Error ObjectLockConfigurationNotFoundError =
        Of(404, "The bucket has no object lock configuration.");
    public static readonly S3Error ObjectLost = Of(
        410, "A part of this object's data is lost. Upload the object again, restore it from a backup, or delete it.");
    public static readonly S3Error OwnershipControlsNotFoundError = Of(404, "The bucket has no ownership controls.");
    public static readonly S3Error PreconditionFailed = Of(412, "At least one of the preconditions did not hold.");
    public static readonly S3Error ReplicationConfigurationNotFoundError =
        Of(404, "The bucket has no replication configuration.");
    public static readonly S3Error RequestHeaderSectionTooLarge = Of(400, "The headers of the request are too large.");
    public static readonly S3Error RequestTimeTooSkewed =
        Of(403, "The time of the request differs from the server's by more than 15 minutes.");
    public static readonly S3Error ServerSideEncryptionConfigurationNotFoundError =
        Of(404, "This server does not encrypt objects.");
    public static readonly S3Error ServiceUnavailable = Of(503, "The keyspace is not available now. Try again.");
    public static readonly S3Error SignatureDoesNotMatch =
        Of(403, "The signature does not match. Check the secret key and the signing method.");
    public static readonly S3Error SlowDown = Of(503, "The server is busy. Reduce the request rate.");
    public static readonly S3Error TooManyBuckets = Of(400, "The keyspace has the maximum number of buckets.");
    public static readonly S3Error XAmzContentSHA256Mismatch =
        Of(400, "The body does not match the x-amz-content-sha256 header.");

    private static S3Error Of(int status, string message, [CallerMemberName] string code = "") =>
        new(code, status, message);
}
