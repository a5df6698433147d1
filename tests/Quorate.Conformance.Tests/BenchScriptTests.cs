using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests;

/// <summary>The scripts that measure, as small as they go: they end well, print their tables, and no request failed. Times are not looked at.</summary>
[Trait("Category", "Long")]
public sealed class BenchScriptTests
{
    // Goal: no script rots when an option, a verb or a result's name changes.
    [Theory]
    [InlineData("bench-size.sh", "3000 512 0.3 1 quorate", "## quorate: 3000 of 3000 keys", "Restart after kill -9")]
    [InlineData("bench-groups.sh", "2", "| 1 |", "| 3 |")] // Its second load begins cold: on a busy machine 0.3 s were over before it was connected.
    [InlineData("bench-nodes.sh", "2 1 4", "| 4 | 2 |", "| 4 | 2 beside 1 |")]
    [InlineData("bench-transactions.sh", "0.2 1", "| plain put |", "| two etcd keyspaces |")]
    [InlineData("bench-cpu.sh", "1 1 idle", "| 3 | etcd, Redis, Kafka |", "| 1 | all five kinds |")]
    [InlineData("bench-cpu.sh", "2 1 shares", "| 1 | etcd put, one keyspace |", "| 1 | Kafka produce, batches |")]
    [InlineData("bench-cpu.sh", "2 1 slow", "| Redis SET, 256 pipelined |", "| etcd put, 16 keyspaces |")]
    [InlineData("bench-cpu.sh", "2 1 isolation", "| none |", "| slow reads, on the client port |")]
    [InlineData("bench-cpu.sh", "2 1 cost", "| etcd put, one keyspace |", "| Redis SET, one client |")]
    [InlineData("bench-cpu.sh", "1 1 encryption", "| etcd put, one keyspace |", "| etcd get, with a cache of 1 MiB |")]
    [InlineData("bench-redis-commands.sh", "--rounds 1 --sizes small --modes loads,pipelined", "100 kB", "of 60")]
    [InlineData("bench-compare.sh", "etcd 3 1 2", "| etcd put | 3 | etcd 3.", "| 2 × 1 s |")]
    [InlineData("bench-compare.sh", "redis 3 1 1", "| Redis SET | 3 | Redis 8.", "| 1 × 1 s |")]
    [InlineData("bench-compare.sh", "redis-get 1 1 1", "| Redis GET (pipelined) | 1 | Redis 8.", "| 1 × 1 s |")]
    [InlineData("bench-compare.sh", "kafka 1 1 1", "| Kafka produce | 1 |", "| - |")] // Debian has no Apache Kafka.
    [InlineData("bench-compare.sh", "amqp 1 1 1", "| AMQP publish | 1 | RabbitMQ 4.", "| 1 × 1 s |")]
    [InlineData("bench-compare.sh", "dynamodb 1 1 1", "| DynamoDB PutItem | 1 | dynalite 4.", "| 1 × 1 s |")]
    [InlineData("bench-compare.sh", "s3 1 1 2", "| S3 PUT (4 KiB) | 1 | MinIO 2025", "| 2 × 1 s |")]
    [InlineData("bench-compare.sh", "s3-large 3 3 1", "| S3 PUT (16 MiB) | 3 | MinIO 2025", "| 1 × 3 s |")]
    public void A_script_prints_its_table(string script, string arguments, string first, string last)
    {
        Tool.Find("curl");
        Tool.Find("etcd");
        int port = 18_000 + Environment.ProcessId % 180 * 32; // The scripts use the 32 from there on; elsewhere for each run of the tests, and below the ports of its servers.
        string[] small =
        [
            $"BENCH_BINARY={ServerProcess.Binary}", string.Create(CultureInfo.InvariantCulture, $"PORT={port}"),
            "CLIENTS=4", "SETTLE=0", "FILL_SECONDS=60", "STALL_SECONDS=5",
            "RATES=5000", "MEMBERS=1", "COLD_KEYS=10000",
            "STREAM_LOAD=bench/Quorate.StreamLoad/bin/Debug/net11.0/Quorate.StreamLoad",
            .. arguments.StartsWith("kafka", StringComparison.Ordinal) ? ["BENCH_PEERS="] : Array.Empty<string>(),
        ];
        string[] parts = script switch
        {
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
