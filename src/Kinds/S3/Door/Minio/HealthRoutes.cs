using System.Text;
using Quorate.S3.Door.Api;

namespace Quorate.S3.Door.Minio;

/// <summary>Serves the health checks of MinIO and LocalStack, which many Compose files and probes use.</summary>
internal static class HealthRoutes
{
    private const string Live = "health/live";
    private const string LocalStack = "_localstack"; // No bucket can have this name.

    /// <summary>True for a health check. These are never signed, so a bucket named minio keeps its objects.</summary>
    public static bool Matches(S3Exchange exchange) =>
        exchange is { Method: "GET" or "HEAD", IsVirtualHost: false, IsDashboard: false }
        && (exchange.Bucket, exchange.Key)
            is ("minio", Live or "health/ready" or "health/cluster" or "health/cluster/read")
            or (LocalStack, "health" or "init" or "init/ready")
        && (exchange.Header("authorization") ?? exchange.Query("X-Amz-Signature") ?? exchange.Query("Signature"))
            is null;

    /// <summary>Answers 200, or throws. All checks but liveness need a linearizable read of the index.</summary>
    public static async ValueTask ServeAsync(S3Exchange exchange, bool isAwsPort)
    {
        // A 200 would promise that the cluster keeps its quorum without this member.
        if (ApiCall.IsTrue(exchange.Query("maintenance"))) { throw ApiErrors.NotImplemented("the maintenance check"); }
        if (exchange.Key != Live)
        {
            exchange.Shard = exchange.Keyspace.Require();
            await exchange.RefreshViewAsync().ConfigureAwait(false);
            if (exchange.Keyspace.Node.NotReadyReason is { } starting)
            {
                throw new S3Exception(S3Error.ServiceUnavailable, starting);
            }
        }

        if (exchange.Bucket != LocalStack) { await exchange.Response.SendAsync(200).ConfigureAwait(false); }
        else
        {
            byte[] json = Encoding.UTF8.GetBytes(Report(exchange, isAwsPort));
            await exchange.Response.SendAsync(200, json, "application/json").ConfigureAwait(false);
        }
    }

    // The seed takes the place of init scripts, and a member is ready only after it.
    private static string Report(S3Exchange exchange, bool isAwsPort)
    {
        string[] services = isAwsPort ? [.. exchange.Keyspace.AwsServices] : ["s3"];
        string states = string.Join(", ", services.Select(static name => $"\"{name}\": \"running\""));
        return exchange.Key switch
        {
            "health" => $"{{\"services\": {{{states}}}, \"edition\": \"quorate\"}}",
            "init" => """{"completed": {"BOOT": true, "START": true, "READY": true}, "scripts": []}""",
            _ => """{"completed": true, "scripts": []}""",
        };
    }
}
