using Shop.Common;
using StackExchange.Redis;

namespace Shop.Catalog;

/// <summary>Caches the list of products in Redis for all instances (cache-aside).</summary>
internal sealed class ProductCache(IDatabase redis, ProductTable table)
{
    private const string Key = "catalog:products";

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    public async Task<Product[]> GetAllAsync()
    {
        if ((string?)await redis.StringGetAsync(Key) is { } cached) { return Json.Read<Product[]>(cached); }

        Product[] products = await table.ScanAsync();
        await redis.StringSetAsync(Key, Json.Write(products), Lifetime);
        return products;
    }
}
