using Quorate.Amqp.Machine;
using Quorate.Amqp.Simulation;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Simulation;
using Xunit;

namespace Quorate.Server.Tests.Amqp;

/// <summary>The consumer of a member that the leader has lost gets no new message.</summary>
public sealed class LostMemberTests
{
    private const int Messages = 10;

    private static readonly ShardId Shard = new(2);

    [Theory]
    [InlineData("kill", true)]
    [InlineData("kill", false)]
    [InlineData("restart", true)]
    [InlineData("restart", false)]
    [InlineData("pause", true)]
    [InlineData("pause", false)]
    [InlineData("cut", true)]
    [InlineData("cut", false)]
    public void The_remaining_consumer_gets_every_message(string fault, bool isLeader)
    {
        using var cluster = SimCluster.Start(1, new() { Nodes = 3, Keyspaces = 1, KeyspaceKind = AmqpKind.Machine });
        cluster.Heal();
        cluster.CreateKeyspaces(TimeSpan.FromSeconds(30));
        Pass(3000);
        SimNode lost = cluster.Nodes.First(node => (node == cluster.LeaderOf(Shard)) == isLeader);
        int[] received = new int[cluster.Nodes.Length];
        SimAmqpLink alive = Consume(cluster.Nodes.First(node => node != lost));
        Consume(lost);
        Pass(1000);

        if (fault == "pause") { lost.Pause(); }
        else if (fault == "cut") { cluster.Network.Shape((from, to) => (from == lost.Index) != (to == lost.Index)); }
        else { lost.Crash(SimCrash.LoseUnsynced); }
        if (fault == "restart") { cluster.After(1_050_000, lost.Start); }

        // Messages that wait for an election follow the new leader's notice. A follower's silence takes time to show.
        if (!isLeader) { Pass(1200); }
        Publish();
        Pass(4000);
        Assert.Equal(Messages, received[alive.Server.Index]);
        if (fault is "kill" or "restart") { return; }

        if (fault == "pause") { lost.Resume(); }
        else { cluster.Network.MendCuts(); }
        Pass(3000);
        Publish();
        Pass(500);
        Assert.Equal(Messages / 2, received[lost.Index]);

        void Pass(int milliseconds) => cluster.RunTo(cluster.Now + (1000L * milliseconds));

        void Publish()
        {
            for (int i = 0; i < Messages; i++) { alive.Publish("", "jobs", new($"{i}", 0)); }
        }

        SimAmqpLink Consume(SimNode node)
        {
            var link = new SimAmqpLink(cluster, node.Index, cluster.AmqpOf(Shard).Servers[node.Index], new(1))
            {
                OnDelivery = _ => received[node.Index]++,
            };
            link.Declare("jobs", []);
            link.Consume("jobs");
            return link;
        }
    }
}
