using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests.Loops;

/// <summary>A simulated cluster for scripts. Commands go straight to their shard's loop, as in the real host.</summary>
internal sealed class LoopCluster : IDisposable
{
    /// <summary>The shard of the first keyspace.</summary>
    public static readonly ShardId A = new(2);

    /// <summary>The shard of the second keyspace, if the first has one shard.</summary>
    public static readonly ShardId B = new(3);

    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(60);

    public LoopCluster(SimOptions options)
    {
        Sim = SimCluster.Start(1, options);
        Until(Sim.ReplicasAgree);
        Sim.CreateLayout(Longest);
        Until(Sim.ReplicasAgree);
    }

    public SimCluster Sim { get; }

    public ImmutableArray<SimNode> Nodes => Sim.Nodes;

    /// <summary>Members with the etcd keyspaces "a" and "b".</summary>
    public static SimOptions With(int nodes, int loops) => new()
    {
        Nodes = nodes,
        MinLoops = loops,
        MaxLoops = loops,
        ClusterGroup = true,
        OneSliceInTurn = true,
        MaxEntryBytes = 64 * 1024,
        Layout = [new("a", Catalog.KeyValue), new("b", Catalog.KeyValue)],
    };

    public static byte[] Put(string key, string value = "v")
    {
        var bytes = new ByteWriter();
        new KvCommand.Put(Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value)).Encode(bytes);
        return bytes.ToArray();
    }

    /// <summary>Proposes commands in one turn, so that a leader puts them into one entry.</summary>
    public static ImmutableArray<Request> Send(
        SimNode node, ShardId shard, params IEnumerable<ReadOnlyMemory<byte>> commands)
    {
        ImmutableArray<Request> requests = [.. commands.Select(one => new Request { Shard = shard, Command = one })];
        node.LoopOf(shard).Do(loop =>
        {
            foreach (Request request in requests) { loop.Propose(request); }
        });
        return requests;
    }

    /// <summary>Proposes one entry that puts so many different keys.</summary>
    public static ImmutableArray<Request> SendPuts(SimNode node, ShardId shard, int count) =>
        Send(node, shard, Enumerable.Range(0, count).Select(static i => (ReadOnlyMemory<byte>)Put($"k{i}")));

    /// <summary>The values that the member shows, in the order of their keys.</summary>
    public static string[] ValuesOf(SimNode node, ShardId shard)
    {
        using IReadView view = node.Core!.OpenLocalView(shard)!;
        RangeResult all = KvQueries.Range(view, new() { Key = "a"u8.ToArray(), RangeEnd = "z"u8.ToArray() });
        return [.. all.Records.Select(static record => Encoding.ASCII.GetString(record.Value.Span))];
    }

    public SimNode LeaderOf(ShardId shard)
    {
        Until(() => Sim.LeaderOf(shard) is not null);
        return Sim.LeaderOf(shard)!;
    }

    /// <summary>A member that leads neither the shard nor the cluster's own.</summary>
    public SimNode FollowerOf(ShardId shard) => Nodes.Except([LeaderOf(shard), LeaderOf(ShardId.Cluster)]).First();

    /// <summary>Writes through the shard's leader, and returns the latency in milliseconds.</summary>
    public long Write(ShardId shard, ReadOnlyMemory<byte> command)
    {
        SimNode leader = LeaderOf(shard);
        (long began, long ended) = (Sim.Now, 0);
        var request = new Request { Shard = shard, Command = command, Ended = () => ended = Sim.Now };
        leader.LoopOf(shard).Do(loop => loop.Propose(request));
        AwaitDone([request]);
        return (ended - began) / 1_000;
    }

    public void AwaitDone(ImmutableArray<Request> requests)
    {
        Until(() => requests.All(static request => request.Outcome is not null));
        Assert.All(requests, static request => Assert.Equal(RequestOutcome.Done, request.Outcome));
    }

    /// <summary>Changes the keyspaces. The action runs within the turn that acknowledges the change.</summary>
    public void Change(KvCommand command, Action? acknowledged = null)
    {
        RequestOutcome? outcome = null;
        LeaderOf(ShardId.Cluster).Do(core => SimCluster.Propose(core, command, ended =>
        {
            outcome = ended;
            acknowledged?.Invoke();
        }));
        Until(() => outcome is not null);
        Assert.Equal(RequestOutcome.Done, outcome);
    }

    public void Until(Func<bool> condition) => Sim.RunUntil(_ => condition(), Longest);

    public void Pass(int milliseconds)
    {
        long until = Sim.Now + (milliseconds * 1_000L);
        Until(() => Sim.Now >= until);
    }

    public void Dispose() => Sim.Dispose();

    /// <summary>A command that keeps its outcome.</summary>
    internal sealed class Request : ProposeRequest
    {
        public RequestOutcome? Outcome { get; private set; }

        public Action? Ended { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
            Outcome = outcome;
            Ended?.Invoke();
        }
    }
}
