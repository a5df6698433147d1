using StackExchange.Redis;

await using ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(args[0]);
IDatabase db = redis.GetDatabase();

await db.StringSetAsync("session:17", "ann", TimeSpan.FromMinutes(20));
Console.WriteLine($"session: {await db.StringGetAsync("session:17")}");

await db.SortedSetAddAsync("scores", [new("ann", 12), new("bob", 30)]);
RedisValue[] ranking = await db.SortedSetRangeByRankAsync("scores", order: Order.Descending);
Console.WriteLine($"ranking: {string.Join(", ", ranking)}");
