using Quorate.S3.Door.Dashboard;
using Quorate.S3.Door.Minio;

namespace Quorate.S3.Door.Api;

/// <summary>Routes, authorizes and serves an authenticated request.</summary>
internal static class S3Api
{
    /// <summary>Serves a request whose view is still open.</summary>
    /// <exception cref="S3Exception">The request has failed, and the caller sends the error.</exception>
    public static ValueTask ServeAsync(S3Exchange exchange)
    {
        // As in S3, this follows the signature, whose error shows a client the slash that it has added to the path.
        if (exchange is { Bucket: "", Key: not "" }) { throw new S3Exception(S3Error.InvalidBucketName); }
        S3Operation operation = ChunkHolders.Matches(exchange) ? ChunkHolders.Operation
            : DataUsage.TryClaim(exchange) ? DataUsage.Operation
            : Routing.Find(exchange.Request, exchange.Bucket, exchange.Key);
        exchange.Operation = operation.Index;
        return operation.IsBrief
            ? operation.Serve(ApiCall.Begin(exchange, operation))
            : LeaveAsync(exchange, operation);
    }

    private static async ValueTask LeaveAsync(S3Exchange exchange, S3Operation operation)
    {
        await exchange.LeaveThread();
        await operation.Serve(ApiCall.Begin(exchange, operation)).ConfigureAwait(false);
    }
}
