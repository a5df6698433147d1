using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Checks of commands across slots, for tests with a sharded keyspace at a <c>redis://</c> port.</summary>
/// <remarks>The tags {b} and {a} have the slots 3300 and 15495, which lie in different shards.</remarks>
internal static class CrossSlotChecks
{
    /// <summary>Runs a blocking client on a thread of its own.</summary>
    public static Task OnThread(Action client) => Task.Factory.StartNew(
        client, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Sends a transaction, and returns the reply of EXEC.</summary>
    public static string Transact(RedisClient client, params string[] lines)
    {
        Assert.Equal("OK", client.Do("MULTI"));
        foreach (string line in lines) { Assert.Equal("QUEUED", client.Do(line)); }
        return client.Do("EXEC");
    }

    /// <summary>Demands that MULTI and RENAME work across shards. They leave no keys.</summary>
    public static void DemandTransactionAndRename(int port)
    {
        using var client = new RedisClient(port);
        Assert.Equal("[1 2]", Transact(client, "INCR {a}count", "RPUSH {b}old x y"));
        Assert.Equal("OK", client.Do("RENAME {b}old {a}new"));
        Assert.Equal("[1 0 [x y]]", Transact(client, "GETDEL {a}count", "EXISTS {b}old", "LPOP {a}new 2"));
    }

    /// <summary>Demands that MGET never shows half of a transaction, while another client commits them.</summary>
    public static async Task DemandAtomicReadsAsync(int writerPort, int readerPort)
    {
        using RedisClient writer = new(writerPort), reader = new(readerPort);
        Assert.Equal("OK", writer.Do("MSET {a}pair 0 {b}pair 0"));
        Task writes = OnThread(() =>
        {
            for (int i = 1; i <= 50; i++)
            {
                Assert.Equal($"[{i} {i}]", Transact(writer, "INCR {a}pair", "INCR {b}pair"));
            }
        });
        Task reads = OnThread(() =>
        {
            do { Assert.Matches(@"^\[(\d+) \1\]$", reader.Do("MGET {a}pair {b}pair")); }
            while (!writes.IsCompleted);
        });
        await Task.WhenAll(writes, reads);
    }

    /// <summary>Demands that LMOVE works across shards when both lists have more than 1 MiB.</summary>
    public static void DemandLargeMove(int port)
    {
        using var client = new RedisClient(port);
        string[] elements = [.. Enumerable.Repeat(new string('x', 1000), 1200)];
        Assert.Equal("1201", client.Do(["RPUSH", "{a}queue", "first", .. elements]));
        Assert.Equal("1200", client.Do(["RPUSH", "{b}queue", .. elements]));
        Assert.Equal("first", client.Do("LMOVE {a}queue {b}queue LEFT RIGHT"));
        Assert.Equal("[1200 1201 first]", Transact(client, "LLEN {a}queue", "LLEN {b}queue", "LINDEX {b}queue -1"));
    }
}
