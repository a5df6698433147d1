using System.Text.Json.Nodes;
using Quorate.Amqp.Door.Wire;
using Quorate.Amqp.Simulation;
using Quorate.Fixtures;
using Quorate.Simulation;
using Xunit;
using static Quorate.Fixtures.AmqpRemovals;
using static Quorate.Fixtures.SampleCalls;

namespace Quorate.Server.Tests.Amqp;

/// <summary>The timers of messages count an outage, but no jump of the wall clocks.</summary>
public sealed class QueueOutageTests
{
    private static readonly AmqpSample Kind = new();
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("restart", "due long unused", 2)]
    [InlineData("pause", "due long unused", 2)]
    [InlineData("jump", "short long unused", 0)]
    public Task Timers_of_20_seconds_end_in_an_outage_of_30(string fault, string delivering, int visible) =>
        SimKindCluster.RunAsync([Kind], shards: 0, async cluster =>
        {
            using KindConnection client = cluster.Connect(Kind, "a");
            await StartTimersAsync(client);
            await StrikeAsync(cluster, fault);

            JsonNode received = await SqsAsync(client, "ReceiveMessage", ",'MaxNumberOfMessages':10");
            Assert.Equal(visible, received["Messages"]?.AsArray().Count ?? 0);
            List<string> found = [];
            foreach (string queue in (string[])["short", "due", "long", "unused"])
            {
                await client.BeginAsync(Encode(Method.BasicGet, SimFrames.Ticket, queue, (byte)0));
                (Method answer, _) = await client.ExpectAsync(Method.BasicGetOk, Method.BasicGetEmpty);
                if (answer == Method.BasicGetOk) { found.Add(queue); }
                await client.EndAsync();
            }

            Assert.Equal(delivering, string.Join(' ', found));
        });

    private static async Task StartTimersAsync(KindConnection client)
    {
        await DeclareAsync(client, "due", []);
        await DeclareAsync(client, "long", new() { ["x-message-ttl"] = 45_000 });
        await DeclareAsync(client, "unused", new() { ["x-expires"] = 20_000 });
        await DeclareAsync(client, "short", new()
        {
            ["x-message-ttl"] = 20_000,
            ["x-dead-letter-exchange"] = "",
            ["x-dead-letter-routing-key"] = "due",
        });
        await RunAsync(client, Join([Publish("", "short", "m"), Publish("", "long", "m"), Publish("", "unused", "m")]));
        await SqsAsync(client, "CreateQueue");
        await SqsAsync(client, "SendMessage", ",'MessageBody':'hidden'");
        await SqsAsync(client, "ReceiveMessage", ",'VisibilityTimeout':20");
        await SqsAsync(client, "SendMessage", ",'MessageBody':'delayed','DelaySeconds':20");
    }

    private static async Task StrikeAsync(SimKindCluster cluster, string fault)
    {
        if (fault == "restart") { await cluster.InterruptAsync(Outage); }
        else if (fault == "pause")
        {
            foreach (SimNode node in cluster.Simulator.Nodes) { node.Pause(); }
            await cluster.PassAsync(Outage);
            foreach (SimNode node in cluster.Simulator.Nodes) { node.Resume(); }
        }
        else
        {
            // A later restart must not count the jump either.
            foreach (SimNode node in cluster.Simulator.Nodes) { node.Clock.OffsetMillis += 3_600_000; }
            await cluster.PassAsync(TimeSpan.FromSeconds(3));
            await cluster.InterruptAsync(TimeSpan.Zero);
        }

        await cluster.PassAsync(TimeSpan.FromMilliseconds(300));
    }
}
