using System.Collections.Immutable;
using System.Net;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Keys;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>What the conditions of a policy can ask about a request.</summary>
/// <param name="Head">Its headers and parameters.</param>
/// <param name="Address">The client's address.</param>
/// <param name="IsTls">True if the connection is encrypted.</param>
/// <param name="Time">When the request arrived.</param>
internal readonly record struct RequestFacts(HttpRequest Head, IPAddress Address, bool IsTls, DateTimeOffset Time)
{
    /// <summary>The name of the operation.</summary>
    public string? Operation { get; init; }

    /// <summary>The signature, or null. One in a header is read only while authentication is enabled.</summary>
    public RequestSignature? Signature { get; init; }

    /// <summary>The version of TLS, such as 1.3, or null if it is not known.</summary>
    public string? TlsVersion { get; init; }

    /// <summary>True if the request stores an object, or belongs to a multipart upload.</summary>
    public bool IsUpload => Step != UploadSteps.None
        || Operation is "PutObject" or "CopyObject" or "AbortMultipartUpload" or "ListParts";

    /// <summary>The step of a multipart upload that the request is.</summary>
    public UploadSteps Step => Operation switch
    {
        "CreateMultipartUpload" => UploadSteps.Start,
        "UploadPart" or "UploadPartCopy" => UploadSteps.Part,
        "CompleteMultipartUpload" => UploadSteps.Completion,
        _ => UploadSteps.None,
    };
}

/// <summary>The requests of a multipart upload. Most headers exist in only one of them.</summary>
[Flags]
internal enum UploadSteps
{
    None = 0,
    Start = 1,
    Part = 2,
    Completion = 4,
    All = Start | Part | Completion,
}

/// <summary>The lock that a request sets.</summary>
/// <param name="Lock">Its retention and its legal hold.</param>
/// <param name="Since">When the client asked for it, in Unix milliseconds.</param>
internal sealed record RequestedLock(ObjectLock Lock, long Since);

/// <summary>The object that a request is about.</summary>
/// <param name="Key">Its key, or an empty string for the bucket itself.</param>
/// <param name="Version">The version, if the request names one.</param>
/// <param name="Tags">Its stored tags, if the policy needs them.</param>
/// <param name="NewTags">The tags that the request sets.</param>
internal readonly record struct AccessTarget(
    string Key, VersionId? Version = null, ImmutableArray<NamedValue> Tags = default,
    ImmutableArray<NamedValue> NewTags = default)
{
    /// <summary>The prefix of a listing that the request only implies. It replaces the request's parameters.</summary>
    public string? ImpliedPrefix { get; init; }

    /// <summary>The ETag that an item of DeleteObjects must match.</summary>
    public string? IfMatch { get; init; }

    /// <summary>The lock that the request sets, if the bucket has a policy.</summary>
    public RequestedLock? NewLock { get; init; }

    /// <summary>True for a repeated CompleteMultipartUpload. It changes nothing, and its settings are gone.</summary>
    public bool IsRepetition { get; init; }
}

/// <summary>A request as a policy sees it. The user is null for an anonymous client.</summary>
internal sealed record AccessQuestion(
    string? User, S3Action Wanted, string Bucket, AccessTarget Target, RequestFacts Request)
{
    /// <summary>The name of the action.</summary>
    public string Action => Wanted.NameFor(Target.Version);

    /// <summary>True for a delete that can destroy an object, because the bucket keeps no versions.</summary>
    public bool DeletesUnversioned { get; init; }

    /// <summary>The ARN without its fixed beginning.</summary>
    public string Resource { get; } = Target.Key.Length == 0 ? Bucket : $"{Bucket}/{Target.Key}";
}
