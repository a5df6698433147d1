using System.Runtime.CompilerServices;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>What a user's roles must allow. Their key ranges apply to <c>bucket/key</c>.</summary>
internal enum Right
{
    /// <summary>Nothing. Any user has this right.</summary>
    User,

    /// <summary>Any privilege on at least one key of the bucket.</summary>
    SomeKey,

    /// <summary>Reading the key.</summary>
    ReadKey,

    /// <summary>Writing the key.</summary>
    WriteKey,

    /// <summary>Uploading an object to the key while it has none.</summary>
    AddKey,

    /// <summary>Writing the key, and also reading or managing it.</summary>
    DestroyVersion,

    /// <summary>Managing the key, which means the retention and the legal hold of its stored versions.</summary>
    ManageKey,

    /// <summary>Reading all keys with the prefix of a listing.</summary>
    ReadPrefix,

    /// <summary>Reading all keys of the bucket, or a grant to manage them.</summary>
    ReadSettings,

    /// <summary>Managing all keys of the bucket.</summary>
    ManageBucket,

    /// <summary>Managing and reading them, because the setting sends their names out.</summary>
    ReportBucket,

    /// <summary>Everything in the keyspace.</summary>
    Administer,
}

/// <summary>What a request needs permission for.</summary>
/// <param name="Name">The name in policies.</param>
/// <param name="Right">The right that allows it without a policy.</param>
/// <param name="VersionName">The name in policies if the request names a version. Null if it cannot.</param>
internal sealed record S3Action(string Name, Right Right, string? VersionName)
{
    public static readonly S3Action ListAllMyBuckets = Of(Right.User);
    public static readonly S3Action CreateBucket = Of(Right.ManageBucket);
    public static readonly S3Action DeleteBucket = Of(Right.ManageBucket);
    public static readonly S3Action ListBucket = Of(Right.ReadPrefix);
    public static readonly S3Action HeadBucket = ListBucket with { Right = Right.SomeKey };
    public static readonly S3Action ListBucketVersions = Of(Right.ReadPrefix);
    public static readonly S3Action ListBucketMultipartUploads = Of(Right.ReadPrefix);
    public static readonly S3Action GetBucketLocation = Of(Right.SomeKey);
    public static readonly S3Action GetBucketAcl = Of(Right.SomeKey);
    public static readonly S3Action PutBucketAcl = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketVersioning = Of(Right.SomeKey);
    public static readonly S3Action PutBucketVersioning = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketTagging = Of(Right.ReadSettings);
    public static readonly S3Action PutBucketTagging = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketCORS = Of(Right.ReadSettings);
    public static readonly S3Action PutBucketCORS = Of(Right.ManageBucket);
    public static readonly S3Action GetLifecycleConfiguration = Of(Right.ReadSettings);
    public static readonly S3Action PutLifecycleConfiguration = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketObjectLockConfiguration = Of(Right.SomeKey);
    public static readonly S3Action PutBucketObjectLockConfiguration = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketNotification = Of(Right.SomeKey);
    public static readonly S3Action PutBucketNotification = Of(Right.ReportBucket);
    public static readonly S3Action GetAccelerateConfiguration = Of(Right.SomeKey);
    public static readonly S3Action PutAccelerateConfiguration = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketOwnershipControls = Of(Right.SomeKey);
    public static readonly S3Action PutBucketOwnershipControls = Of(Right.ManageBucket);
    public static readonly S3Action GetBucketPolicy = Of(Right.ReadSettings);
    public static readonly S3Action GetBucketPolicyStatus = Of(Right.ReadSettings);
    public static readonly S3Action PutBucketPolicy = Of(Right.Administer);
    public static readonly S3Action DeleteBucketPolicy = Of(Right.Administer);
    public static readonly S3Action GetBucketPublicAccessBlock = Of(Right.ReadSettings);
    public static readonly S3Action PutBucketPublicAccessBlock = Of(Right.Administer);
    public static readonly S3Action GetObject = Of(Right.ReadKey, "s3:GetObjectVersion");
    public static readonly S3Action GetObjectAttributes = Of(Right.ReadKey, "s3:GetObjectVersionAttributes");
    public static readonly S3Action PutObject = Of(Right.WriteKey);
    public static readonly S3Action DeleteObject = Of(Right.WriteKey, "s3:DeleteObjectVersion");
    public static readonly S3Action RestoreObject = Of(Right.WriteKey, "s3:RestoreObject");
    public static readonly S3Action GetObjectAcl = Of(Right.ReadKey, "s3:GetObjectVersionAcl");
    public static readonly S3Action PutObjectAcl = Of(Right.WriteKey, "s3:PutObjectVersionAcl");
    public static readonly S3Action GetObjectTagging = Of(Right.ReadKey, "s3:GetObjectVersionTagging");
    public static readonly S3Action PutObjectTagging = Of(Right.WriteKey, "s3:PutObjectVersionTagging");
    public static readonly S3Action DeleteObjectTagging = Of(Right.WriteKey, "s3:DeleteObjectVersionTagging");
    public static readonly S3Action GetObjectRetention = Of(Right.ReadKey, "s3:GetObjectRetention");
    public static readonly S3Action PutObjectRetention = Of(Right.ManageKey, "s3:PutObjectRetention");
    public static readonly S3Action GetObjectLegalHold = Of(Right.ReadKey, "s3:GetObjectLegalHold");
    public static readonly S3Action PutObjectLegalHold = Of(Right.ManageKey, "s3:PutObjectLegalHold");
    public static readonly S3Action RetainNewVersion = PutObjectRetention with { Right = Right.WriteKey };
    public static readonly S3Action HoldNewVersion = PutObjectLegalHold with { Right = Right.WriteKey };
    public static readonly S3Action BypassGovernanceRetention = Of(Right.Administer);
    public static readonly S3Action AbortMultipartUpload = Of(Right.WriteKey);
    public static readonly S3Action ListMultipartUploadParts = Of(Right.WriteKey);

    /// <summary>True if the request's parameters select the keys that it reads.</summary>
    public bool IsListing => Right == Right.ReadPrefix;

    /// <summary>True if it changes an object or its lock, or is a step of an upload.</summary>
    public bool ChangesObject => Right is Right.WriteKey or Right.ManageKey;

    /// <summary>True if no policy can deny it to an administrator, who could otherwise be locked out.</summary>
    public bool ManagesPolicy => Name.EndsWith("BucketPolicy", StringComparison.Ordinal);

    /// <summary>The name in policies for a request that names this version, or none.</summary>
    public string NameFor(VersionId? version) => version is null ? Name : VersionName ?? Name;

    private static S3Action Of(Right right, string? versionName = null, [CallerMemberName] string name = "") =>
        new($"s3:{name}", right, versionName);
}
