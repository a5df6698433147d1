using System.Runtime.CompilerServices;

namespace Quorate.S3.Door;

/// <summary>The part of a request that an error document names in further elements.</summary>
internal enum ErrorSubject
{
    /// <summary>No part.</summary>
    None,

    /// <summary>BucketName.</summary>
    Bucket,

    /// <summary>Key.</summary>
    Key,

    /// <summary>Key and VersionId.</summary>
    Version,

    /// <summary>UploadId.</summary>
    Upload,

    /// <summary>The Method, which a delete marker does not allow.</summary>
    Marker,
}

/// <summary>An error code of the protocol. Clients search the messages, so they keep Amazon's spelling.</summary>
/// <param name="Code">What clients compare.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Message">The text for people, unless the exception has a better one.</param>
/// <param name="Subject">What the document names, unless the exception has done so.</param>
internal sealed record S3Error(string Code, int Status, string Message, ErrorSubject Subject = ErrorSubject.None)
{
    public static readonly S3Error AccessDenied = Of(403, "Access Denied");
    public static readonly S3Error AccessForbidden = Of(
        403,
        "CORSResponse: This CORS request is not allowed. This is usually because the evalution of Origin, "
        + "request method / Access-Control-Request-Method or Access-Control-Request-Headers are not whitelisted "
        + "by the resource's CORS spec.");
    public static readonly S3Error AuthorizationHeaderMalformed = Of(400, "The Authorization header is malformed.");
    public static readonly S3Error AuthorizationQueryParametersError = Of(
        400,
        "Query-string authentication version 4 requires the X-Amz-Algorithm, X-Amz-Credential, "
        + "X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders, and X-Amz-Expires parameters.");
    public static readonly S3Error BadDigest = Of(400, "The Content-MD5 you specified did not match what we received.");
    public static readonly S3Error BadRequest = Of(400, "The request is not valid HTTP.");
    public static readonly S3Error BucketAlreadyOwnedByYou = Of(
        409,
        "Your previous request to create the named bucket succeeded and you already own it.",
        ErrorSubject.Bucket);
    public static readonly S3Error BucketNotEmpty =
        Of(409, "The bucket you tried to delete is not empty", ErrorSubject.Bucket);
    public static readonly S3Error ConditionalRequestConflict = Of(
        409,
        "The conditional request cannot succeed due to a conflicting operation against this resource.",
        ErrorSubject.Key);
    public static readonly S3Error EntityTooLarge = Of(400, "Your proposed upload exceeds the maximum allowed size");
    public static readonly S3Error EntityTooSmall =
        Of(400, "Your proposed upload is smaller than the minimum allowed size");
    public static readonly S3Error IllegalLocationConstraintException =
        Of(400, "The location constraint is incompatible with the endpoint.");
    public static readonly S3Error IllegalVersioningConfigurationException =
        Of(400, "The Versioning element must be specified");
    public static readonly S3Error IncompleteBody =
        Of(400, "You did not provide the number of bytes specified by the Content-Length HTTP header.");
    public static readonly S3Error InsufficientStorage = Of(507, "A disk is full. Delete objects or add space.");
    public static readonly S3Error InternalError = Of(500, "The request failed. It may or may not have taken effect.");
    public static readonly S3Error InvalidAccessKeyId =
        Of(403, "The access key does not exist or has expired, or its user has no access.");
    public static readonly S3Error InvalidArgument = Of(400, "An argument is not valid.");
    public static readonly S3Error InvalidBucketName =
        Of(400, "The specified bucket is not valid.", ErrorSubject.Bucket);
    public static readonly S3Error InvalidBucketOwnerAWSAccountID =
        Of(400, "The expected bucket owner is not an account id.");
    public static readonly S3Error InvalidBucketState =
        Of(409, "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration");
    public static readonly S3Error InvalidDigest = Of(400, "The Content-MD5 you specified was invalid.");
    public static readonly S3Error InvalidLocationConstraint =
        Of(400, "The specified location-constraint is not valid");
    public static readonly S3Error InvalidObjectState =
        Of(403, "The operation is not valid for the object's storage class");
    public static readonly S3Error InvalidPart = Of(
        400,
        "One or more of the specified parts could not be found.  The part may not have been uploaded, or the "
        + "specified entity tag may not match the part's entity tag.",
        ErrorSubject.Upload);
    public static readonly S3Error InvalidPartNumber = Of(416, "The requested partnumber is not satisfiable");
    public static readonly S3Error InvalidPartOrder = Of(
        400,
        "The list of parts was not in ascending order. Parts must be ordered by part number.",
        ErrorSubject.Upload);
    public static readonly S3Error InvalidPolicyDocument = Of(400, "The policy of the form is not valid.");
    public static readonly S3Error InvalidRange = Of(416, "The requested range is not satisfiable");
    public static readonly S3Error InvalidRequest = Of(400, "The request is not valid.");
    public static readonly S3Error InvalidRetentionPeriod = Of(400, "The retention period is not valid.");
    public static readonly S3Error InvalidStorageClass = Of(400, "The storage class you specified is not valid");
    public static readonly S3Error InvalidTag = Of(400, "A tag is not valid.");
    public static readonly S3Error InvalidURI = Of(400, "The URL is not valid percent-encoded UTF-8.");
    public static readonly S3Error KeyTooLongError = Of(400, "Your key is too long");
    public static readonly S3Error MalformedPolicy = Of(400, "The policy is not valid.");
    public static readonly S3Error MalformedPOSTRequest = Of(400, "The body is not valid multipart/form-data.");
    public static readonly S3Error MalformedTrailerError = Of(400, "The trailer of the body is not valid.");
    public static readonly S3Error MalformedXML =
        Of(400, "The XML you provided was not well-formed or did not validate against our published schema");
    public static readonly S3Error MaxMessageLengthExceeded = Of(400, "The body of the request is too large.");
    public static readonly S3Error MaxPostPreDataLengthExceededError =
        Of(400, "The fields before the file are too large.");
    public static readonly S3Error MetadataConfigurationNotFound = Of(404, "The bucket has no metadata tables.");
    public static readonly S3Error MetadataTooLarge =
        Of(400, "Your metadata headers exceed the maximum allowed metadata size");
    public static readonly S3Error MethodNotAllowed =
        Of(405, "The specified method is not allowed against this resource.", ErrorSubject.Marker);
    public static readonly S3Error MissingContentLength = Of(411, "You must provide the Content-Length HTTP header.");
    public static readonly S3Error MissingRequestBodyError = Of(400, "Request Body is empty");
    public static readonly S3Error NoSuchBucket = Of(404, "The specified bucket does not exist", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchBucketPolicy =
        Of(404, "The bucket policy does not exist", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchConfiguration = Of(404, "The specified configuration does not exist.");
    public static readonly S3Error NoSuchCORSConfiguration =
        Of(404, "The CORS configuration does not exist", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchKey = Of(404, "The specified key does not exist.", ErrorSubject.Key);
    public static readonly S3Error NoSuchLifecycleConfiguration =
        Of(404, "The lifecycle configuration does not exist", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchObjectLockConfiguration =
        Of(404, "The specified object does not have a ObjectLock configuration");
    public static readonly S3Error NoSuchPublicAccessBlockConfiguration =
        Of(404, "The public access block configuration was not found", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchTagSet = Of(404, "The TagSet does not exist", ErrorSubject.Bucket);
    public static readonly S3Error NoSuchUpload = Of(
        404,
        "The specified upload does not exist. The upload ID may be invalid, or the upload may have been "
        + "aborted or completed.",
        ErrorSubject.Upload);
    public static readonly S3Error NoSuchVersion =
        Of(404, "The specified version does not exist.", ErrorSubject.Version);
    public static readonly S3Error NoSuchWebsiteConfiguration =
        Of(404, "The specified bucket does not have a website configuration", ErrorSubject.Bucket);
    public static readonly S3Error NotImplemented =
        Of(501, "A header you provided implies functionality that is not implemented");
    public static readonly S3Error ObjectLockConfigurationNotFoundError =
        Of(404, "Object Lock configuration does not exist for this bucket", ErrorSubject.Bucket);
    public static readonly S3Error ObjectLost = Of(
        410,
        "A part of this object's data is lost. Upload the object again, restore it from a backup, or delete "
        + "it.");
    public static readonly S3Error OwnershipControlsNotFoundError =
        Of(404, "The bucket ownership controls were not found", ErrorSubject.Bucket);
    public static readonly S3Error PreconditionFailed =
        Of(412, "At least one of the pre-conditions you specified did not hold");
    public static readonly S3Error ReplicationConfigurationNotFoundError =
        Of(404, "The replication configuration was not found", ErrorSubject.Bucket);
    public static readonly S3Error RequestHeaderSectionTooLarge = Of(400, "The headers of the request are too large.");
    public static readonly S3Error RequestTimeTooSkewed =
        Of(403, "The difference between the request time and the current time is too large.");
    public static readonly S3Error ServerSideEncryptionConfigurationNotFoundError =
        Of(404, "The server side encryption configuration was not found", ErrorSubject.Bucket);
    public static readonly S3Error ServiceUnavailable = Of(503, "The keyspace is not available now. Try again.");
    public static readonly S3Error SignatureDoesNotMatch = Of(
        403,
        "The request signature we calculated does not match the signature you provided. Check your key and "
        + "signing method.");
    public static readonly S3Error SlowDown = Of(503, "The server is busy. Reduce the request rate.");
    public static readonly S3Error TooManyBuckets = Of(400, "The keyspace has the maximum number of buckets.");
    public static readonly S3Error XAmzContentSHA256Mismatch =
        Of(400, "The provided 'x-amz-content-sha256' header does not match what was computed.");

    private static S3Error Of(
        int status, string message, ErrorSubject subject = ErrorSubject.None, [CallerMemberName] string code = "") =>
        new(code, status, message, subject);
}
