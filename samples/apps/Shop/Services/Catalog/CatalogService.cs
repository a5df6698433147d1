using Amazon.DynamoDBv2;
using Shop.Common;

namespace Shop.Catalog;

/// <summary>Owns the products, their prices and their images.</summary>
internal sealed class CatalogService : IService
{
    private static readonly Product[] Samples =
    [
        new("kite", "Kite", 24_00),
        new("lamp", "Desk lamp", 39_00),
        new("mug", "Mug", 9_50),
        new("piano", "Piano", 120_000_00),
    ];

    public void Configure(WebApplicationBuilder builder)
    {
        builder.AddDynamoDb();
        builder.AddRedis();
        builder.AddS3();
        builder.Services.AddSingleton<ProductTable>().AddSingleton<ProductCache>().AddSingleton<ProductImages>();
    }

    public async Task InitializeAsync(IServiceProvider services)
    {
        ProductTable products = services.GetRequiredService<ProductTable>();
        ProductImages images = services.GetRequiredService<ProductImages>();
        await products.CreateAsync();
        await images.CreateBucketAsync();
        foreach (Product product in Samples)
        {
            if (await products.FindAsync(product.Id) is not null) { continue; }
            await using Stream image = typeof(CatalogService).Assembly.GetManifestResourceStream($"{product.Id}.svg")!;
            await images.PutAsync(product.Id, image, "image/svg+xml");
            await products.TryAddAsync(product);
        }
    }

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/api/catalog", (ProductCache cache) => cache.GetAllAsync());
        routes.MapGet("/api/catalog/{id:id}/image", (string id, ProductImages images) => images.GetAsync(id));
        routes.MapPost("/quotes", QuoteAsync);
    }

    // The price of an order comes from the table, because the cache may be stale.
    private static async Task<IResult> QuoteAsync(Line[] lines, ProductTable products)
    {
        long total = 0;
        foreach (Line line in lines)
        {
            if (await products.FindAsync(line.Product) is not { } product)
            {
                return Problems.Refused($"The shop does not sell '{line.Product}'.");
            }

            total += product.Price * line.Quantity;
        }

        return Results.Ok(new Quote(total));
    }
}

internal sealed class ProductTable(IAmazonDynamoDB client) : JsonTable<Product>(client, "catalog");
