using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Door.Locks;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Reads the headers that are stored with an object, and writes those that describe one.</summary>
internal static class ObjectHeaders
{
    /// <summary>The header that names a version.</summary>
    public const string VersionHeader = "x-amz-version-id";

    private const string OverridePrefix = "response-";
    private const string MetadataPrefix = "x-amz-meta-";
    private const int MaxMetadataBytes = 2 * 1024;
    private const int MaxStandardBytes = 8 * 1024;

    private static readonly string[] Spellings =
        ["Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type", "Expires"];

    private static readonly string[] Standard = [.. Spellings.Select(static name => name.ToLowerInvariant())];
    private static readonly string[] Overrides = [.. Standard.Select(static name => OverridePrefix + name)];

    /// <summary>Returns what a request sets on a new object. <see cref="Permitted"/> checks the rights.</summary>
    public static ObjectSettings Read(ApiCall call) => new(Stored(call), call.NewTags, LockHeaders.Read(call));

    /// <summary>Returns the settings if the caller may set them, and otherwise throws.</summary>
    public static ObjectSettings Permitted(ApiCall call, ObjectSettings settings)
    {
        ImmutableArray<NamedValue> tags = settings.Tags;
        if (!tags.IsDefaultOrEmpty)
        {
            call.Require(S3Action.PutObject, tags); // The policy has not yet seen the tags that a copy inherits.
            call.Require(S3Action.PutObjectTagging, tags);
        }

        if (AclHeaders.AreIn(call.Request)) { call.Require(S3Action.PutObjectAcl, tags); }
        if (settings.Lock.Mode != RetentionMode.None)
        {
            // The request's retention replaces the bucket's default, and may be weaker.
            bool hasDefault = call.Bucket.DefaultRetention.Mode != RetentionMode.None;
            call.Require(hasDefault ? S3Action.PutObjectRetention : S3Action.RetainNewVersion, tags);
        }

        if (settings.Lock.LegalHold != LegalHold.None) { call.Require(S3Action.HoldNewVersion, tags); }
        return settings;
    }

    /// <summary>Returns an ETag as clients see it.</summary>
    public static string Quoted(string etag) => $"\"{etag}\"";

    /// <summary>Returns the id of a version, or null if its bucket never had versioning.</summary>
    public static VersionId? IdOf(Bucket bucket, ObjectVersion version) =>
        bucket.Versioning == Versioning.Off ? null : version.Version;

    /// <summary>Adds the id of a version, if there is one.</summary>
    public static void WriteVersion(HttpResponse response, VersionId? version, string header = VersionHeader)
    {
        if (version is { } id) { response.Header(header, id.ToString()); }
    }

    /// <summary>Adds the time and the id of a version.</summary>
    public static void WriteIdentity(ApiCall call, ObjectVersion version)
    {
        call.Response.Header("Last-Modified", DateTimeOffset.FromUnixTimeMilliseconds(version.Modified.Wall));
        WriteVersion(call.Response, IdOf(call.Bucket, version));
    }

    /// <summary>Adds the headers of a GET or a HEAD. The view is still open.</summary>
    public static void Write(ApiCall call, ObjectVersion version)
    {
        HttpResponse response = call.Response;
        WriteIdentity(call, version);
        response.Header("ETag", Quoted(version.ETag));
        response.Header("Accept-Ranges", "bytes");
        LockHeaders.Write(call, version.Lock);
        if (call.Version is null) { LifecycleHandlers.AnnounceExpiration(call, version); }
        for (int i = 0; i < Standard.Length; i++)
        {
            if ((Override(call, Overrides[i]) ?? ValueOf(version, Standard[i])) is { } value)
            {
                response.Header(Spellings[i], value);
            }
        }

        foreach ((string name, string value) in version.Headers)
        {
            if (!name.StartsWith("x-amz-", StringComparison.Ordinal)) { continue; }
            bool isEncoded = name.StartsWith(MetadataPrefix, StringComparison.Ordinal) && !call.Exchange.IsDashboard;
            response.Header(name, isEncoded ? EncodedWords.Present(value) : value);
        }

        // A cache must not give a script a response that lacks CORS headers.
        if (call.Bucket.Has(BucketDocument.Cors) && call.Request.Header("origin") is null)
        {
            response.Header("Vary", "Origin");
        }

        if (!version.Tags.IsEmpty && call.Allows(S3Action.GetObjectTagging))
        {
            response.Header("x-amz-tagging-count", version.Tags.Length);
        }
    }

    // Otherwise anyone could make a link that serves a public object as a web page.
    private static string? Override(ApiCall call, string parameter) =>
        call.Request.Query(parameter) is not [_, ..] value ? null
        : call.Exchange.Caller.IsAnonymous ? throw ApiErrors.InvalidRequest($"{parameter} needs a signed request.")
        : value.AsSpan().ContainsAnyExceptInRange('\0', '\xFF')
            ? throw ApiErrors.InvalidArgument("Header value cannot be represented using ISO-8859-1.")
                .WithArgument(parameter, value)
        : value;

    private static string? ValueOf(ObjectVersion version, string name)
    {
        foreach (NamedValue header in version.Headers)
        {
            if (header.Name == name) { return header.Value; }
        }

        return name == "content-type" ? "binary/octet-stream" : null;
    }

    private static ImmutableArray<NamedValue> Stored(ApiCall call)
    {
        HttpRequest request = call.Request;
        string? label = StorageClasses.LabelOf(request.Header(ObjectSettings.StorageClassHeader));
        int level = ArchivedObjects.IsArchive(label) ? FeatureLevel.ArchivedObjects : FeatureLevel.BucketSettings;
        bool isStored = label is not null && call.Exchange.Keyspace.Node.Level >= level;
        ImmutableArray<NamedValue> stored = isStored ? [new(ObjectSettings.StorageClassHeader, label!)] : [];
        (int metadataBytes, int standardBytes) = (0, 0);
        foreach ((string name, string given) in request.Headers)
        {
            string value = name == "content-encoding" ? WithoutFraming(given) : given;
            if (name.StartsWith(MetadataPrefix, StringComparison.Ordinal))
            {
                if (!HttpSyntax.IsToken(name)) { throw ApiErrors.InvalidArgument("A metadata name is not valid."); }
                metadataBytes += name.Length - MetadataPrefix.Length + Encoding.UTF8.GetByteCount(value);
            }
            else if (value != ""
                && (Standard.Contains(name) || (name == ObjectSettings.RedirectHeader && call.IsUpgraded)))
            {
                standardBytes += Encoding.UTF8.GetByteCount(value);
            }
            else { continue; }

            if (metadataBytes > MaxMetadataBytes) { throw new S3Exception(S3Error.MetadataTooLarge); }
            if (standardBytes > MaxStandardBytes) { throw new S3Exception(S3Error.RequestHeaderSectionTooLarge); }
            stored = stored.Add(new(name, value));
        }

        return stored;
    }

    private static string WithoutFraming(string encodings) =>
        string.Join(',', encodings.Split(',').Where(static one => !HttpSyntax.Lists(one, "aws-chunked"))).Trim();
}
