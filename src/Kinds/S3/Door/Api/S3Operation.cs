using Quorate.Doors.Audit;
using Quorate.S3.Door.Api.Access;

namespace Quorate.S3.Door.Api;

/// <summary>A row of the operation table.</summary>
/// <param name="Name">The protocol's name, which also labels the metrics.</param>
/// <param name="Route">The method, the path and any subresource, for example <c>GET /bucket?acl</c>.</param>
/// <param name="Action">The permission that it needs. Null leaves all checks to the handler.</param>
/// <param name="Serve">The handler.</param>
internal sealed record S3Operation(string Name, string Route, S3Action? Action, Func<ApiCall, ValueTask> Serve)
{
    /// <summary>Its place in the table.</summary>
    public int Index { get; init; }

    /// <summary>The HTTP method.</summary>
    public string Method { get; } = Route.Split(' ')[0];

    /// <summary>One of /, /bucket and /bucket/key.</summary>
    public string Path { get; } = Route.Split(' ', '?')[1];

    /// <summary>The parameter that selects it, or an empty string.</summary>
    public string Subresource { get; } = Route.Split('?') is [_, var name] ? name : "";

    /// <summary>True if it stores or returns an object's bytes, so that its response names the encryption.</summary>
    public bool ReportsEncryption { get; } = Name is "PutObject" or "GetObject" or "HeadObject" or "CopyObject"
        or "CreateMultipartUpload" or "UploadPart" or "UploadPartCopy" or "CompleteMultipartUpload";

    /// <summary>Its class in the audit log. Every change that is not listed here is always recorded.</summary>
    public AuditClass Audit { get; } = Route.Split(' ')[0] switch
    {
        "OPTIONS" => AuditClass.Session,
        "GET" or "HEAD" => AuditClass.Read,
        _ => Name is "PutObject" or "PostObject" or "CopyObject" or "DeleteObject" or "CreateMultipartUpload"
            or "UploadPart" or "UploadPartCopy" or "CompleteMultipartUpload" or "AbortMultipartUpload"
            or "PutObjectTagging" or "DeleteObjectTagging" or "RestoreObject" ? AuditClass.Write : AuditClass.Admin,
    };

    /// <summary>True if the header x-amz-copy-source selects it.</summary>
    public bool IsCopy { get; init; }

    /// <summary>True if the handler does so little that it may begin on a thread of the node.</summary>
    public bool IsBrief { get; init; }

    /// <summary>True if the handler checks <see cref="Action"/> itself, for example after it reads the body.</summary>
    public bool ChecksLater { get; init; }
}
