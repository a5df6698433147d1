using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Objects;

namespace Quorate.S3.Door.Api;

/// <summary>Finds the operation of a request. Only a known subresource selects one, even if it is not served.</summary>
internal static class Routing
{
    private static readonly Dictionary<(string, string, string, bool), S3Operation> Rows =
        S3Operations.All.ToDictionary(static row => (row.Method, row.Path, row.Subresource, row.IsCopy));

    // The subresources of S3 and MinIO that have no row are listed too, or they would turn into the plain operation.
    private static readonly HashSet<string> OfObjects =
    [
        .. S3Operations.All.Where(static row => row.Path == "/bucket/key").Select(static row => row.Subresource),
        "annotation", "lambdaArn", "renameObject", "select", "torrent",
    ];

    private static readonly HashSet<string> Subresources =
    [
        .. S3Operations.All.Select(static row => row.Subresource), .. OfObjects,
        "events", "metadataAnnotationTable", "metadataInventoryTable", "metadataJournalTable", "replication-check",
        "replication-metrics", "replication-reset", "replication-reset-status", "session",
    ];

    private static readonly HashSet<string> InAnyCase =
        new([.. Subresources, "partNumber", "versionId"], StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the operation.</summary>
    /// <exception cref="S3Exception">The request is not served.</exception>
    public static S3Operation Find(HttpRequest request, string bucket, string key)
    {
        string method = request.Method;
        string path = key.Length > 0 ? "/bucket/key" : bucket.Length > 0 ? "/bucket" : "/";

        // A preflight request has the URL of the request that it announces.
        bool isPreflight = method == "OPTIONS";

        // Links to objects carry all sorts of parameters, such as session=1. They cannot harm a read.
        bool readsObject = key.Length > 0 && method is "GET" or "HEAD";
        string subresource = isPreflight ? "" : SubresourceOf(request, readsObject ? OfObjects : Subresources);
        bool isCopy = method == "PUT" && request.Header(CopySource.Header) is not null;
        if (!Rows.TryGetValue((method, isPreflight ? "/bucket" : path, subresource, isCopy), out S3Operation? row))
        {
            throw ApiErrors.NotImplemented($"{method} {path}{(subresource.Length > 0 ? "?" : "")}{subresource}");
        }

        if (method is "PUT" or "POST" or "DELETE") { CheckWrite(request, row); }
        return row;
    }

    private static string SubresourceOf(HttpRequest request, HashSet<string> known)
    {
        string found = "";
        foreach ((string name, _) in request.Parameters)
        {
            if (name == "" || name == found || !known.Contains(name)) { continue; }
            found = found.Length == 0 ? name : throw ApiErrors.NotImplemented($"?{found} together with ?{name}");
        }

        return found;
    }

    // A request that is meant for a part or a version must not replace or delete the whole object.
    private static void CheckWrite(HttpRequest request, S3Operation row)
    {
        foreach ((string name, string value) in request.Parameters)
        {
            // A parameter with a value, such as ACL=private, is not meant as a subresource.
            if (InAnyCase.TryGetValue(name, out string? known) && known != name
                && (value.Length == 0 || known is "uploadId" or "partNumber" or "versionId"))
            {
                throw ApiErrors.InvalidArgument($"The parameter {name} must be spelled {known}.");
            }
        }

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
