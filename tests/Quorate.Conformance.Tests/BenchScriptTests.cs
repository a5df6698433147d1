using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The scripts that measure, as small as they go: they end well, print their tables, and no request failed. Times are not looked at.</summary>
[Trait("Category", "Long")]
public sealed class BenchScriptTests
{
    // Goal: no script rots when an option, a verb or a result's name changes.
    [Theory]
    [InlineData("bench-etcd.sh", "0.3 1", "| 1 | events to 10 watches of a key | 8 |", "| etcd | 3,000 |")]
    [InlineData("bench-size.sh", "3000 512 0.3 1 quorate", "## quorate: 3000 of 3000 keys", "Restart after kill -9")]
    [InlineData("bench-groups.sh", "2", "| 1 |", "| 3 |")] // Its second load begins cold: on a busy machine 0.3 s were over before it was connected.
    [InlineData("bench-nodes.sh", "2 1 4", "| 4 | 2 |", "| 4 | 2 beside 1 |")]
    [InlineData("bench-transactions.sh", "0.2 1", "| plain put |", "| two etcd keyspaces |")]
    [InlineData("bench-s3.sh", "0.2 1 ", "| GET 4KiB |", "| PUT 16MiB | 4 | coded |")] // The list of peers is empty.
    [InlineData("bench-dynamodb.sh", "0.2 1 3", "| 3 | PutItem |", "| 3 | GetItem |")]
    [InlineData("bench-cpu.sh", "1 1 idle", "| 3 | etcd, Redis, Kafka |", "| 1 | all five kinds |")]
    [InlineData("bench-cpu.sh", "2 1 shares", "| 1 | etcd put, one keyspace |", "| 1 | Kafka produce, batches |")]
    [InlineData("bench-cpu.sh", "2 1 slow", "| Redis SET, 256 pipelined |", "| etcd put, 16 keyspaces |")]
    [InlineData("bench-cpu.sh", "2 1 isolation", "| none |", "| slow reads, on the client port |")]
    [InlineData("bench-cpu.sh", "2 1 cost", "| etcd put, one keyspace |", "| Redis SET, one client |")]
    [InlineData("bench-cpu.sh", "1 1 encryption", "| etcd put, one keyspace |", "| etcd get, with a cache of 1 MiB |")]
    [InlineData("bench-queues.sh", "0.2 1  10000", "| publish the backlog |", "| 1,000 clients")] // No comparison.
    [InlineData("bench-redis.sh", "1000 1 1", "| ratio of CPU |", "| 1 | get, 16 pipelined |")]
    [InlineData("bench-redis.sh", "1000 1 programs-1", "| 1 | BullMQ job |", "| 1 | StackExchange.Redis |")]
    [InlineData("bench-redis.sh", "10000 1 shards", "| set |", "| get |")]
    [InlineData("bench-redis-commands.sh", "--rounds 1 --sizes small --modes loads,pipelined", "100 kB", "of 60")]
    [InlineData("bench-kafka.sh", "0.2 1 ", "| 8 consumers, batches of 64 |", "| produced MB |")] // No peers.
    [InlineData("bench-s3.sh", "0.2 1 minio-distributed", "| minio-distributed /s |", "| PUT 16MiB | 4 | coded |")]
    [InlineData("bench-sustained.sh", "1 etcd", "| etcd put | quorate | 1 |", "| etcd put | etcd | 1 |")]
    [InlineData("bench-sustained.sh", "1 etcd-tls 3", "TLS | quorate | 3 |", "TLS | etcd | 3 |")]
    [InlineData("bench-sustained.sh", "1 redis", "| Redis SET | quorate | 1 |", "| Redis SET | redis | 1 |")]
    [InlineData("bench-sustained.sh", "1 kafka", "| Kafka produce | quorate | 1 |", "| fixed rate /s |")]
    [InlineData("bench-sustained.sh", "1 s3", "| S3 PUT | quorate | 1 |", "| S3 PUT | minio | 1 |")]
    [InlineData("bench-sustained.sh", "1 dynamodb", "PutItem | quorate | 1 |", "PutItem | dynalite | 1 |")]
    [InlineData("bench-sustained.sh", "1 amqp", "| AMQP publish | quorate | 1 |", "| fixed rate /s |")]
    public void A_script_prints_its_table(string script, string arguments, string first, string last)
    {
        Tool.Find("curl");
        Tool.Find("etcd");
        int port = 18_000 + Environment.ProcessId % 180 * 32; // The scripts use the 32 from there on; elsewhere for each run of the tests, and below the ports of its servers.
        string[] small =
        [
            $"BENCH_BINARY={ServerProcess.Binary}", string.Create(CultureInfo.InvariantCulture, $"PORT={port}"), "KEYS=300", "MEMORY_KEYS=3000", "CLIENTS=4", "WATCHERS=10", "SETTLE=0", "FILL_SECONDS=60",
            "STALL_SECONDS=5", "RATES=5000", "MEMBERS=1", "COLD_KEYS=10000", "DATA_MIB=16", "SUSTAINED_MB=20",
            "STREAM_LOAD=bench/Quorate.StreamLoad/bin/Debug/net10.0/Quorate.StreamLoad",
        ];
        string[] parts = script switch
        {
            "bench-etcd.sh" => ["1 memory"],
            "bench-groups.sh" => ["1 3"],
            "bench-nodes.sh" => ["1 2"],
            _ => [],
        };
        Tool.Result result = Tool.Run(
            "/usr/bin/env", [.. small, "bash", Path.Combine(Sources.Directory, "eng", script), .. arguments.Split(' '), .. parts], seconds: 240);
        string output = result.Succeeded();
        Assert.Contains(first, output, StringComparison.Ordinal);
        Assert.Contains(last, output, StringComparison.Ordinal);
        Assert.DoesNotContain("errors", output, StringComparison.Ordinal);
    }
}
