using System.Collections.Immutable;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Handlers;
using Quorate.S3.Door.Cors;
using Quorate.S3.Door.Forms;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Door.Locks;
using Quorate.S3.Door.Notifications;

namespace Quorate.S3.Door.Api;

/// <summary>The operations that are served. Each has a row in docs/protocols/s3-reference.md.</summary>
internal static class S3Operations
{
    /// <summary>The table.</summary>
    public static ImmutableArray<S3Operation> All { get; } =
        [.. Rows().Select(static (row, index) => row with { Index = index })];

    /// <summary>The operation whose rules also apply to the upload of a form.</summary>
    public static S3Operation PutObject { get; } = All.Single(static row => row.Name == nameof(PutObject));

    /// <summary>The actions that a policy can name.</summary>
    public static ImmutableArray<string> ActionNames { get; } =
    [
        .. All.SelectMany(static row => new[] { row.Action?.Name, row.Action?.VersionName }).OfType<string>(),
        S3Action.BypassGovernanceRetention.Name,
    ];

    private static S3Operation[] Rows() =>
    [
        new("ListBuckets", "GET /", S3Action.ListAllMyBuckets, Buckets.ListAsync),
        new("CreateBucket", "PUT /bucket", S3Action.CreateBucket, Buckets.CreateAsync) { ChecksLater = true },
        new("HeadBucket", "HEAD /bucket", S3Action.HeadBucket, Buckets.HeadAsync),
        new("DeleteBucket", "DELETE /bucket", S3Action.DeleteBucket, Buckets.DeleteAsync),
        new("ListObjects", "GET /bucket", S3Action.ListBucket, ObjectLists.ListV1Async),
        new("ListObjectsV2", "GET /bucket?list-type", S3Action.ListBucket, ObjectLists.ListV2Async),
        new("ListObjectVersions", "GET /bucket?versions", S3Action.ListBucketVersions, ObjectLists.VersionsAsync),
        new("ListMultipartUploads", "GET /bucket?uploads", S3Action.ListBucketMultipartUploads,
            ObjectLists.UploadsAsync),

        new("PutObject", "PUT /bucket/key", S3Action.PutObject, ObjectWrites.PutAsync) { IsBrief = true },
        new("GetObject", "GET /bucket/key", S3Action.GetObject, ObjectReads.GetAsync) { IsBrief = true },
        new("HeadObject", "HEAD /bucket/key", S3Action.GetObject, ObjectReads.GetAsync) { IsBrief = true },
        new("GetObjectAttributes", "GET /bucket/key?attributes", S3Action.GetObjectAttributes,
            ObjectReads.AttributesAsync),
        new("CopyObject", "PUT /bucket/key", S3Action.PutObject, Copies.ObjectAsync) { IsCopy = true },
        new("RestoreObject", "POST /bucket/key?restore", S3Action.RestoreObject, Restores.ServeAsync),
        new("DeleteObject", "DELETE /bucket/key", S3Action.DeleteObject, Deletes.OneAsync) { IsBrief = true },
        new("DeleteObjects", "POST /bucket?delete", S3Action.DeleteObject, Deletes.ManyAsync) { ChecksLater = true },

        new("CreateMultipartUpload", "POST /bucket/key?uploads", S3Action.PutObject, Uploads.CreateAsync),
        new("UploadPart", "PUT /bucket/key?uploadId", S3Action.PutObject, Uploads.PutPartAsync),
        new("UploadPartCopy", "PUT /bucket/key?uploadId", S3Action.PutObject, Copies.PartAsync) { IsCopy = true },
        new("CompleteMultipartUpload", "POST /bucket/key?uploadId", S3Action.PutObject, Completion.ServeAsync),
        new("AbortMultipartUpload", "DELETE /bucket/key?uploadId", S3Action.AbortMultipartUpload, Uploads.AbortAsync),
        new("ListParts", "GET /bucket/key?uploadId", S3Action.ListMultipartUploadParts, Uploads.ListPartsAsync),

        new("GetObjectTagging", "GET /bucket/key?tagging", S3Action.GetObjectTagging, Tagging.GetObjectAsync),
        new("PutObjectTagging", "PUT /bucket/key?tagging", S3Action.PutObjectTagging, Tagging.PutObjectAsync)
        {
            ChecksLater = true,
        },
        new("DeleteObjectTagging", "DELETE /bucket/key?tagging", S3Action.DeleteObjectTagging,
            Tagging.DeleteObjectAsync),
        new("GetBucketTagging", "GET /bucket?tagging", S3Action.GetBucketTagging, Tagging.GetBucketAsync),
        new("PutBucketTagging", "PUT /bucket?tagging", S3Action.PutBucketTagging, Tagging.PutBucketAsync),
        new("DeleteBucketTagging", "DELETE /bucket?tagging", S3Action.PutBucketTagging, Tagging.DeleteBucketAsync),
        new("GetBucketVersioning", "GET /bucket?versioning", S3Action.GetBucketVersioning, Buckets.GetVersioningAsync),
        new("PutBucketVersioning", "PUT /bucket?versioning", S3Action.PutBucketVersioning, Buckets.PutVersioningAsync),

        new("GetBucketLifecycleConfiguration", "GET /bucket?lifecycle", S3Action.GetLifecycleConfiguration,
            LifecycleHandlers.GetAsync),
        new("PutBucketLifecycleConfiguration", "PUT /bucket?lifecycle", S3Action.PutLifecycleConfiguration,
            LifecycleHandlers.PutAsync),
        new("DeleteBucketLifecycle", "DELETE /bucket?lifecycle", S3Action.PutLifecycleConfiguration,
            LifecycleHandlers.DeleteAsync),
        new("GetBucketNotificationConfiguration", "GET /bucket?notification", S3Action.GetBucketNotification,
            NotificationHandlers.GetAsync),
        new("PutBucketNotificationConfiguration", "PUT /bucket?notification", S3Action.PutBucketNotification,
            NotificationHandlers.PutAsync),
        new("GetObjectLockConfiguration", "GET /bucket?object-lock", S3Action.GetBucketObjectLockConfiguration,
            LockHandlers.GetConfigurationAsync),
        new("PutObjectLockConfiguration", "PUT /bucket?object-lock", S3Action.PutBucketObjectLockConfiguration,
            LockHandlers.PutConfigurationAsync),
        new("GetObjectRetention", "GET /bucket/key?retention", S3Action.GetObjectRetention,
            LockHandlers.GetRetentionAsync),
        new("PutObjectRetention", "PUT /bucket/key?retention", S3Action.PutObjectRetention,
            LockHandlers.PutRetentionAsync) { ChecksLater = true },
        new("GetObjectLegalHold", "GET /bucket/key?legal-hold", S3Action.GetObjectLegalHold,
            LockHandlers.GetLegalHoldAsync),
        new("PutObjectLegalHold", "PUT /bucket/key?legal-hold", S3Action.PutObjectLegalHold,
            LockHandlers.PutLegalHoldAsync) { ChecksLater = true },

        new("GetBucketCors", "GET /bucket?cors", S3Action.GetBucketCORS, CorsHandlers.GetAsync),
        new("PutBucketCors", "PUT /bucket?cors", S3Action.PutBucketCORS, CorsHandlers.PutAsync),
        new("DeleteBucketCors", "DELETE /bucket?cors", S3Action.PutBucketCORS, CorsHandlers.DeleteAsync),
        new("Preflight", "OPTIONS /bucket", null, static call => CrossOrigin.PreflightAsync(call.Exchange)),
        new("PostObject", "POST /bucket", null, FormHandler.PostAsync),

        new("GetBucketPolicy", "GET /bucket?policy", S3Action.GetBucketPolicy, Policies.GetAsync),
        new("PutBucketPolicy", "PUT /bucket?policy", S3Action.PutBucketPolicy, Policies.PutAsync),
        new("DeleteBucketPolicy", "DELETE /bucket?policy", S3Action.DeleteBucketPolicy, Policies.DeleteAsync),
        new("GetBucketPolicyStatus", "GET /bucket?policyStatus", S3Action.GetBucketPolicyStatus, Policies.StatusAsync),
        new("GetPublicAccessBlock", "GET /bucket?publicAccessBlock", S3Action.GetBucketPublicAccessBlock,
            Policies.GetBlockAsync),
        new("PutPublicAccessBlock", "PUT /bucket?publicAccessBlock", S3Action.PutBucketPublicAccessBlock,
            Policies.PutBlockAsync),
        new("DeletePublicAccessBlock", "DELETE /bucket?publicAccessBlock", S3Action.PutBucketPublicAccessBlock,
            Policies.DeleteBlockAsync),

        new("GetBucketLocation", "GET /bucket?location", S3Action.GetBucketLocation, Regions.LocationAsync),
        new("GetBucketAcl", "GET /bucket?acl", S3Action.GetBucketAcl, FixedAnswers.GetAclAsync),
        new("PutBucketAcl", "PUT /bucket?acl", S3Action.PutBucketAcl, FixedAnswers.PutAclAsync),
        new("GetObjectAcl", "GET /bucket/key?acl", S3Action.GetObjectAcl, FixedAnswers.GetAclAsync),
        new("PutObjectAcl", "PUT /bucket/key?acl", S3Action.PutObjectAcl, FixedAnswers.PutAclAsync),

        new("GetBucketOwnershipControls", "GET /bucket?ownershipControls", S3Action.GetBucketOwnershipControls,
            InertSettings.GetOwnershipAsync),
        new("PutBucketOwnershipControls", "PUT /bucket?ownershipControls", S3Action.PutBucketOwnershipControls,
            InertSettings.PutOwnershipAsync),
        new("DeleteBucketOwnershipControls", "DELETE /bucket?ownershipControls", S3Action.PutBucketOwnershipControls,
            InertSettings.DeleteOwnershipAsync),
        new("GetBucketAccelerateConfiguration", "GET /bucket?accelerate", S3Action.GetAccelerateConfiguration,
            InertSettings.GetAccelerationAsync),
        new("PutBucketAccelerateConfiguration", "PUT /bucket?accelerate", S3Action.PutAccelerateConfiguration,
            InertSettings.PutAccelerationAsync),
        .. AbsentSettings.Rows(),
    ];
}
