using System.Globalization;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines.KeyValue;
using Quorate.Storage.Engine;

namespace Quorate.Simulation.Figures;

/// <summary>
/// What clusters of many machines write in a second: the production code on simulated machines whose work takes time. It shows what the code adds as a cluster grows, and nothing of a real
/// machine's caches, its disks or its network's limits.
/// </summary>
public static class ScaleCurve
{
    /// <summary>Groups of three copies for each machine.</summary>
    public const int GroupsPerMachine = 2;

    /// <summary>Clients of each group; each waits for its answer before it writes again.</summary>
    public const int ClientsPerGroup = 64;

    /// <summary>Bytes of a value.</summary>
    public const int ValueBytes = 256;

    /// <summary>Microseconds that a sync of the log takes at most; at least it takes 50.</summary>
    public const int MaxSyncMicros = 500;

    /// <summary>Microseconds from one machine to another at most; at least 50.</summary>
    public const int MaxDelayMicros = 150;

    private const int Copies = 3;
    private const long WarmUpMicros = 50_000;
    private const long SpanMicros = 100_000;
    private static readonly TimeSpan SetUpWithin = TimeSpan.FromMinutes(30);

    /// <summary>About what a put costs a processor here, and what it costs a follower.</summary>
    public static MachineCosts Costs { get; } = new(RequestNanos: 20_000, FrameNanos: 10_000, ByteNanos: 20);

    /// <summary>Makes a cluster, waits until the planner has nothing left to do, and measures. Equal numbers give equal results.</summary>
    /// <param name="machines">Three at least.</param>
    public static ScalePoint Measure(int machines)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(machines, Copies);
        using var cluster = SimCluster.Start(seed: (ulong)machines, new()
        {
            Nodes = machines,
            ClusterGroup = true,
            PlacesCopies = true,
            AreAlike = true,
            Costs = Costs,
            MinDelayMicros = 50,
            MaxDelayMicros = MaxDelayMicros,
            MaxSyncMicros = MaxSyncMicros,
            DisksForget = true, // None does; but who checks each message and each entry would take most of the time.
            Raft = new() { HeartbeatTicks = 10, ElectionTicks = 100 },
            Wal = new() { SegmentBytes = 16 * 1024 * 1024, SpareSegments = 1 },
            Engine = new EngineOptions(),
            FlushEntries = int.MaxValue,
            MaxEntryBytes = 64 * 1024,
            LogRetainBytes = 64 * 1024 * 1024,
        });
        ShardId[] groups = MakeGroups(cluster, machines * GroupsPerMachine);
        var answers = new List<long>();
        long from = cluster.Now + WarmUpMicros;
        Writer[] writers = [.. groups.SelectMany(group => Enumerable.Range(0, ClientsPerGroup).Select(client => new Writer(cluster, group, client, (began, ended) =>
        {
            if (ended >= from) { answers.Add(ended - began); }
        })))];
        foreach (Writer writer in writers) { writer.Next(); }
        cluster.RunTo(from + SpanMicros);
        answers.Sort();
        return new(machines, groups.Length, answers.Count * 1_000_000L / SpanMicros, answers[answers.Count / 2] / 1000.0, answers[(int)(answers.Count * 0.99)] / 1000.0);
    }

    private static ShardId[] MakeGroups(SimCluster cluster, int count)
    {
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), SetUpWithin);
        long askAt = 0;
        cluster.RunUntil(
            c =>
            {
                if (c.LeaderOf(ShardId.Cluster) is not { Core: { } core } leader) { return false; }
                int made = core.Keyspaces.All.Count();
                if (made == count || c.Now < askAt) { return made == count; }
                askAt = c.Now + 2_000_000;
                for (int i = 0; i < count; i++)
                {
                    string name = string.Create(CultureInfo.InvariantCulture, $"group-{i}");
                    if (core.Keyspaces.Find(name) is not null) { continue; }
                    var create = new KvCommand.KeyspaceCreate(name, 0) { Copies = Copies, Places = [.. Enumerable.Range(i, Copies).Select(at => c.Nodes[at % c.Nodes.Length].Id)] };
                    leader.Do(node => SimCluster.Propose(node, create, static _ => { }));
                }

                return false;
            },
            SetUpWithin);
        ShardId[] groups = [.. cluster.LeaderOf(ShardId.Cluster)!.Core!.Keyspaces.Shards];
        cluster.RunUntil(
            c => groups.All(group => c.LeaderOf(group) is not null) && c.LeaderOf(ShardId.Cluster)?.Core?.GetPlacementReport() is { Plan: { Steps.IsEmpty: true, Leaders.IsEmpty: true } }, SetUpWithin);
        return groups;
    }

    // Asks the group's leader, as a client does that knows it.
    private sealed class Writer(SimCluster cluster, ShardId group, int client, Action<long, long> answered)
    {
        private readonly EtcdRegisters _store = new();
        private SimNode? _leader;
        private long _value;

        public void Next()
        {
            long began = cluster.Now;
            cluster.After(MaxDelayMicros, () =>
            {
                SimNode leader = _leader ??= cluster.LeaderOf(group) ?? cluster.Nodes[0];
                leader.DoWork(Costs.RequestNanos, core => core.Propose(new Put
                {
                    Shard = group,
                    Command = _store.CommandOf(client, expected: null, ++_value, ValueBytes - 8),
                    Ended = isDone => cluster.After(MaxDelayMicros, () =>
                    {
                        if (isDone) { answered(began, cluster.Now); }
                        else { _leader = null; }
                        Next();
                    }),
                }));
            });
        }
    }

    private sealed class Put : ProposeRequest
    {
        public required Action<bool> Ended { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Ended(outcome == RequestOutcome.Done);
    }
}

/// <summary>What one cluster did.</summary>
/// <param name="Machines">Its size.</param>
/// <param name="Groups">Of three copies each.</param>
/// <param name="PutsPerSecond">Acknowledged.</param>
/// <param name="MedianMillis">From a client's request to its answer.</param>
/// <param name="P99Millis">99 of 100 took less.</param>
public sealed record ScalePoint(int Machines, int Groups, long PutsPerSecond, double MedianMillis, double P99Millis);
