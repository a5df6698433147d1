using Quorate.Amqp.Machine;
using Quorate.Amqp.Simulation;
using Quorate.Core;
using Xunit;

namespace Quorate.Simulation.Tests.Sweeps;

/// <summary>Seeds of the scenario of message queues, and their use of the disk.</summary>
public sealed class AmqpSeedTests
{
    private const int Messages = 200;
    private const int BodyBytes = 2_000;

    [Fact]
    [Trait("Category", "Long")]
    public void The_first_seeds_hold() => Sweep.First("queues", 7);

    [Fact]
    [Trait("Category", "Long")]
    public void A_run_repeats_exactly() => Assert.Equal(
        SimRun.Execute(Sweep.Plan("queues", 9)).TraceHash, SimRun.Execute(Sweep.Plan("queues", 9)).TraceHash);

    [Fact]
    [Trait("Category", "Slow")]
    public void One_unacknowledged_message_does_not_make_the_disk_grow()
    {
        using var cluster = SimCluster.Start(1, new() { Nodes = 1, Keyspaces = 1, KeyspaceKind = AmqpKind.Machine });
        cluster.Heal();
        cluster.CreateKeyspaces(TimeSpan.FromSeconds(30));
        SimAmqpLink link = cluster.AmqpOf(new(2)).TryConnect(0, new(1))!;
        var random = new Prng(1);
        ulong delivered = 0;
        link.OnDelivery = delivery =>
        {
            delivered = delivery.Tag;
            if (delivered > 1) { link.Ack(delivered); }
        };
        link.Declare("steady", []);
        link.Consume("steady");

        long before = Pass(Messages);
        long after = Pass(4 * Messages);
        Assert.True(after < before + (Messages * BodyBytes), $"the disk has grown from {before} to {after} bytes");

        // The bodies are random, so that no compression hides them.
        long Pass(int messages)
        {
            for (int i = 0; i < messages; i += 10)
            {
                ulong expected = delivered + 10;
                for (int j = 0; j < 10; j++) { link.Publish("", "steady", new(RandomText(random), 0)); }
                cluster.RunUntil(_ => delivered == expected, TimeSpan.FromSeconds(10));
            }

            cluster.RunTo(cluster.Now + 2_000_000);
            return cluster.Nodes[0].Disk.UsedBytes();
        }
    }

    private static string RandomText(Prng random)
    {
        byte[] bytes = new byte[BodyBytes * 3 / 4];
        random.Fill(bytes);
        return Convert.ToBase64String(bytes);
    }
}
