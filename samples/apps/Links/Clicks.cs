using System.Collections.Concurrent;
using StackExchange.Redis;

/// <summary>Counts clicks. A write for each would cost more than the redirect, so they are written twice a second, all in one step.</summary>
internal sealed class Clicks(IDatabase redis) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentQueue<string> _new = new();

    public void Add(string code) => _new.Enqueue(code);

    public async Task<long[]> OfAsync(string[] codes) =>
        codes.Length == 0 ? [] : [.. (await redis.SortedSetScoresAsync("clicks", [.. codes.Select(static code => (RedisValue)code)])).Select(static score => (long)(score ?? 0))];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            await Task.Delay(Pause, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var counts = new Dictionary<string, int>();
            for (int left = _new.Count; left > 0 && _new.TryDequeue(out string? code); left--) { counts[code] = counts.GetValueOrDefault(code) + 1; }
            var batch = (RedisKey)$"clicks/batches/{Guid.NewGuid():n}";
            while (counts.Count > 0 && !await TryAsync(batch, counts) && !stoppingToken.IsCancellationRequested) { await Task.Delay(100, CancellationToken.None); }
        }
    }

    // A batch has a name, which is written with it. If no answer comes, nobody knows whether it was counted: sent again under its name, it counts once.
    private async Task<bool> TryAsync(RedisKey batch, Dictionary<string, int> counts)
    {
        ITransaction all = redis.CreateTransaction();
        all.AddCondition(Condition.KeyNotExists(batch));
        _ = all.StringSetAsync(batch, 1, TimeSpan.FromHours(1));
        foreach ((string code, int count) in counts) { _ = all.SortedSetIncrementAsync("clicks", code, count); }
        try
        {
            // A failover can abort the transaction too, so only the key proves that the batch was counted.
            return await all.ExecuteAsync() || await redis.KeyExistsAsync(batch);
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            return false;
        }
    }
}
