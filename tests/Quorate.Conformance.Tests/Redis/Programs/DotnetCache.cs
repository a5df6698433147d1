using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.StackExchangeRedis;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>.NET's distributed cache on StackExchange.Redis, with all nodes as its endpoints: what it was told to be kept is there.</summary>
internal sealed class DotnetCache : RedisProgram
{
    private static readonly TimeSpan LongestLook = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<int> _kept = new();
    private readonly CancellationTokenSource _stop = new();
    private ConnectionMultiplexer? _nodes;
    private RedisCache? _cache;
    private string _log = "";
    private Task _work = Task.CompletedTask;

    public override string Installed => AppContext.BaseDirectory;

    public override int Acknowledged => _kept.Count;

    public override string Log => _log;

    public override void Start(KilledRedis redis)
    {
        var nodes = new ConfigurationOptions { AbortOnConnectFail = false, DefaultDatabase = 8, SyncTimeout = 60_000 };
        foreach (int port in redis.Ports) { nodes.EndPoints.Add("127.0.0.1", port); }
        _nodes = ConnectionMultiplexer.Connect(nodes);
        _cache = new RedisCache(new RedisCacheOptions { ConnectionMultiplexerFactory = () => Task.FromResult<IConnectionMultiplexer>(_nodes) });
        _work = Task.Run(KeepAsync);
    }

    // While StackExchange.Redis looks which nodes there are, as it does when one is back, it passes over the death of another one (ReconfigureIfNeeded), and waits for that until it is back too. The
    // answer is true if it looked now, and not before.
    public override void SeeAll()
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < LongestLook; RealTime.Pass(50))
        {
            if (_nodes!.GetServers().All(static node => node.IsConnected) && _nodes.Configure()) { return; }
        }
    }

    public override void Check(KilledRedis redis)
    {
        foreach (int value in _kept) { Assert.Equal(Bytes(value), _cache!.Get(Key(value))); }
    }

    public override void Dispose()
    {
        _stop.Cancel();
        _work.Wait();
        _cache?.Dispose();
        _nodes?.Dispose();
        _stop.Dispose();
    }

    private async Task KeepAsync()
    {
        for (int value = 0; !_stop.IsCancellationRequested; value++)
        {
            try
            {
                await _cache!.SetAsync(Key(value), Bytes(value), new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) });
                _kept.Enqueue(value);
            }
            catch (Exception e) when (e is RedisException or RedisTimeoutException)
            {
                _log += string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:mm:ss}, {value}: {e.Message}\n"); // Kept or not.
            }

            await RealTime.PassAsync(50);
        }
    }

    private static string Key(int value) => string.Create(CultureInfo.InvariantCulture, $"page:{value}");

    private static byte[] Bytes(int value) => Encoding.UTF8.GetBytes(Key(value * 7919));
}
