using System.Text;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Replication;
using Quorate.Simulation;
using Quorate.StateMachines.KeyValue;
using Xunit;
using SimNode = Quorate.Simulation.SimNode;

namespace Quorate.Server.Tests.Replication;

/// <summary>Keyspaces whose machine is not etcd's, in a simulated cluster.</summary>
public sealed class OtherMachineTests
{
    private static readonly ShardId Shard = new(2);

    // Goal: a keyspace of another kind is there on all members, keeps what was acknowledged through a power cut of all, and its replicas are compared like any.
    [Fact]
    public void A_keyspace_of_another_kind_lives_like_any()
    {
        using var cluster = SimCluster.Start(4, new SimOptions { CheckTicks = 100, Kinds = TestKinds.Catalog });
        cluster.RunUntil(c => c.LeaderOf(ShardId.First) is not null, TimeSpan.FromSeconds(10));
        var create = new ByteWriter();
        new KvCommand.KeyspaceCreate("cache", 0) { Machine = TinyMachine.Kind.Id }.Encode(create);
        Do(cluster, ShardId.First, create.ToArray());
        cluster.RunUntil(c => c.LeaderOf(Shard) is not null, TimeSpan.FromSeconds(10));
        Do(cluster, Shard, "key=value"u8.ToArray());
        foreach (SimNode node in cluster.Nodes) { node.Crash(SimCrash.LoseUnsynced); }
        foreach (SimNode node in cluster.Nodes) { node.Start(); }
        cluster.RunUntil(c => c.Nodes.All(static node => ValueOf(node, "key") == "value"), TimeSpan.FromSeconds(20));
        cluster.RunUntil(c => c.Nodes.All(static node => node.Core!.StatusOf(Shard)!.Checks.Rounds >= 2), TimeSpan.FromSeconds(20));
        Assert.All(cluster.Nodes, static node => Assert.Equal((0, 0), (node.Core!.StatusOf(Shard)!.Checks.Mismatches, node.Core.StatusOf(Shard)!.Checks.Undecided)));
        cluster.CompareStates();
    }

    private static string? ValueOf(SimNode node, string key)
    {
        using IReadView? view = node.Core?.OpenLocalView(Shard);
        return view is not null && view.TryGet(Encoding.UTF8.GetBytes(key), out ReadOnlySpan<byte> value) ? Encoding.UTF8.GetString(value) : null;
    }

    private static void Do(SimCluster cluster, ShardId shard, byte[] command)
    {
        var request = new Request { Shard = shard, Command = command };
        cluster.LeaderOf(shard)!.Core!.Propose(request);
        cluster.RunUntil(_ => request.Outcome is not null, TimeSpan.FromSeconds(10));
        Assert.Equal(RequestOutcome.Done, request.Outcome);
    }

    private sealed class Request : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Outcome = outcome;
    }
}
