using System.Text;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Checksums;

namespace Quorate.S3.Door.Keys;

/// <summary>
/// The parameters that stand for headers, as in a presigned URL. They become headers before anything else reads the
/// request, so operations, refusals and policies treat both forms alike.
/// </summary>
internal static class UrlHeaders
{
    private const string Prefix = "x-amz-";

    /// <summary>Adds the headers that a signature names and that the client has sent only as parameters.</summary>
    public static void AddSigned(HttpRequest request, SignatureV4 signature)
    {
        foreach ((string parameter, string value) in request.Parameters)
        {
            if (HeaderOf(parameter, value) is { } name && signature.Covers(name) && request.Header(name) is null)
            {
                request.AddHeader(name, value);
            }
        }
    }

    /// <summary>True if a header only repeats a parameter, which a signature of version 4 always covers.</summary>
    public static bool Repeats(HttpRequest request, string header) =>
        request.Parameters.Find(pair => HeaderOf(pair.Name, pair.Value) == header).Value == request.Header(header);

    /// <summary>Turns these parameters to headers, and removes them and the signature from the URL.</summary>
    public static void MoveAll(HttpRequest request) => request.Parameters.RemoveAll(pair =>
    {
        if (HeaderOf(pair.Name, pair.Value) is not { } name)
        {
            return pair.Name is "AWSAccessKeyId" or "Signature" or "Expires";
        }

        // The JavaScript SDK presigns uploads with the checksum of an empty body.
        bool isDropped = name is "x-amz-algorithm" or "x-amz-credential" or "x-amz-date" or "x-amz-expires"
                or "x-amz-signedheaders" or "x-amz-signature"
            || (ChecksumMethod.OfHeader(name) is { } sum && Convert.ToBase64String(sum.Hash([])) == pair.Value);

        // Only x-amz- headers must be signed, so any other header could replace what the signer has demanded.
        if (!name.StartsWith(Prefix, StringComparison.Ordinal)) { request.Headers.RemoveAll(one => one.Name == name); }
        if (!isDropped && request.Header(name) is null) { request.AddHeader(name, pair.Value); }
        return true;
    });

    // Returns null for an ordinary parameter. A digest or a condition is a promise, so it is never ignored.
    private static string? HeaderOf(string parameter, string value)
    {
        string name = parameter.ToLowerInvariant();
        if (!name.StartsWith(Prefix, StringComparison.Ordinal)
            && name is not ("content-md5" or "if-match" or "if-none-match"))
        {
            return null;
        }

        return HttpSyntax.IsToken(parameter) && !Encoding.UTF8.GetBytes(value).ContainsAny(HttpSyntax.Controls)
            ? name
            : throw new S3Exception(S3Error.InvalidArgument, "A parameter that stands for a header is not valid.");
    }
}
