using System.Diagnostics;
using System.Globalization;
using StackExchange.Redis;

namespace Quorate.StreamLoad;

/// <summary>
/// Callers that share one connection of StackExchange.Redis, as the requests of a web application do. An operation
/// adds an item to a cart, reads the cart, raises a score, and reads the ten highest scores.
/// </summary>
internal static class SharedConnectionRun
{
    private const int Carts = 10_000, Items = 10, Players = 10_000;

    /// <summary>Returns the operations a second, and p50 and p99 of an operation in milliseconds.</summary>
    public static async Task<string> RunAsync(int port, int callers, int operations)
    {
        using ConnectionMultiplexer connection =
            await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port}").ConfigureAwait(false);
        int warmUp = operations / 4;
        await MeasureAsync(connection.GetDatabase(), callers, warmUp).ConfigureAwait(false);
        return await MeasureAsync(connection.GetDatabase(), callers, operations - warmUp).ConfigureAwait(false);
    }

    private static async Task<string> MeasureAsync(IDatabase redis, int callers, int operations)
    {
        double[] times = new double[operations];
        int next = -1;
        long begun = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => CallAsync())).ConfigureAwait(false);
        double rate = operations / Stopwatch.GetElapsedTime(begun).TotalSeconds;
        Array.Sort(times);
        return string.Create(
            CultureInfo.InvariantCulture, $"{rate},{times[operations / 2]},{times[(int)(operations * 0.99)]}");

        async Task CallAsync()
        {
            for (int number; (number = Interlocked.Increment(ref next)) < operations;)
            {
                long started = Stopwatch.GetTimestamp();
                string cart = $"cart:{Random.Shared.Next(Carts)}";
                await redis.HashIncrementAsync(cart, Random.Shared.Next(Items)).ConfigureAwait(false);
                await redis.HashGetAllAsync(cart).ConfigureAwait(false);
                await redis.SortedSetIncrementAsync("scores", Random.Shared.Next(Players), 1).ConfigureAwait(false);
                await redis.SortedSetRangeByRankAsync("scores", 0, 9, Order.Descending).ConfigureAwait(false);
                times[number] = Stopwatch.GetElapsedTime(started).TotalMilliseconds;
            }
        }
    }
}
