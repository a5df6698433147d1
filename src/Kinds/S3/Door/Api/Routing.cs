using Quorate.FrontDoors.Http1;
using Quorate.S3.Door.Api.Objects;

namespace Quorate.S3.Door.Api;

/// <summary>Finds the operation of a request. An unknown subresource never falls back to the plain operation.</summary>
internal static class Routing
{
    private static readonly Dictionary<(string, string, string, bool), S3Operation> Rows =
        S3Operations.All.ToDictionary(static row => (row.Method, row.Path, row.Subresource, row.IsCopy));

    private static readonly HashSet<string> Subresources = [.. S3Operations.All.Select(static row => row.Subresource)];

    private static readonly HashSet<string> ReadArguments =
    [
        "bucket-region", "continuation-token", "delimiter", "encoding-type", "fetch-owner", "key-marker", "marker",
        "max-buckets", "max-keys", "max-parts", "max-uploads", "part-number-marker", "prefix", "start-after",
        "upload-id-marker", "version-id-marker",
    ];

    /// <summary>Returns the operation.</summary>
    /// <exception cref="S3Exception">The request is not served.</exception>
    public static S3Operation Find(HttpRequest request, string bucket, string key)
    {
        string method = request.Method;
        string path = key.Length > 0 ? "/bucket/key" : bucket.Length > 0 ? "/bucket" : "/";

        // A preflight request has the URL of the request that it announces.
        bool isPreflight = method == "OPTIONS";
        string subresource = isPreflight ? "" : SubresourceOf(request);
        bool isCopy = method == "PUT" && request.Header(CopySource.Header) is not null;
        if (!Rows.TryGetValue((method, isPreflight ? "/bucket" : path, subresource, isCopy), out S3Operation? row))
        {
            throw ApiErrors.NotImplemented($"{method} {path}{(subresource.Length > 0 ? "?" : "")}{subresource}");
        }

        if (method is "PUT" or "POST" or "DELETE") { CheckWrite(request, row); }
        return row;
    }

    private static string SubresourceOf(HttpRequest request)
    {
        string found = "";
        foreach ((string name, string value) in request.Parameters)
        {
            if (name is "" or "versionId" or "partNumber" or ['x' or 'X', '-', ..] || name == found) { continue; }

            // Links often carry parameters such as v=2 for the sake of caches. They cannot harm a read.
            bool isArgument = request.Method is "GET" or "HEAD" && !Subresources.Contains(name)
                && (value.Length > 0 || ReadArguments.Contains(name)
                    || name.StartsWith(ObjectHeaders.OverridePrefix, StringComparison.Ordinal));
            if (isArgument) { continue; }
            found = found.Length == 0 ? name : throw ApiErrors.NotImplemented($"?{found} together with ?{name}");
        }

        return found;
    }

    // A request that is meant for a part or a version must not replace or delete the whole object.
    private static void CheckWrite(HttpRequest request, S3Operation row)
    {
        if (request.Query("partNumber") is not null && row is not { Method: "PUT", Subresource: "uploadId" })
        {
            throw ApiErrors.InvalidArgument($"{row.Name} does not accept a partNumber.");
        }

        if (request.Query("versionId") is not null && (row.Action?.VersionName is null || row.Path != "/bucket/key"))
        {
            throw ApiErrors.InvalidArgument($"{row.Name} does not accept a versionId.");
        }
    }
}
