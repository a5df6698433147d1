using Quorate.Doors.Http1;
using Quorate.S3.Door.Api.Xml;
using Quorate.S3.Machine.Index;

namespace Quorate.S3.Door.Cors;

/// <summary>Applies a bucket's CORS rules. This precedes authentication, so that scripts can read its errors.</summary>
internal static class CrossOrigin
{
    private const string MethodHeader = "access-control-request-method";
    private const int MaxRequestedHeaders = 100;

    /// <summary>Answers an OPTIONS request, which browsers never sign.</summary>
    public static async ValueTask PreflightAsync(S3Exchange exchange)
    {
        string[] headers = (exchange.Header("access-control-request-headers") ?? "").Split(
            ',', MaxRequestedHeaders + 1, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        string origin = exchange.Header("origin")
            ?? throw new S3Exception(S3Error.BadRequest, "Insufficient information. Origin request header needed.");
        string method = exchange.Header(MethodHeader) ?? exchange.Method;
        Bucket? bucket = BucketQueries.Find(exchange.View, exchange.Bucket);
        if (bucket?.Has(BucketDocument.Cors) != true)
        {
            string reason = bucket is null ? "Bucket not found" : "CORS is not enabled for this bucket.";
            throw new S3Exception(S3Error.AccessForbidden, $"CORSResponse: {reason}")
                .With("Method", method).With("ResourceType", "BUCKET");
        }

        if (headers.Length > MaxRequestedHeaders || !TryAllow(exchange, origin, method, headers))
        {
            throw Refusal(method);
        }

        await exchange.Response.SendAsync(200).ConfigureAwait(false);
    }

    /// <summary>Returns the error for a request that no rule allows.</summary>
    public static S3Exception Refusal(string method) =>
        new S3Exception(S3Error.AccessForbidden).With("Method", method).With("ResourceType", "OBJECT");

    /// <summary>Adds the headers for any other request. Returns false if no rule allows its origin.</summary>
    public static async ValueTask<bool> AnnotateAsync(S3Exchange exchange)
    {
        if (exchange.IsDashboard || exchange.Header("origin") is not { } origin) { return true; }
        await exchange.LeaveThread();
        return TryAllow(exchange, origin, exchange.Header(MethodHeader) ?? exchange.Method, []);
    }

    private static bool TryAllow(S3Exchange exchange, string origin, string method, string[] headers)
    {
        if (BucketQueries.Find(exchange.View, exchange.Bucket) is not { } bucket
            || BucketQueries.Document(exchange.View, bucket, BucketDocument.Cors) is not { } document)
        {
            return false;
        }

        CorsRule? rule = CorsRule.ReadAll(XmlInput.Parse(document.Bytes.Span))
            .FirstOrDefault(one => one.Allows(origin, method, headers));
        if (rule is not null) { AddHeaders(exchange.Response, rule, origin, headers); }
        exchange.Response.KeepHeaders();
        return rule is not null;
    }

    private static void AddHeaders(HttpResponse response, CorsRule rule, string origin, string[] headers)
    {
        bool isForAll = rule.Origins.Contains("*");
        response.Header("Access-Control-Allow-Origin", isForAll ? "*" : origin);
        response.Header("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
        if (!isForAll) { response.Header("Access-Control-Allow-Credentials", "true"); }
        if (rule.MaxAge is { } seconds) { response.Header("Access-Control-Max-Age", seconds); }
        AddList("Access-Control-Allow-Methods", rule.Methods);
        AddList("Access-Control-Allow-Headers", headers);
        AddList("Access-Control-Expose-Headers", rule.Exposed);

        void AddList(string name, string[] items)
        {
            if (items.Length > 0) { response.Header(name, string.Join(", ", items)); }
        }
    }
}
