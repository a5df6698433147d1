namespace Shop.Common;

/// <summary>One microservice. A process runs exactly one.</summary>
internal interface IService
{
    /// <summary>Registers the service's stores, clients and background work.</summary>
    void Configure(WebApplicationBuilder builder);

    /// <summary>Creates its tables and sample data. Every instance calls this, so it must be idempotent.</summary>
    Task InitializeAsync(IServiceProvider services) => Task.CompletedTask;

    /// <summary>Maps its HTTP API. The gateway forwards only the routes under <c>/api</c>.</summary>
    void Map(IEndpointRouteBuilder routes);
}
