using Microsoft.AspNetCore.Mvc;
using Shop.Common;

namespace Shop.Inventory;

/// <summary>Owns the stock and its reservations, and packs confirmed orders.</summary>
internal sealed class InventoryService : IService
{
    private static readonly Stock[] Samples = [new("kite", 5), new("lamp", 2_000), new("mug", 10_000), new("piano", 3)];

    public void Configure(WebApplicationBuilder builder)
    {
        builder.AddDynamoDb();
        builder.Services.AddSingleton<Warehouse>().AddSingleton<Queues>().AddHostedService<Packing>();
    }

    public async Task InitializeAsync(IServiceProvider services)
    {
        await services.GetRequiredService<Warehouse>().CreateAsync(Samples);
        await services.GetRequiredService<Queues>().CreateAsync();
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/api/inventory", (Warehouse warehouse) => warehouse.GetStockAsync());
        routes.MapPost(
            "/reservations",
            async ([FromHeader(Name = ServiceCalls.IdempotencyKey)] string key, Line[] lines, Warehouse warehouse) =>
                await warehouse.ReserveAsync(key, lines) is { } why ? Problems.Refused(why) : Results.NoContent());
        routes.MapDelete("/reservations/{**key}", (string key, Warehouse warehouse) => warehouse.ReleaseAsync(key));
    }
}
