using System.Globalization;
using Quorate.Client.Calls;
using Quorate.Conformance.Tests.Redis;
using Xunit;

namespace Quorate.Conformance.Tests.Kafka;

/// <summary>The changes of a keyspace as a topic, read by a program that knows nothing of it.</summary>
[Trait("Category", "Long")]
public sealed class KafkaChangesTests
{
    // Goal: a key and its event are one commit, so a consumer sees each change once and in order, though leaders are killed while etcd's clients write. Method: every change makes one
    // revision, and each record names its own: none may be missing, and none may come twice. What was acknowledged is among them.
    [Fact]
    public async Task Every_change_comes_once_and_in_order_while_leaders_are_killed()
    {
        const int Kills = 3;
        using var kafka = new KafkaCluster(3);
        Tool.Run(ServerProcess.Binary, ["keyspace", "update", "default", "--changes", "on", "--endpoints", kafka.Cluster.Servers[0].Endpoint.OriginalString]).Succeeded();
        using var consumer = new RunningTool(Tool.Find("kcat"), "-C", "-u", "-q", "-E", "-b", kafka.Brokers, "-t", "changes.default", "-o", "beginning", "-f", "%h %k=%s\n");
        var acknowledged = new List<string>();
        for (int round = 0; round <= Kills; round++)
        {
            ServerProcess leader = await kafka.Cluster.FindLeaderAsync();
            using var client = new KeyValues(kafka.Cluster.Servers.First(server => server != leader));
            for (int i = 0; i < 300; i++)
            {
                string value = string.Create(CultureInfo.InvariantCulture, $"{round}.{i}");
                try
                {
                    await client.PutAsync("numbers", value);
                    acknowledged.Add(value);
                }
                catch (RpcFailure)
                {
                    // Whether it was written, nobody knows.
                }

                if (i == 100 && round < Kills) { leader.Kill(); }
            }

            kafka.Cluster.StartAll();
        }

        string last = $"numbers={acknowledged[^1]}\n";
        Eventually.True(
            () => consumer.Output.EndsWith(last, StringComparison.Ordinal),
            detail: () => $"the last change does not come: {consumer.Output[^Math.Min(500, consumer.Output.Length)..]} {consumer.Error}");
        string[] lines = [.. consumer.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)];
        long[] revisions = [.. lines.Select(static line => long.Parse(line["revision=".Length..line.IndexOf(',', StringComparison.Ordinal)], CultureInfo.InvariantCulture))];
        Assert.Equal(Enumerable.Range(2, lines.Length).Select(static revision => (long)revision), revisions);
        Assert.Empty(acknowledged.Except(lines.Select(static line => line[(line.LastIndexOf('=') + 1)..])));
    }

    // Goal: what happens to keys of Redis from then on is told by the names that Redis has for it, with the value of strings.
    [Fact]
    public void What_happens_to_keys_of_redis_is_told()
    {
        int port = ServerProcess.FreePorts(1)[0];
        using var kafka = new KafkaCluster(1, "--redis-listen", string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}"));
        using var redis = new RedisClient(port);
        Eventually.True(() => redis.Do("SET before 1") == "OK", "the keyspace redis is not there");
        Tool.Quorate("keyspace", "update", "redis", "--changes", "on", "--endpoints", kafka.Cluster.Endpoints).Succeeded();
        foreach (string command in (string[])["SET greeting hello", "RPUSH list a b", "APPEND greeting !", "DEL greeting list"]) { redis.Do(command); }
        string read = kafka.Kcat(null, "-C", "-t", "changes.redis", "-o", "beginning", "-e", "-q", "-Z", "-f", "%k=%s %h\n");
        Assert.Equal(
            ["greeting=hello event=set", "list=NULL event=rpush", "greeting=hello! event=append", "greeting=NULL event=del", "list=NULL event=del"],
            read.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line[..line.IndexOf(",database=0", StringComparison.Ordinal)]));
    }
}
