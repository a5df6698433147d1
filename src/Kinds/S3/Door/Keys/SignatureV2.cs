using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;

namespace Quorate.S3.Door.Keys;

/// <summary>Signature Version 2 of S3, with which boto3 presigns URLs by default.</summary>
internal static class SignatureV2
{
    // Every parameter that selects an operation must be listed, or the holder of a URL could add it.
    private static readonly FrozenSet<string> Subresources =
    [
        "accelerate", "acl", "analytics", "attributes", "chunks", "cors", "delete", "encryption", "inventory",
        "legal-hold", "lifecycle", "location", "logging", "metrics", "notification", "object-lock", "ownershipControls",
        "partNumber", "policy", "policyStatus", "publicAccessBlock", "replication", "requestPayment",
        "response-cache-control", "response-content-disposition", "response-content-encoding",
        "response-content-language", "response-content-type", "response-expires", "restore", "retention", "select",
        "select-type", "tagging", "torrent", "uploadId", "uploads", "versionId", "versioning", "versions", "website",
        "abac", "intelligent-tiering", "metadataConfiguration", "metadataTable",
    ];

    /// <summary>True if a signature covers this parameter.</summary>
    public static bool Covers(string parameter) => Subresources.Contains(parameter);

    /// <summary>Returns the text that a client signs.</summary>
    /// <param name="request">The request.</param>
    /// <param name="resource">Its encoded path, beginning with the bucket.</param>
    /// <param name="expires">The parameter of a presigned URL, or null.</param>
    public static string TextOf(HttpRequest request, string resource, string? expires)
    {
        string? time = expires ?? (request.Header("x-amz-date") is null ? request.Header("date") : "");
        IEnumerable<string> headers = request.Headers
            .Where(static header => header.Name.StartsWith("x-amz-", StringComparison.Ordinal))
            .OrderBy(static header => header.Name, StringComparer.Ordinal)
            .Select(static header => $"{header.Name}:{header.Value}\n");
        IEnumerable<string> parameters = request.Parameters.Where(static pair => Covers(pair.Name))
            .OrderBy(static pair => pair.Name, StringComparer.Ordinal)
            .Select(static (pair, i) => (i == 0 ? "?" : "&") + pair.Name + (pair.Value is "" ? "" : "=") + pair.Value);
        return $"{request.Method}\n{request.Header("content-md5")}\n{request.Header("content-type")}\n{time}\n"
            + $"{string.Concat(headers)}{resource}{string.Concat(parameters)}";
    }

    /// <summary>True if this is the signature of a text.</summary>
    [SuppressMessage("Security", "CA5350", Justification = "The protocol prescribes HMAC-SHA1.")]
    public static bool Matches(string signature, string secret, string text) => SigningKey.AreEqual(
        Convert.ToBase64String(HMACSHA1.HashData(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(text))),
        signature);
}
