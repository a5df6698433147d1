using System.Globalization;
using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Kafka;
using Quorate.Conformance.Tests.Redis;
using Quorate.Conformance.Tests.Sites;
using Quorate.Core;
using Xunit;

namespace Quorate.Conformance.Tests;

[Trait("Category", "Long")]
public sealed class WriteAmplificationTests
{
    private const int ValueBytes = 16 * 1024;
    private const int Keys = 4096;
    private const int Writes = 3 * Keys;
    private const int Together = 32;

    // Each record goes to the log and to a table. Zeros in the segments of this young log would be a third copy.
    [Fact]
    public void A_produced_byte_is_written_about_twice()
    {
        using var kafka = new KafkaCluster(1);
        string records = string.Concat(Enumerable.Repeat($"{new string('x', 99_999)}\n", 1000));
        long before = WrittenBytes(kafka.Cluster.Servers[0]);
        kafka.Kcat(records, "-P", "-t", "t");
        double ratio = (double)(WrittenBytes(kafka.Cluster.Servers[0]) - before) / records.Length;
        TestContext.Current.TestOutputHelper!.WriteLine($"{ratio:0.00} bytes per produced byte");
        Assert.InRange(ratio, 1, 2.6);
    }

    [Fact]
    public async Task Compactions_do_not_rewrite_the_values_of_Redis()
    {
        int port = ServerProcess.FreePorts(1)[0];
        using ClusterProcesses cluster = Start("--redis-listen", $"127.0.0.1:{port}");
        using var client = new RedisClient(port);
        Eventually.True(() => client.Do("GET none") == "nil", "the keyspace");
        await CheckAsync(cluster, liveValues: Keys, rows =>
        {
            client.SendAll(rows.Select(static row => new[] { "SET", row.Key, row.Value }));
            Assert.All(rows, _ => Assert.Equal("OK", client.Read()));
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Compactions_do_not_rewrite_the_versions_of_etcd()
    {
        using ClusterProcesses cluster = Start();
        using var client = new RpcClient([cluster.Servers[0].Endpoint]);
        await CheckAsync(cluster, liveValues: Writes, rows => Task.WhenAll(rows.Select(row => client.CallAsync(
            Rpcs.Put, new() { Key = ByteString.CopyFromUtf8(row.Key), Value = ByteString.CopyFromUtf8(row.Value) },
            Eventually.Deadline))));
    }

    [Fact]
    public async Task Compactions_do_not_rewrite_the_items_of_DynamoDB()
    {
        int port = ServerProcess.FreePorts(1)[0];
        using ClusterProcesses cluster = Start("--dynamodb-listen", $"127.0.0.1:{port}");
        using var client = new ItemClient("127.0.0.1", port);
        await client.CreateTableAsync();
        await CheckAsync(
            cluster, liveValues: Keys, all => Task.WhenAll(all.Select(row => client.PutTextAsync(row.Key, row.Value))));
    }

    // Smaller memtables cause several compactions within seconds.
    private static ClusterProcesses Start(params string[] flags)
    {
        var cluster = new ClusterProcesses(
            1, "start", Directory.CreateTempSubdirectory("quorate-writes-").FullName,
            [.. flags, "--mem-table-bytes", "5MiB", "--wal-segment-bytes", "8MiB"]);
        cluster.StartAll();
        return cluster;
    }

    private static async Task CheckAsync(
        ClusterProcesses cluster, int liveValues, Func<(string Key, string Value)[], Task> write)
    {
        var random = new Prng(1);
        byte[] bytes = new byte[ValueBytes / 4 * 3];
        long before = WrittenBytes(cluster.Servers[0]);
        foreach (int[] group in Enumerable.Range(0, Writes).Chunk(Together)) { await write([.. group.Select(Row)]); }
        double written = (double)(WrittenBytes(cluster.Servers[0]) - before) / Writes / ValueBytes;
        TestContext.Current.TestOutputHelper!.WriteLine($"{written:0.00} bytes per stored byte");
        Assert.InRange(written, 1, 3.5);

        using var client = new RpcClient([cluster.Servers[0].Endpoint]);
        await Eventually.HoldsAsync(async () =>
        {
            var status = await client.CallAsync(Rpcs.Status, new() { WithQuorateVersion = true }, Eventually.Deadline);
            double stored = status.Replicas.Sum(static replica => replica.DiskBytes);
            Assert.InRange(stored / liveValues / ValueBytes, 0.9, 1.8);
        });

        (string, string) Row(int number)
        {
            random.Fill(bytes);
            return ($"k{(number < Keys ? number : random.Below(Keys))}", Convert.ToBase64String(bytes));
        }
    }

    private static long WrittenBytes(ServerProcess server) => long.Parse(
        File.ReadLines($"/proc/{server.ProcessId}/io")
            .Single(static line => line.StartsWith("wchar:", StringComparison.Ordinal)).Split(' ')[1],
        CultureInfo.InvariantCulture);
}
