using System.Text.Json.Nodes;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Xunit;
using static Quorate.Conformance.Tests.Transactions.HttpConsumer;
using static Quorate.Conformance.Tests.Transactions.TransactionHttp;

namespace Quorate.Conformance.Tests.Transactions;

/// <summary><c>/v1/messages</c> on three members, with keyspaces whose shards have one replica each.</summary>
public sealed class MessageClusterTests : IDisposable
{
    private const int Partitions = 6;

    private readonly int[] _ports = ServerProcess.FreePorts(3);
    private readonly ClusterProcesses _cluster;

    public MessageClusterTests()
    {
        _cluster = new(
            3, "start", Directory.CreateTempSubdirectory("quorate-messages-").FullName,
            member => ["--keyspace-listen", $"events=kafka://127.0.0.1:{_ports[member]}", "--bcrypt-cost", "4"]);
        _cluster.StartAll();
    }

    public void Dispose() => _cluster.Dispose();

    // The steps share a cluster, because its start takes longer than they do.
    [Fact]
    public async Task Any_member_serves_consumers_with_the_rights_of_their_user()
    {
        _cluster.Run("keyspace create events --kind kafka --shards 3 --replicas 1");
        _cluster.Run("keyspace create jobs --kind amqp --replicas 1");
        await _cluster.SettledAsync();
        using var kafka = new PatientKafkaClient(_ports[0]);
        await kafka.CreateTopicAsync("shop.orders", Partitions, [], TestContext.Current.CancellationToken);
        MessageServer.Import(_cluster, "jobs", $"'queues':[{MessageServer.Queue("shop.mail")}]");
        HttpConsumer topic = OfTopic(_cluster.Servers[0].Endpoint, "events", "shop.orders");
        var queue = new HttpConsumer(_cluster.Servers[0].Endpoint, "jobs", "'queue':'shop.mail'");
        ServerProcess[] holders = [await _cluster.LeaderOfAsync("events"), await _cluster.LeaderOfAsync("jobs")];
        ServerProcess stranger = _cluster.Servers.Except(holders).First();

        await ConsumeThroughAllMembersAsync(topic, queue);
        await StopDuringLongPollAsync(topic, stranger);
        (topic.Endpoint, queue.Endpoint) = (stranger.Endpoint, stranger.Endpoint);
        await CheckRightsAsync(topic, queue);
    }

    private async Task ConsumeThroughAllMembersAsync(HttpConsumer topic, HttpConsumer queue)
    {
        string[] sent = [.. Enumerable.Range(10, 3 * Partitions).Select(static number => $"{number}")];
        await topic.WriteAsync(sent.Select(static (value, index) =>
            $"['produce','shop.orders',null,'{value}',{{'partition':{index % Partitions}}}]"));
        await queue.WriteAsync(sent.Select(static value => $"['publish','','shop.mail','{value}']"));
        foreach (HttpConsumer consumer in new[] { topic, queue })
        {
            var applied = new List<string>();
            for (int round = 0; applied.Count < sent.Length; round++)
            {
                consumer.Endpoint = _cluster.Servers[round % 3].Endpoint;
                foreach (JsonNode message in await consumer.NextAsync("'max':4"))
                {
                    Assert.Equal("200", await consumer.AcknowledgeAsync(message));
                    applied.Add((string)message["value"]!);
                }
            }

            Assert.Equal(sent, applied.Order(StringComparer.Ordinal));
        }
    }

    private async Task CheckRightsAsync(HttpConsumer topic, HttpConsumer queue)
    {
        await topic.WriteAsync($"['produce','shop.orders',null,'poison',{{'partition':{Partitions - 1}}}]");
        await queue.WriteAsync("['publish','','shop.mail','poison']");
        string[] setUp =
        [
            "user add root:r", "user grant-role root root", "user add alice:secret", "role add shop",
            "user grant-role alice shop", "role grant-keyspace shop read events --prefix other.",
            "role grant-keyspace shop read jobs --prefix //other.", "auth lock",
        ];
        foreach (string step in setUp) { _cluster.Run(step); }
        (HttpConsumer, string, string)[] all = [(topic, "events", "shop."), (queue, "jobs", "//shop.")];
        foreach ((HttpConsumer consumer, string keyspace, string prefix) in all)
        {
            await RefusedAsync("401 unauthenticated");
            consumer.Headers = [Basic("alice:guess")];
            await RefusedAsync("401 unauthenticated");
            consumer.Headers = [Basic("alice:secret")];
            await RefusedAsync("403 permission-denied");

            _cluster.Run($"role grant-keyspace shop read {keyspace} --prefix {prefix} --user root:r");
            JsonNode? message = null;
            await Eventually.HoldsAsync(async () => message = (await consumer.NextAsync())[0]);
            Assert.Equal("403 permission-denied", await consumer.RejectAsync(message!));
            _cluster.Run($"role grant-keyspace shop readwrite {keyspace} --prefix {prefix} --user root:r");
            await Eventually.HoldsAsync(async () =>
                Assert.EndsWith(".dead-letters", await consumer.RejectAsync(message!), StringComparison.Ordinal));

            Task RefusedAsync(string expected) => Eventually.HoldsAsync(async () => Assert.Equal(
                (expected, expected), (OutcomeOf(await consumer.TryReceiveAsync()), await consumer.LeaveAsync())));
        }

        HttpConsumer letters = OfTopic(topic.Endpoint, "events", "shop.orders.dead-letters");
        letters.Headers = topic.Headers;
        Assert.Equal(["poison"], ValuesOf(await letters.NextAsync()));
    }

    // A poll has begun once it has made its consumer a member of the group.
    private async Task StopDuringLongPollAsync(HttpConsumer topic, ServerProcess member)
    {
        topic.Endpoint = member.Endpoint;
        Assert.Equal("200", await topic.LeaveAsync());
        Task<Answered> poll = topic.PostOnceAsync("messages/receive", topic.Request("'waitMs':20000"));
        using var kafka = new PatientKafkaClient(_ports[0]);
        await Eventually.TrueAsync(
            async () => await kafka.AskAsync(
                new ConsumerGroupDescribeRequest { Groups = ["shop.orders"] }, version: 0,
                static response => response.Groups[0].Members.Count > 0, TestContext.Current.CancellationToken),
            "the long poll");
        member.Stop();
        Assert.Equal("429 unavailable", OutcomeOf(await poll));
        member.Start();
        member.WaitUntilReady();
    }
}
