using Microsoft.Net.Http.Headers;
using Quorate.Doors.Http1;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>Reads conditional headers (RFC 9110, 13.2.2). The index judges those of writes when it commits.</summary>
internal static class ConditionHeaders
{
    /// <summary>Returns the conditions whose failure makes a read answer 412.</summary>
    public static Conditions Unchanged(HttpRequest request) =>
        new(request.Header("if-match"), IfUnmodifiedSince: Seconds(request.Header("if-unmodified-since")));

    /// <summary>Returns the conditions whose failure makes a read answer 304. They accept weak ETags.</summary>
    public static Conditions Changed(S3Exchange exchange) => new(
        IfNoneMatch: exchange.Header("if-none-match")?.Replace("W/", "", StringComparison.Ordinal),
        IfModifiedSince: PastSeconds(exchange, "if-modified-since"));

    /// <summary>Returns the conditions on the version that a write replaces.</summary>
    public static Conditions OfWrite(HttpRequest request) =>
        Unchanged(request) with { IfNoneMatch = request.Header("if-none-match") };

    /// <summary>Throws unless an upload has at most one of If-None-Match: * and If-Match with an ETag.</summary>
    public static void CheckUpload(HttpRequest request)
    {
        (string? match, string? noneMatch) = (request.Header("if-match"), request.Header("if-none-match"));
        bool hasBoth = match is not null && noneMatch is not null;
        string? header = hasBoth ? "If-Match,If-None-Match"
            : match == "*" ? "If-Match"
            : NamesETag(noneMatch) ? "If-None-Match"
            : null;
        if (header is null) { return; }
        throw new S3Exception(S3Error.NotImplemented).With("Header", header).With("additionalMessage", hasBoth
            ? "Multiple conditional request headers present in the request"
            : $"We don't accept the provided value of {header} header for this API");
    }

    /// <summary>True if a condition of a write tests the object's content, which needs the right to read it.</summary>
    public static bool NamesETag(string? condition) => condition is not (null or "*");

    /// <summary>Returns the conditions on the source of a copy.</summary>
    public static Conditions OfSource(S3Exchange exchange) => new(
        exchange.Header("x-amz-copy-source-if-match"), exchange.Header("x-amz-copy-source-if-none-match"),
        PastSeconds(exchange, "x-amz-copy-source-if-modified-since"),
        Seconds(exchange.Header("x-amz-copy-source-if-unmodified-since")));

    /// <summary>Returns the range of a read, unless If-Range names another state of the object.</summary>
    public static string? Range(HttpRequest request, ObjectVersion version) =>
        request.Header("if-range") is not { } state || Conditions.Matches(state, version.ETag)
        || Seconds(state) == version.Modified.Wall / 1000
            ? request.Header("range")
            : null;

    /// <summary>Returns the error 412. Like S3, it names the header that failed, if that is known.</summary>
    /// <param name="conditions">The conditions of which at least one has failed.</param>
    /// <param name="version">The version that has failed them, or null if only the index has seen it.</param>
    /// <param name="prefix">What precedes the names of their headers.</param>
    public static S3Exception Failure(Conditions conditions, ObjectVersion? version = null, string prefix = "")
    {
        (string Header, Conditions Alone)[] all =
        [
            ("If-Match", new(conditions.IfMatch)),
            ("If-Unmodified-Since",
                new(IfUnmodifiedSince: conditions.IfMatch is null ? conditions.IfUnmodifiedSince : null)),
            ("If-None-Match", new(IfNoneMatch: conditions.IfNoneMatch)),
            ("If-Modified-Since",
                new(IfModifiedSince: conditions.IfNoneMatch is null ? conditions.IfModifiedSince : null)),
            ("x-amz-if-match-size", new(IfSize: conditions.IfSize)),
        ];
        string? header = version is not null ? Array.Find(all, one => !one.Alone.AreMetBy(version)).Header
            : conditions.IfNoneMatch == "*" ? "If-None-Match"
            : Array.FindAll(all, static one => one.Alone != default) is [var only] ? only.Header
            : null;
        var error = new S3Exception(S3Error.PreconditionFailed);
        return header is null ? error : error.With("Condition", prefix + header);
    }

    // S3 ignores If-Modified-Since with a date in the future.
    private static long? PastSeconds(S3Exchange exchange, string header) =>
        Seconds(exchange.Header(header)) is { } seconds && seconds <= exchange.Now.ToUnixTimeSeconds() ? seconds : null;

    // HTTP ignores a condition with an invalid date.
    private static long? Seconds(string? date) =>
        date is not null && HeaderUtilities.TryParseDate(date, out DateTimeOffset at) ? at.ToUnixTimeSeconds() : null;
}
