using System.Globalization;
using System.Text;
using Quorate.Doors.Http1;

namespace Quorate.Doors.AccessKeys;

/// <summary>A signature of AWS Signature Version 4, as a client has sent it.</summary>
/// <param name="KeyId">The access key id.</param>
/// <param name="Scope"><c>DATE/REGION/SERVICE/aws4_request</c>.</param>
/// <param name="SignedHeaders">The names of the signed headers, separated by semicolons.</param>
/// <param name="Value">The signature, in hexadecimal.</param>
/// <param name="Time">When it was made.</param>
internal sealed record SignatureV4(string KeyId, string Scope, string SignedHeaders, string Value, DateTimeOffset Time)
{
    /// <summary>The name of the algorithm.</summary>
    public const string Algorithm = "AWS4-HMAC-SHA256";

    /// <summary>The SHA-256 of no bytes.</summary>
    public const string EmptyHash = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

    private const string StampFormat = "yyyyMMdd'T'HHmmss'Z'";
    private const int DateLength = 8;

    /// <summary>How far the clocks of a client and a server may differ.</summary>
    public static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(15);

    private static readonly string[] TimeFormats =
        [StampFormat, "r", "ddd, d MMM yyyy HH:mm:ss zzz", "ddd, d MMM yyyy HH:mm:ss 'UTC'"];

    private readonly string _stamp = Time.UtcDateTime.ToString(StampFormat, CultureInfo.InvariantCulture);

    /// <summary>Returns the header or the URL parameter that has a request's key id and scope, or null.</summary>
    public static string? CredentialOf(HttpRequest request) =>
        request.Header("authorization") ?? request.Query("X-Amz-Credential");

    /// <summary>Parses the time of a request, in the basic format of ISO 8601 or as an HTTP date.</summary>
    public static DateTimeOffset? ParseTime(string? text) => DateTimeOffset.TryParseExact(
        text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
        ? time
        : null;

    /// <summary>Parses an Authorization header that begins with the algorithm. Returns null if malformed.</summary>
    public static SignatureV4? OfHeader(string authorization, DateTimeOffset time, string service)
    {
        ReadOnlySpan<char> fields = authorization.AsSpan(Algorithm.Length);
        return Of(
            Field(fields, "Credential="), Field(fields, "SignedHeaders="), Field(fields, "Signature="), time, service);
    }

    /// <summary>Parses the parameters of a presigned URL. Returns null if they are malformed.</summary>
    public static SignatureV4? OfQuery(HttpRequest request, string service) =>
        request.Query("X-Amz-Algorithm") != Algorithm ? null : Of(
            request.Query("X-Amz-Credential"), request.Query("X-Amz-SignedHeaders"), request.Query("X-Amz-Signature"),
            ParseTime(request.Query("X-Amz-Date")), service);

    /// <summary>Returns null unless all parts are there and the scope fits. Any region is accepted.</summary>
    public static SignatureV4? Of(
        string? credential, string? signedHeaders, string? value, DateTimeOffset? time, string service)
    {
        if (signedHeaders is null || value is null || time is null
            || credential?.Split('/', 6) is not [var id, { Length: DateLength } date, _, var named, "aws4_request"])
        {
            return null;
        }

        var signature = new SignatureV4(id, credential[(id.Length + 1)..], signedHeaders, value, time.Value);
        return named == service && signature._stamp.StartsWith(date, StringComparison.Ordinal) ? signature : null;
    }

    /// <summary>True if the signature covers a header.</summary>
    public bool Covers(string header)
    {
        foreach (Range range in SignedHeaders.AsSpan().Split(';'))
        {
            if (SignedHeaders.AsSpan(range).SequenceEqual(header)) { return true; }
        }

        return false;
    }

    /// <summary>True if this is the signature of a request.</summary>
    /// <param name="key">The key for <see cref="Scope"/>.</param>
    /// <param name="request">The request, as it was received.</param>
    /// <param name="path">Its canonical path, whose rules differ between services.</param>
    /// <param name="payload">The hash of its body, or the word that replaces it.</param>
    public bool Matches(SigningKey key, HttpRequest request, string path, string payload) =>
        CanonicalRequest(request, path, payload) is { } text
        && SigningKey.AreEqual(Sign(key, Algorithm, key.Hash(text)), Value);

    /// <summary>Returns the text whose hash is signed, or null if it is too long.</summary>
    public string? CanonicalRequest(HttpRequest request, string path, string payload)
    {
        var text = new StringBuilder(512).Append(request.Method).Append('\n').Append(path).Append('\n');
        if (request.Parameters.Count > 0) { text.AppendJoin('&', CanonicalQuery(request)); }
        text.Append('\n');
        int limit = text.Length + (2 * HttpParser.MaxHeadBytes);
        foreach (string name in SignedHeaders.Split(';'))
        {
            if (text.Length > limit) { return null; } // Only a list that repeats a name gets here.
            text.Append(name).Append(':').Append(CanonicalValue(request.Header(name) ?? "")).Append('\n');
        }

        return text.Append('\n').Append(SignedHeaders).Append('\n').Append(payload).ToString();
    }

    /// <summary>Signs some lines together with this signature's time and scope.</summary>
    public string Sign(SigningKey key, string algorithm, string lines) => key.Sign(StringToSign(algorithm, lines));

    /// <summary>Returns the text that <see cref="Sign"/> signs.</summary>
    public string StringToSign(string algorithm, string lines) => $"{algorithm}\n{_stamp}\n{Scope}\n{lines}";

    private static string? Field(ReadOnlySpan<char> fields, string prefix)
    {
        foreach (Range range in fields.Split(','))
        {
            ReadOnlySpan<char> field = fields[range].Trim();
            if (field.StartsWith(prefix, StringComparison.Ordinal)) { return field[prefix.Length..].ToString(); }
        }

        return null;
    }

    private static IEnumerable<string> CanonicalQuery(HttpRequest request) => request.Parameters
        .Where(static pair => pair.Name != "X-Amz-Signature")
        .Select(static pair => (Name: PercentEncoding.Encode(pair.Name), Value: PercentEncoding.Encode(pair.Value)))
        .OrderBy(static pair => pair.Name, StringComparer.Ordinal)
        .ThenBy(static pair => pair.Value, StringComparer.Ordinal)
        .Select(static pair => $"{pair.Name}={pair.Value}");

    private static string CanonicalValue(string value) =>
        value.Contains("  ", StringComparison.Ordinal) || value.Contains('\t')
            ? string.Join(' ', value.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            : value;
}
