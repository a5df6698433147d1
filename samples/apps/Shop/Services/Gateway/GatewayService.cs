using Shop.Common;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Forwarder;

namespace Shop.Gateway;

/// <summary>The only public process. YARP forwards <c>/api/NAME/...</c> to an instance of the service NAME.</summary>
internal sealed class GatewayService(string[] backends) : IService
{
    // Bodies are buffered for retries, so they must be small.
    private const int MaxBodyBytes = 64 * 1024;

    public void Configure(WebApplicationBuilder builder)
    {
        builder.Services.AddServiceCalls();
        builder.Services.AddSingleton<IForwarderHttpClientFactory, ResilientForwarding>();
        builder.Services.AddReverseProxy().LoadFromMemory([.. backends.Select(Route)], [.. backends.Select(Cluster)]);
    }

    public void Map(IEndpointRouteBuilder routes) => routes.MapReverseProxy();

    private static RouteConfig Route(string service) => new()
    {
        RouteId = service,
        ClusterId = service,
        Match = new() { Path = $"/api/{service}/{{**rest}}" },
        MaxRequestBodySize = MaxBodyBytes,
    };

    // The destination is a name. Service discovery resolves it for each attempt, so a retry can change the instance.
    private static ClusterConfig Cluster(string service) => new()
    {
        ClusterId = service,
        Destinations = new Dictionary<string, DestinationConfig>
        {
            [service] = new() { Address = $"http://{service}" },
        },
    };
}
