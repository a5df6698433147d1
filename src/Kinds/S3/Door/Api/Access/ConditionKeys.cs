using System.Collections.Immutable;
using Quorate.Doors.AccessKeys;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Door.Locks;
using Quorate.S3.Door.Payloads;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Access;

/// <summary>A condition key.</summary>
/// <param name="ValueIn">Returns its value in a request, or null if the request lacks it.</param>
internal sealed record ConditionKey(Func<AccessQuestion, string?> ValueIn)
{
    /// <summary>The steps of a multipart upload that the key is about. None if all have the same meaning.</summary>
    public UploadSteps Steps { get; init; }

    /// <summary>True if an anonymous client always has the same value, or none.</summary>
    public bool DescribesCaller { get; init; }

    /// <summary>True if it describes a setting of the new object, which a multipart upload stores.</summary>
    public bool DescribesSettings { get; init; }

    /// <summary>True if members below <see cref="Core.FeatureLevel.BucketSettings"/> do not know it.</summary>
    public bool IsNew { get; init; }
}

/// <summary>The condition keys that a policy can use.</summary>
internal static class ConditionKeys
{
    /// <summary>Precedes the name of a stored object's tag.</summary>
    public const string ExistingTag = "s3:ExistingObjectTag/";

    /// <summary>Precedes the name of a tag that the request sets.</summary>
    public const string RequestTag = "s3:RequestObjectTag/";

    /// <summary>Precedes a user's name in the value of aws:PrincipalArn, which has no account.</summary>
    public const string UserArn = "arn:aws:iam:::user/";

    /// <summary>Returns a key, or null if it is not known.</summary>
    public static ConditionKey? Find(string key) =>
        Original(key) ?? (Added(key.ToLowerInvariant()) is { } added ? added with { IsNew = true } : null);

    private static ConditionKey? Original(string key)
    {
        string name = key[(key.IndexOf(':') + 1)..].ToLowerInvariant();
        string tag = key[(key.IndexOf('/') + 1)..];
        var header = new ConditionKey(question => question.Request.Head.Header(name));
        return key.ToLowerInvariant() switch
        {
            "aws:username" or "aws:userid" => OfCaller(static question => question.User),
            "aws:principaltype" => OfCaller(static question => question.User is null ? "Anonymous" : "User"),
            "aws:sourceip" => new(static question => question.Request.Address.ToString()),
            "aws:securetransport" => new(static question => question.Request.IsTls ? "true" : "false"),
            "aws:currenttime" => new(static question => $"{question.Request.Time.UtcDateTime:s}Z"),
            "aws:epochtime" => new(static question => $"{question.Request.Time.ToUnixTimeSeconds()}"),
            "aws:useragent" => new(static question => question.Request.Head.Header("user-agent")),
            "aws:referer" => header,
            "s3:versionid" => new(static question => question.Target.Version?.ToString()),
            "s3:prefix" or "s3:delimiter" or "s3:max-keys" => new(question => OfListing(question, name)),
            "s3:x-amz-content-sha256" => new(static question => PayloadOf(question.Request)),
            "s3:x-amz-acl" or "s3:x-amz-storage-class" or "s3:x-amz-server-side-encryption" =>
                header with { Steps = UploadSteps.Start },
            "s3:x-amz-copy-source" => new(static question => SourceOf(question.Request)) { Steps = UploadSteps.Part },
            "s3:x-amz-metadata-directive" =>
                new(question => question.Request.Operation == "CopyObject" ? header.ValueIn(question) : null),
            "s3:if-match" or "s3:if-none-match" =>
                new(question => Precondition(question, name)) { Steps = UploadSteps.Completion },
            _ when key.StartsWith(ExistingTag, StringComparison.OrdinalIgnoreCase) =>
                new(question => ValueOf(question.Target.Tags, tag)),
            _ when key.StartsWith(RequestTag, StringComparison.OrdinalIgnoreCase) =>
                new(question => ValueOf(question.Target.NewTags, tag)) { DescribesSettings = true },
            _ => null,
        };
    }

    private static ConditionKey? Added(string key) => key switch
    {
        "aws:principalarn" => OfCaller(static question => question.User is null ? null : UserArn + question.User),
        "aws:principalisawsservice" or "aws:viaawsservice" =>
            OfCaller(static question => question.User is null ? null : "false"),
        "s3:authtype" => OfCaller(static question => AuthTypeOf(question.Request)),
        "s3:signatureversion" => OfCaller(static question => SignatureVersionOf(question.Request)),
        "s3:signatureage" => OfCaller(static question => SignatureAgeOf(question.Request)),

        // A connection that an older member has forwarded does not say its version. No port accepts less than 1.2.
        "s3:tlsversion" => new(static question => question.Request.IsTls ? question.Request.TlsVersion ?? "1.2" : null),
        "s3:objectcreationoperation" => new(CreatesObject) { Steps = UploadSteps.All },
        "s3:object-lock-mode" => OfRetention(static asked => LockHeaders.NameOf(asked.Lock.Mode)),
        "s3:object-lock-retain-until-date" => OfRetention(static asked => IsoTime.Format(asked.Lock.RetainUntil)),
        "s3:object-lock-remaining-retention-days" => OfRetention(static asked =>
            $"{((asked.Lock.RetainUntil - asked.Since - 1) / TimeSpan.MillisecondsPerDay) + 1}"),
        "s3:object-lock-legal-hold" => OfLock(static asked =>
            asked.Lock.LegalHold == LegalHold.None ? null : LockHeaders.NameOf(asked.Lock.LegalHold)),
        _ => null,
    };

    private static ConditionKey OfCaller(Func<AccessQuestion, string?> value) => new(value) { DescribesCaller = true };

    private static ConditionKey OfLock(Func<RequestedLock, string?> value) =>
        new(question => question.Target.NewLock is { } asked ? value(asked) : null) { DescribesSettings = true };

    private static ConditionKey OfRetention(Func<RequestedLock, string> value) =>
        OfLock(asked => asked.Lock.Mode == RetentionMode.None ? null : value(asked));

    // Other operations ignore these parameters, so they must not help a client to meet a condition there.
    private static string? OfListing(AccessQuestion question, string name) =>
        !question.Wanted.IsListing ? null
        : question.Target.ImpliedPrefix is { } prefix ? (name == "prefix" ? prefix : null)
        : question.Request.Head.Query(name) ?? (name == "prefix" ? "" : null);

    // DeleteObjects ignores these headers. Each of its items has a condition of its own.
    private static string? Precondition(AccessQuestion question, string name) =>
        question.Request.Operation != "DeleteObjects" ? question.Request.Head.Header(name)
        : name == "if-match" ? question.Target.IfMatch
        : null;

    private static string? SourceOf(RequestFacts request) =>
        request.Operation is "CopyObject" or "UploadPartCopy" ? CopySource.Of(request.Head)?.Path : null;

    private static string? CreatesObject(AccessQuestion question) =>
        !question.Wanted.ChangesObject ? null
        : question.Request.Step is UploadSteps.Start or UploadSteps.Part ? "false"
        : question.Request.Operation is "PutObject" or "CopyObject" or "CompleteMultipartUpload" ? "true"
        : null;

    private static string? PayloadOf(RequestFacts request) => request.Head.Header(PayloadClaims.FormHeader)
        ?? (request.Signature is { IsPresigned: true, IsOfForm: false } ? PayloadClaims.Unsigned : null);

    private static string? AuthTypeOf(RequestFacts request) =>
        request.Signature is { IsOfForm: true } ? "POST"
        : request.Signature is { IsPresigned: true } ? "REST-QUERY-STRING"
        : request.Head.Header("authorization") is null ? null
        : "REST-HEADER";

    private static string? SignatureVersionOf(RequestFacts request) => request.Signature is { } signature
        ? (signature.V4 is null ? "AWS" : SignatureV4.Algorithm)
        : request.Head.Header("authorization")?.Split(' ')[0];

    // A URL or a form of version 2 does not say when it was signed, so it must not escape a limit on the age.
    private static string? SignatureAgeOf(RequestFacts request) => request.Signature switch
    {
        { V4: { } signature } => $"{Math.Max(0, (long)(request.Time - signature.Time).TotalMilliseconds)}",
        { IsPresigned: true } => $"{long.MaxValue}",
        _ => request.Head.Header("authorization") is null ? null : "0",
    };

    private static string? ValueOf(ImmutableArray<NamedValue> tags, string name) =>
        tags.IsDefault ? null : tags.FirstOrDefault(tag => tag.Name == name).Value;
}
