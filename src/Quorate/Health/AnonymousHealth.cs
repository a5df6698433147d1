using System.Diagnostics;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Kv;
using Quorate.Rpc;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Health;

/// <summary>
/// Checks an endpoint that requires authentication when the command has no login, as in a container's health check.
/// It asks gRPC's health service, which is open to everyone and is also served on ports without HTTP pages.
/// </summary>
internal static class AnonymousHealth
{
    /// <summary>Returns the endpoint's health, without its status.</summary>
    public static async Task<EndpointStatus> AskAsync(
        Uri endpoint, EndpointAccess access, TimeSpan timeout, CancellationToken stop)
    {
        using RpcClient client = access.Connect(endpoint);
        try
        {
            bool isHealthy = await PassesAsync(RpcService.HealthService);
            long started = Stopwatch.GetTimestamp();
            if (isHealthy && await PassesAsync("readyz"))
            {
                return new(endpoint, null, "ok", Stopwatch.GetElapsedTime(started).TotalMilliseconds, true);
            }

            string[] checks = [.. RpcService.ReadinessChecks];
            bool[] passes = await Task.WhenAll(checks.Select(check => PassesAsync(RpcService.CheckService + check)));
            string failed = string.Join(", ", checks.Where((_, i) => !passes[i]).DefaultIfEmpty("/health"));
            return new(endpoint, null, $"failed: {failed}; pass --user for details", 0, true);
        }
        catch (RpcFailure e)
        {
            return new(endpoint, null, e.Message, 0, e.WasSent);
        }

        async Task<bool> PassesAsync(string service)
        {
            try
            {
                var request = new HealthCheckRequest { Service = service };
                HealthCheckResponse answer = await client.CallAsync(Rpcs.HealthCheck, request, timeout, stop);
                return answer.Status == HealthCheckResponse.Types.ServingStatus.Serving;
            }
            catch (RpcFailure e) when (e.Status == StatusCode.NotFound && service != "readyz")
            {
                return true; // Earlier releases know only readyz.
            }
        }
    }
}
