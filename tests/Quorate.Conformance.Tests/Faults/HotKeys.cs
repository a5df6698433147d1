using System.Collections.Concurrent;
using Google.Protobuf;
using Quorate.Client.Calls;
using StackExchange.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Many clients overwrite and read one key of etcd or Redis at once, with values of a megabyte.</summary>
internal sealed class HotKeys(FaultScene scene)
{
    private const string Key = "hot";
    private const int Clients = 6;
    private const int WritesOfEach = 3;
    private const int ValueBytes = 1 << 20;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static int _lastValue;

    // When each write was sent and acknowledged. The end of a write with an unknown outcome is the largest number.
    private readonly ConcurrentDictionary<int, (long Start, long End)> _writes = new();
    private int _reads;

    /// <summary>
    /// Demands that every value that is read is whole, and was not overwritten before the read began.
    /// </summary>
    public static async Task RunAsync(FaultScene scene)
    {
        await scene.HoldAsync(3000, 8000);
        if (scene.Stop.IsCancellationRequested) { return; }
        var load = new HotKeys(scene);
        long since = scene.Now;
        Func<int, Task> client = scene.Random.Next(2) == 0 ? load.RunEtcdAsync : load.RunRedisAsync;
        scene.Journal.Fault("hot-key", client.Method.Name);
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(i => Task.Run(() => client(i % scene.Nodes))));
        scene.Strike(since, load._reads >= Clients);
    }

    // The value starts with its number, from which the rest follows.
    private static byte[] ValueOf(int number)
    {
        byte[] value = new byte[ValueBytes];
        new Random(number).NextBytes(value);
        BitConverter.TryWriteBytes(value, number);
        return value;
    }

    private async Task RunEtcdAsync(int node)
    {
        Uri address = scene.Cluster.AddressOf(node, ServedProtocol.Transactions);
        using RpcClient client = scene.Cluster.Connect([address], keyspace: Marks.Name);
        var key = ByteString.CopyFromUtf8(Key);
        long revision = 0;
        await RunClientAsync(
            async value => revision =
                (await client.CallAsync(Rpcs.Put, new() { Key = key, Value = ByteString.CopyFrom(value) }, Patience))
                .Header.Revision,
            async () => (await client.CallAsync(Rpcs.Range, new() { Key = key }, Patience))
                .Kvs.SingleOrDefault()?.Value.ToByteArray());

        // The history would fill a small disk.
        await TryAsync(() => client.CallAsync(Rpcs.Compact, new() { Revision = revision }, Patience));
    }

    private async Task RunRedisAsync(int node)
    {
        FaultCluster cluster = scene.Cluster;
        var options = new ConfigurationOptions
        {
            EndPoints = { cluster.AddressOf(node, ServedProtocol.Redis).Authority },
            User = cluster.Login?.User,
            Password = cluster.Login?.Password,
            Ssl = cluster.CaFile is not null,
            AsyncTimeout = (int)Patience.TotalMilliseconds,
            AbortOnConnectFail = false,
        };
        if (cluster.CaFile is not null) { options.TrustIssuer(cluster.CaFile); }
        await using ConnectionMultiplexer connection = await ConnectionMultiplexer.ConnectAsync(options);
        IDatabase redis = connection.GetDatabase();
        await RunClientAsync(value => redis.StringSetAsync(Key, value), async () => await redis.StringGetAsync(Key));
    }

    private async Task RunClientAsync(Func<byte[], Task> write, Func<Task<byte[]?>> read)
    {
        for (int i = 0; i < WritesOfEach; i++)
        {
            int number = Interlocked.Increment(ref _lastValue);
            long start = scene.Now;
            _writes[number] = (start, long.MaxValue);
            if (!await TryAsync(() => write(ValueOf(number)))) { return; }
            _writes[number] = (start, scene.Now);

            byte[]? value = null;
            start = scene.Now;
            if (!await TryAsync(async () => value = await read())) { return; }
            Check(value, start);
            Interlocked.Increment(ref _reads);
        }
    }

    private void Check(byte[]? value, long readStart)
    {
        Assert.True(value is not null, "The hot key is missing after an acknowledged write.");
        int number = BitConverter.ToInt32(value);
        Assert.True(value.AsSpan().SequenceEqual(ValueOf(number)), $"Value {number} of the hot key is damaged.");

        // A value of an earlier run can be the late effect of a write with an unknown outcome.
        long end = _writes.TryGetValue(number, out (long Start, long End) own) ? own.End : long.MaxValue;
        Assert.False(
            _writes.Values.Any(later => end < later.Start && later.End < readStart),
            $"A read of the hot key returned value {number}, which had been overwritten.");
    }

    private static async Task<bool> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception e) when (e is RpcFailure or RedisException or TimeoutException)
        {
            return false;
        }
    }
}
