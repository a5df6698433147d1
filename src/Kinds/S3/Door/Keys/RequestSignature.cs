using System.Globalization;
using System.Text;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Http1;
using Quorate.S3.Door.Payloads;

namespace Quorate.S3.Door.Keys;

/// <summary>The signature of a request, of either version, from its Authorization header or its URL.</summary>
/// <param name="KeyId">The access key id.</param>
/// <param name="V4">The signature of version 4, or null.</param>
/// <param name="V2">The signature of version 2, or null.</param>
/// <param name="IsPresigned">True if it is in the URL.</param>
internal sealed record RequestSignature(string KeyId, SignatureV4? V4, string? V2, bool IsPresigned)
{
    /// <summary>The service that the scope of a signature must name.</summary>
    public const string Service = "s3";

    private const string Prefix = "x-amz-";
    private const long MaxPresignedSeconds = 7 * 24 * 60 * 60;
    private const int MaxShownLength = 8 * 1024;

    /// <summary>True if it signs the policy of a POST form.</summary>
    public bool IsOfForm { get; init; }

    /// <summary>Reads an Authorization header, and checks the time of the request.</summary>
    public static RequestSignature OfHeader(HttpRequest request, string header, DateTimeOffset now)
    {
        bool isV4 = header.StartsWith($"{SignatureV4.Algorithm} ", StringComparison.Ordinal);
        if (!isV4 && !(header.StartsWith("AWS ", StringComparison.Ordinal) && header.Contains(':')))
        {
            throw new S3Exception(S3Error.InvalidArgument, "Sign requests with Signature Version 4 or 2.");
        }

        DateTimeOffset time = SignatureV4.ParseTime(request.Header("x-amz-date") ?? request.Header("date"))
            ?? throw new S3Exception(S3Error.AccessDenied, "A signed request needs a valid Date or x-amz-date header.");
        if ((time - now).Duration() > SignatureV4.MaxSkew) { throw new S3Exception(S3Error.RequestTimeTooSkewed); }
        if (!isV4)
        {
            string[] parts = header["AWS ".Length..].Split(':', 2);
            return new(parts[0], null, parts[1], IsPresigned: false);
        }

        return SignatureV4.OfHeader(header, time, Service) is { } signature
            ? new(signature.KeyId, signature, null, IsPresigned: false)
            : throw new S3Exception(S3Error.AuthorizationHeaderMalformed);
    }

    /// <summary>Reads the signature of a URL, and checks that it has not expired. Returns null without one.</summary>
    public static RequestSignature? OfUrl(HttpRequest request, DateTimeOffset now)
    {
        if (request.Query("X-Amz-Algorithm") is not null || request.Query("X-Amz-Credential") is not null)
        {
            if (request.Query("X-Amz-Credential")?.Split('/').Length < 5)
            {
                throw new S3Exception(
                    S3Error.AuthorizationQueryParametersError,
                    "Error parsing the X-Amz-Credential parameter; the Credential is mal-formed; expecting "
                    + "\"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".");
            }

            if (SignatureV4.OfQuery(request, Service) is not { } signature
                || !long.TryParse(request.Query("X-Amz-Expires"), CultureInfo.InvariantCulture, out long seconds))
            {
                throw new S3Exception(S3Error.AuthorizationQueryParametersError);
            }

            if (seconds > MaxPresignedSeconds)
            {
                throw new S3Exception(S3Error.AuthorizationQueryParametersError, "X-Amz-Expires exceeds seven days.");
            }

            if (signature.Time - now > SignatureV4.MaxSkew) { throw Denied("Request is not valid yet"); }
            if ((now - signature.Time).TotalSeconds >= seconds)
            {
                throw Expired(signature.Time.ToUnixTimeSeconds() + Math.Max(seconds, 0), now)
                    .With("X-Amz-Expires", seconds);
            }

            return new(signature.KeyId, signature, null, IsPresigned: true);
        }

        if (request.Query("AWSAccessKeyId") is not { } id) { return null; }
        if (request.Query("Signature") is not { } value || HttpSyntax.Number(request.Query("Expires")) is not { } end)
        {
            throw Denied("Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters");
        }

        if (now.ToUnixTimeSeconds() >= end) { throw Expired(end, now); }
        return new(id, null, value.Replace(' ', '+'), IsPresigned: true);
    }

    /// <summary>Removes the signature from the URL, and turns the parameters that stand for headers to those.</summary>
    public static void CleanUrl(HttpRequest request) => UrlHeaders.MoveAll(request);

    /// <summary>Verifies version 4 for a request whose URL is not cleaned yet. Returns the error, or null.</summary>
    public S3Exception? VerifyV4(HttpRequest request, SigningKey key)
    {
        SignatureV4 signature = V4!;
        if (IsPresigned) { UrlHeaders.AddSigned(request, signature); }
        List<string>? unsigned = null;
        foreach ((string name, _) in request.Headers)
        {
            bool mustBeSigned = name == "host" || name.StartsWith(Prefix, StringComparison.Ordinal);
            if (mustBeSigned && !signature.Covers(name) && !IsImplied(request, name)
                && !UrlHeaders.Repeats(request, name))
            {
                (unsigned ??= []).Add(name);
            }
        }

        if (unsigned is not null)
        {
            throw Denied("There were headers present in the request which were not signed")
                .With("HeadersNotSigned", string.Join(", ", unsigned));
        }

        string payload = IsPresigned ? request.Query("X-Amz-Content-Sha256") ?? PayloadClaims.Unsigned
            : request.Header(PayloadClaims.FormHeader) ?? (request.ContentLength == 0 ? SignatureV4.EmptyHash
                : throw new S3Exception(S3Error.InvalidRequest, $"The header {PayloadClaims.FormHeader} is missing."));

        // Most clients send the path as they have signed it. Both forms decode to the same key.
        if (signature.Matches(key, request, request.RawPath, payload)) { return null; }
        string path = PercentEncoding.Encode(request.Path, keepsSlash: true);
        if (signature.Matches(key, request, path, payload)) { return null; }
        string text = signature.CanonicalRequest(request, path, payload) ?? "";
        return Mismatch(signature.StringToSign(SignatureV4.Algorithm, key.Hash(text)))
            .With("CanonicalRequest", Shown(text)).With("CanonicalRequestBytes", BytesOf(text));
    }

    /// <summary>Cleans the URL, whose <c>x-amz-</c> parameters version 2 signs as headers, and verifies.</summary>
    /// <param name="request">The request.</param>
    /// <param name="secret">The secret access key.</param>
    /// <param name="hostBucket">The bucket that the host name names, or null.</param>
    /// <returns>The error, or null.</returns>
    public S3Exception? VerifyV2(HttpRequest request, string secret, string? hostBucket)
    {
        string? expires = IsPresigned ? request.Query("Expires") : null;
        CleanUrl(request);
        string resource = hostBucket is null ? request.RawPath : $"/{hostBucket}{request.RawPath}";

        // boto3 signs the path of a bucket with a final slash, and sends it without one.
        bool isBucket = hostBucket is null && request.Path.LastIndexOf('/') == 0;
        return Matches(resource) || (isBucket && Matches(resource + "/")) ? null : Mismatch(TextOf(resource));

        string TextOf(string path) => SignatureV2.TextOf(request, path, expires);

        bool Matches(string path) => SignatureV2.Matches(V2!, secret, TextOf(path));
    }

    /// <summary>Returns the error for a wrong signature. Like S3's, it shows the text that the server signed.</summary>
    public S3Exception Mismatch(string signed) => new S3Exception(S3Error.SignatureDoesNotMatch)
        .With("AWSAccessKeyId", KeyId).With("StringToSign", Shown(signed))
        .With("SignatureProvided", Shown(V4?.Value ?? V2!)).With("StringToSignBytes", BytesOf(signed));

    private static string Shown(string text) => text[..Math.Min(text.Length, MaxShownLength)];

    private static string BytesOf(string text) =>
        string.Join(' ', Encoding.UTF8.GetBytes(Shown(text)).Select(static code => $"{code:x2}"));

    private static S3Exception Expired(long end, DateTimeOffset now) => Denied("Request has expired")
        .With("Expires", $"{DateTimeOffset.FromUnixTimeSeconds(end):s}Z").With("ServerTime", $"{now:s}Z");

    private static S3Exception Denied(string message) => new(S3Error.AccessDenied, message);

    // The hash of the body has a line of its own in the signed text. A header must not replace a presigned hash.
    private bool IsImplied(HttpRequest request, string header) => header == PayloadClaims.FormHeader
        && (!IsPresigned || request.Query("X-Amz-Content-Sha256") is null or PayloadClaims.Unsigned);
}
