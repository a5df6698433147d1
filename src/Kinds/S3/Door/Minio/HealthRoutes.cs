using Quorate.S3.Door.Api;

namespace Quorate.S3.Door.Minio;

/// <summary>Serves MinIO's health checks, which <c>mc ready</c> and many Compose files and probes use.</summary>
internal static class HealthRoutes
{
    private const string Live = "health/live";

    /// <summary>True for a health check. These are never signed, so a bucket named minio keeps its objects.</summary>
    public static bool Matches(S3Exchange exchange) =>
        exchange is
        {
            Bucket: "minio", Key: Live or "health/ready" or "health/cluster" or "health/cluster/read",
            Method: "GET" or "HEAD", IsVirtualHost: false, IsDashboard: false,
        }
        && (exchange.Header("authorization") ?? exchange.Query("X-Amz-Signature") ?? exchange.Query("Signature"))
            is null;

    /// <summary>Answers 200, or throws. All checks but liveness need a linearizable read of the index.</summary>
    public static async ValueTask ServeAsync(S3Exchange exchange)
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

        await exchange.Response.SendAsync(200).ConfigureAwait(false);
    }
}
