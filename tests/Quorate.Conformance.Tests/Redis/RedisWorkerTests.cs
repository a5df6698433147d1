using System.Diagnostics;
using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>Workers that all send at once, at a member with 512 MiB. REDIS_WORKERS sets their number.</summary>
[Trait("Category", "Long")]
public sealed class RedisWorkerTests
{
    private const int JobBytes = 50_000;

    private static readonly int Workers =
        int.Parse(Environment.GetEnvironmentVariable("REDIS_WORKERS") ?? "10000", CultureInfo.InvariantCulture);

    [Theory]
    [InlineData(8, false, false)]
    [InlineData(8, true, false)]
    [InlineData(8, false, true)]
    [InlineData(8, true, true)]
    [InlineData(1, false, false)]
    public void Each_job_reaches_one_worker(int shards, bool blocks, bool sharesQueue)
    {
        using var redis = new RedisCluster(count: 1, shards);
        ServerProcess server = RestartSmall(redis);

        // The producer is the first worker, because a keyspace accepts 10,000 clients.
        List<RedisClient> workers = [];
        try
        {
            while (workers.Count < Workers)
            {
                workers.Add(new(redis.PortOf(0), timeoutSeconds: 300));
                Assert.Equal("PONG", workers[^1].Do("PING"));
            }

            if (!blocks) { Produce(); }
            for (int i = 1; i < Workers; i++) { Move(i); }
            if (blocks) { Produce(); }
            Move(0);
            List<int> jobs = workers.ConvertAll(static worker => NumberOf(worker.Read()));
            Assert.Equal(Enumerable.Range(0, Workers), jobs.Order());
            Assert.Equal(jobs, workers.Select(static (worker, i) => NumberOf(worker.Do($"LINDEX active:{i} 0"))));
            Assert.Equal($"{Workers}", workers[0].Do("DBSIZE"));
            TestContext.Current.TestOutputHelper!.WriteLine($"The member took {server.PeakResidentBytes >> 20} MiB.");
            Assert.InRange(server.PeakResidentBytes >> 20, 0, 512);
        }
        catch (IOException e)
        {
            throw new IOException($"A connection has failed. The member runs: {server.IsRunning}\n{server.Log}", e);
        }
        finally
        {
            workers.ForEach(static worker => worker.Dispose());
        }

        string QueueOf(int worker) => sharesQueue ? "queue" : $"queue:{worker}";

        void Move(int i) => workers[i].Send(blocks
            ? ["BLMOVE", QueueOf(i), $"active:{i}", "LEFT", "LEFT", "0"]
            : ["LMOVE", QueueOf(i), $"active:{i}", "LEFT", "LEFT"]);

        void Produce()
        {
            foreach (int[] jobs in Enumerable.Range(0, Workers).Chunk(100))
            {
                workers[0].SendAll(jobs.Select(i => new[] { "RPUSH", QueueOf(i), $"{i}".PadLeft(JobBytes, '0') }));
                Assert.All(jobs, _ => Assert.Matches(@"^\d+$", workers[0].Read()));
            }
        }
    }

    [Theory]
    [InlineData(8)]
    [InlineData(1)]
    public void Deep_pipelines_wait_for_room(int shards)
    {
        const int Depth = 1500;
        using var redis = new RedisCluster(count: 1, shards);
        ServerProcess server = RestartSmall(redis);
        string[][] pipeline = [.. Enumerable.Range(0, Depth).Select(static i => new[] { "SET", $"k{i}", "1" })];
        List<RedisClient> clients = [];
        try
        {
            while (clients.Count < Workers * 9 / 10)
            {
                clients.Add(new(redis.PortOf(0), timeoutSeconds: 600));
                Assert.Equal("PONG", clients[^1].Do("PING"));
            }

            clients.ForEach(client => client.SendAll(pipeline));
            clients.ForEach(client => Assert.Equal(Depth, pipeline.Count(_ => client.Read() == "OK")));
            TestContext.Current.TestOutputHelper!.WriteLine($"The member took {server.PeakResidentBytes >> 20} MiB.");
            Assert.InRange(server.PeakResidentBytes >> 20, 0, 512);
        }
        catch (IOException e)
        {
            throw new IOException($"A connection has failed. The member runs: {server.IsRunning}\n{server.Log}", e);
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }
    }

    private static ServerProcess RestartSmall(RedisCluster redis)
    {
        ServerProcess server = redis.Cluster.Servers[0];
        server.Stop();
        server.Launch = static start =>
        {
            start.Environment["DOTNET_GCTotalPhysicalMemory"] = "20000000"; // As in a container with 512 MiB.
            return Process.Start(start)!;
        };
        server.Start();
        server.WaitUntilReady();
        return server;
    }

    private static int NumberOf(string job)
    {
        Assert.True(job.Length == JobBytes, job);
        return int.Parse(job.AsSpan(JobBytes - 9), CultureInfo.InvariantCulture);
    }
}
