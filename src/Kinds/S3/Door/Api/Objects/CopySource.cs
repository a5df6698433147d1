using System.Text;
using Quorate.Doors.Http1;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Api.Objects;

/// <summary>The object that a copy reads.</summary>
internal sealed record CopySource(string Bucket, string Key, VersionId? Version)
{
    /// <summary>The header that names it.</summary>
    public const string Header = "x-amz-copy-source";

    /// <summary>The decoded name, so that no other spelling escapes a policy.</summary>
    public string Path => $"{Bucket}/{Key}";

    /// <summary>Returns the source of a request, or null if the request is no copy.</summary>
    public static CopySource? Of(HttpRequest request)
    {
        if (request.Method != "PUT" || request.Header(Header) is not { } header) { return null; }
        string[] halves = header.Split("?versionId=", 2);

        // S3 reads a plus sign as a space here, and s5cmd relies on that.
        string path = PercentEncoding.Decode(halves[0].Replace('+', ' '));
        if (path.Split('/', 4) is ["http:" or "https:", "", _, var local]) { path = local; }
        return (path is ['/', .. var rest] ? rest : path).Split('/', 2) is [[_, ..] bucket, [_, ..] key]
            && bucket.Length <= IndexLimits.NameBytes && Encoding.UTF8.GetByteCount(key) <= IndexLimits.KeyBytes
                ? new(bucket, key, ApiCall.ParseVersion(halves.ElementAtOrDefault(1)))
                : throw ApiErrors.InvalidArgument("Invalid copy source object key").WithArgument(Header, Header);
    }

    /// <summary>True if the copy takes its headers from the request.</summary>
    public static bool ReplacesHeaders(HttpRequest request) => Replaces(request, "x-amz-metadata-directive");

    /// <summary>True if the copy takes its tags from the request.</summary>
    public static bool ReplacesTags(HttpRequest request) => Replaces(request, "x-amz-tagging-directive");

    private static bool Replaces(HttpRequest request, string directive) => request.Header(directive) switch
    {
        null or "COPY" => false,
        "REPLACE" => true,
        _ => throw ApiErrors.InvalidArgument($"{directive} must be COPY or REPLACE."),
    };
}
