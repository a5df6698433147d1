using StackExchange.Redis;

/// <summary>A recommended item, and the like that contributed most to it. A popular fallback item has none.</summary>
internal sealed record Recommendation(string Item, double Score, string? Because);

internal sealed record UserPage(string[] Likes, Recommendation[] Recommendations);

/// <summary>Item-to-item collaborative filtering. A request reads the model in at most four round trips.</summary>
internal sealed class Recommender(IConnectionMultiplexer redis)
{
    public const int Count = 10;

    private const int RecentLikes = 10;
    private const int Neighbors = 30;

    private readonly IDatabase _db = redis.GetDatabase();

    public async Task<UserPage> ForAsync(string user)
    {
        string[] likes = Names(await _db.SortedSetRangeByRankAsync(Contract.Likes + user));
        Recommendation[] similar = likes.Length == 0 ? [] : await SimilarAsync(likes);
        if (similar.Length == Count) { return new UserPage(likes, similar); }

        string[] popular = await PopularAsync([.. likes, .. similar.Select(static one => one.Item)]);
        IEnumerable<Recommendation> fallback = popular.Select(static item => new Recommendation(item, 0, null));
        return new UserPage(likes, [.. similar.Concat(fallback).Take(Count)]);
    }

    /// <summary>Returns the most popular items. They are the fallback for new users, and the baseline.</summary>
    public async Task<string[]> PopularAsync(string[] excluded)
    {
        RedisValue[] items =
            await _db.SortedSetRangeByRankAsync(Contract.Popularity, 0, Count + excluded.Length - 1, Order.Descending);
        return [.. Names(items).Except(excluded).Take(Count)];
    }

    private static string[] Names(RedisValue[] values) => [.. values.Select(static value => value.ToString())];

    // An item's score is the sum of its cosine similarities to the recent likes: both(a, b) / sqrt(likes(a) likes(b)).
    private async Task<Recommendation[]> SimilarAsync(string[] likes)
    {
        string[] recent = [.. likes.TakeLast(RecentLikes)];
        SortedSetEntry[][] neighbors = await Task.WhenAll(recent.Select(item =>
            _db.SortedSetRangeByRankWithScoresAsync(Contract.Pairs + item, 0, Neighbors - 1, Order.Descending)));
        var pairs = recent
            .SelectMany((liked, i) =>
                neighbors[i].Select(other => (Liked: liked, Item: other.Element.ToString(), Both: other.Score)))
            .Where(pair => !likes.Contains(pair.Item))
            .ToList();

        string[] items = [.. recent.Union(pairs.Select(static pair => pair.Item))];
        double?[] counts = await _db.SortedSetScoresAsync(Contract.Popularity, [.. items]);
        var popularity = items.Zip(counts).ToDictionary(static one => one.First, static one => one.Second ?? 1);
        return
        [
            .. pairs
                .Select(pair => new Recommendation(
                    pair.Item, pair.Both / Math.Sqrt(popularity[pair.Liked] * popularity[pair.Item]), pair.Liked))
                .GroupBy(static part => part.Item)
                .Select(static parts => parts.MaxBy(part => part.Score)! with { Score = parts.Sum(part => part.Score) })
                .OrderByDescending(static one => one.Score)
                .ThenBy(static one => one.Item, StringComparer.Ordinal)
                .Take(Count),
        ];
    }
}
