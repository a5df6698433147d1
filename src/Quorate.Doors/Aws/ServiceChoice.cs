using Quorate.Doors.Host;
using Quorate.Doors.Http1;

namespace Quorate.Doors.Aws;

/// <summary>Finds the service that a request is meant for, from its head alone. It verifies nothing.</summary>
internal static class ServiceChoice
{
    /// <summary>The name of S3 Control, whose clients sign as if for S3.</summary>
    public const string Control = "s3control";

    /// <summary>The path in the SigningCertURL of SNS envelopes.</summary>
    public const string CertificatePath = "/SimpleNotificationService-unsigned.pem";

    private const int MaxNameLength = 64;
    private const int AccountLength = 12;

    /// <summary>Returns one of the served services, or another one, or null if the request names none.</summary>
    public static AwsService? Of(HttpRequest head, AwsService[] served)
    {
        string? target = head.Header("x-amz-target");
        foreach (AwsService one in served)
        {
            if (one.Target is { } prefix && target.AsSpan().StartsWith(prefix)) { return one; }
        }

        ReadOnlySpan<char> name =
            head.Path.StartsWith("/v20180820/", StringComparison.Ordinal) && head.Header("x-amz-account-id") is not null
                ? Control
                : ScopeOf(head.Header("authorization") ?? head.Query("X-Amz-Credential"));
        if (name.IsEmpty && target?.LastIndexOf('.') is > 0 and var dot) { name = target.AsSpan(0, dot); }
        foreach (AwsService one in served)
        {
            if (name.SequenceEqual(one.Name)) { return one; }
        }

        if (!name.IsEmpty)
        {
            string other = name[..Math.Min(name.Length, MaxNameLength)].ToString();
            return new(other, other);
        }

        bool isOfSdk = (head.Header("amz-sdk-invocation-id") ?? head.Query("AWSAccessKeyId")) is not null
            || head.Header("authorization").AsSpan().StartsWith("AWS ");
        return IsForm(head) || head.Path == CertificatePath ? Array.Find(served, static one => one.TakesForms)
            : isOfSdk ? DefaultOf(served)
            : null;
    }

    /// <summary>Returns the service that gets the requests which name none.</summary>
    public static AwsService DefaultOf(AwsService[] served) => Array.Find(served, static one => one.IsDefault)!;

    /// <summary>True for a request with an <c>Action</c>, to the root or to the URL of a queue.</summary>
    public static bool IsForm(HttpRequest head)
    {
        bool hasAction = head.Parameters.Count > 0
            ? head.Method is "GET" or "POST" && head.Query("Action") is not null
            : head.Method == "POST" && head.Header("content-type").AsSpan()
                .StartsWith("application/x-www-form-urlencoded", StringComparison.OrdinalIgnoreCase);
        return hasAction && (head.Path == "/" || IsQueuePath(head.Path));
    }

    /// <summary>True for the path in the URL of a queue.</summary>
    public static bool IsQueuePath(string path) =>
        path.Split('/') is [_, { Length: AccountLength } account, _] && account.All(char.IsAsciiDigit);

    /// <summary>True if a web page calls a service that does not answer web pages.</summary>
    public static bool IsForbiddenToPage(HttpRequest head, AwsService service) =>
        !service.IsDefault && (head.Header("origin") ?? head.Header("sec-fetch-site")) is not null;

    // Unless it is given a service, curl signs with a part of the host, which may be a number.
    private static ReadOnlySpan<char> ScopeOf(ReadOnlySpan<char> credential)
    {
        credential = credential[..Math.Max(0, credential.IndexOf("/aws4_request"))];
        ReadOnlySpan<char> name = credential[(credential.LastIndexOf('/') + 1)..];
        return name is [>= 'a' and <= 'z', ..] ? name : default;
    }
}
