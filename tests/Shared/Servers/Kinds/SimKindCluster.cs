using Quorate.Core;
using Quorate.Replication;
using Quorate.Simulation;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Fixtures;

/// <summary>
/// The members a, b and c in the simulator, without faults, and with one keyspace of one replica for each kind. The
/// test runs on the simulator's thread, so it may await only this cluster, its connections and
/// <see cref="Eventually"/>.
/// </summary>
internal sealed class SimKindCluster : IKindCluster
{
    private const long StartMilliseconds = 1_800_000_000_000;

    private static readonly string[] Members = ["a", "b", "c"];

    // The sizes and periods are close to those of a server. The disks and links are fast, and so are the clients.
    private static readonly SimOptions Options = new()
    {
        ClusterGroup = true,
        PlacesCopies = true,
        AreAlike = true,
        TickMilliseconds = 100,
        RequestTicks = 70,
        Raft = new(),
        Engine = new(),
        Wal = new() { SegmentBytes = 1024 * 1024 },
        LogRetainBytes = 16 * 1024 * 1024,
        FlushEntries = 100_000,
        MaxEntryBytes = 1024 * 1024,
        SnapshotChunkBytes = 256 * 1024,
        MaxDelayMicros = 200,
        MaxSyncMicros = 500,
    };

    private readonly SimCluster _cluster;
    private readonly List<string> _log = [];

    private SimKindCluster(SimCluster cluster, IEnumerable<KindSample> kinds)
    {
        _cluster = cluster;
        cluster.Changed += (_, change) => _log.Add($"{change.Name} {change.Shard.Value} {change.Detail}");
        cluster.ClientLinks.HoldPerMille = 0;
        foreach (SimNode node in cluster.Nodes) { node.Clock.OffsetMillis = StartMilliseconds; }
        cluster.Heal();
        cluster.CreateLayout(Eventually.Deadline);
        foreach (KindSample kind in kinds) { kind.Simulate(cluster, ShardOf(kind)); }
        cluster.RunUntil(static all => all.ReplicasAgree(), Eventually.Deadline);
    }

    public IEnumerable<string> Log => _log;

    public SimCluster Simulator => _cluster;

    /// <summary>Runs a test on a new cluster, once its replicas are in place.</summary>
    /// <param name="kinds">The kinds that get a keyspace.</param>
    /// <param name="shards">The number of shards of each keyspace; 0 means one.</param>
    /// <param name="test">The test.</param>
    /// <param name="adjust">Changes the options of the cluster.</param>
    /// <param name="prepare">Runs before the doors are opened.</param>
    public static Task RunAsync(
        IReadOnlyList<KindSample> kinds, int shards, Func<SimKindCluster, Task> test,
        Func<SimOptions, SimOptions>? adjust = null, Action<SimCluster>? prepare = null)
    {
        // A thread of the pool has no synchronization context, so the test continues inside the simulator's events.
        return Task.Run(() =>
        {
            SimOptions options = Options with { Layout = [.. kinds.Select(KeyspaceOf)] };
            using var cluster = SimCluster.Start(seed: 1, adjust?.Invoke(options) ?? options);
            prepare?.Invoke(cluster);
            Eventually.Clock = new SimulatedTime(cluster);
            Task running = test(new(cluster, kinds));
            cluster.RunToNext(() => running.IsCompleted, cluster.Now + Micros(5 * Eventually.Deadline));
            Assert.True(running.IsCompleted, "The test awaits something that the simulator does not complete.");
            return running;
        });

        SimKeyspace KeyspaceOf(KindSample kind) =>
            new(kind.Name, SimKinds.Catalog.Find(kind.Name)!) { Shards = Math.Max(1, shards), Replicas = 1 };
    }

    public ShardId ShardOf(KindSample kind) => _cluster.Created.Find(kind.Name)!.Shard;

    public KindConnection Connect(KindSample kind, string member) =>
        new(new SimKindPort(_cluster, NodeOf(member), ShardOf(kind), kind.Simulate(_cluster, ShardOf(kind))));

    public Task<T> AskAsync<T>(string member, Func<NodeCore, T> question) =>
        Task.FromResult(question(NodeOf(member).Core!));

    public Task SetQuotaAsync(KindSample kind, long bytes) => ChangeAsync(
        new KvCommand.KeyspaceUpdate(kind.Name, bytes), core => core.Keyspaces.Find(kind.Name)!.QuotaBytes == bytes);

    /// <summary>Gives every member a replica.</summary>
    public Task ReplicateAsync(KindSample kind) => ChangeAsync(
        new KvCommand.KeyspaceCopies(kind.Name, Members.Length),
        core => core.Map.Placements!.Find(ShardOf(kind))!.ReplicationFactor == Members.Length);

    public async Task<uint> EqualHashAsync(KindSample kind)
    {
        ulong?[] hashes = [];
        await Eventually.TrueAsync(
            () =>
            {
                hashes = [.. _cluster.Nodes.Select(node => node.HashOf(ShardOf(kind))?.Hash)];
                return hashes.All(hash => hash is not null && hash == hashes[0]);
            },
            $"equal {kind.Name} replicas");
        return unchecked((uint)hashes[0]!.Value);
    }

    /// <summary>Stops a member gracefully, and starts it again.</summary>
    public async Task RestartAsync(string member)
    {
        SimNode node = NodeOf(member);
        node.Stop(static () => { });
        await Eventually.TrueAsync(() => node.Core is null);
        node.Start();
    }

    /// <summary>Lets simulated time pass.</summary>
    public Task PassAsync(TimeSpan time)
    {
        var passed = new TaskCompletionSource();
        _cluster.After(Micros(time), passed.SetResult);
        return passed.Task;
    }

    /// <summary>Advances the clocks of a keyspace's shards and then the date, as a user's test does.</summary>
    public async Task SkipAsync(KindSample kind, TimeSpan time)
    {
        foreach (ShardId shard in _cluster.Created.Find(kind.Name)!.AllShards)
        {
            (long? until, bool isDone) = (null, false);
            await Eventually.TrueAsync(() =>
            {
                _cluster.LeaderOf(shard)?.Do(core =>
                {
                    core.AdvanceClock(shard, until: 0, date: 0); // A sleeping leader has not counted its sleep yet.
                    until ??= core.ClockOf(shard) + (long)time.TotalMilliseconds;
                    isDone = until is { } clock && core.AdvanceClock(shard, clock, date: 0);
                });
                return isDone;
            });
        }

        foreach (SimNode node in _cluster.Nodes) { node.Clock.OffsetMillis += (long)time.TotalMilliseconds; }
    }

    /// <summary>Kills all members, and starts them again after a time.</summary>
    public async Task InterruptAsync(TimeSpan time)
    {
        foreach (SimNode node in _cluster.Nodes) { node.Kill(); }
        await PassAsync(time);
        foreach (SimNode node in _cluster.Nodes) { node.Start(); }
        await Eventually.TrueAsync(() => _cluster.ReplicasAgree());
    }

    private static long Micros(TimeSpan time) => (long)time.TotalMicroseconds;

    private SimNode NodeOf(string member) => _cluster.Nodes[Array.IndexOf(Members, member)];

    private Task ChangeAsync(KvCommand change, Func<NodeCore, bool> isKnown)
    {
        _cluster.LeaderOf(ShardId.Cluster)!.Do(core => SimCluster.Propose(core, change, static _ => { }));
        return Eventually.TrueAsync(() => _cluster.Nodes.All(node => isKnown(node.Core!)), $"{change}");
    }

    private sealed class SimulatedTime(SimCluster cluster) : TimeProvider
    {
        public override long TimestampFrequency => 1_000_000;

        public override long GetTimestamp() => cluster.Now;

        public override DateTimeOffset GetUtcNow() =>
            DateTimeOffset.FromUnixTimeMilliseconds(StartMilliseconds + (cluster.Now / 1000));

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new SingleTimer { Callback = callback };
            cluster.After(Micros(dueTime), () => timer.Callback?.Invoke(state));
            return timer;
        }
    }

    // Delays and timeouts neither repeat nor change their timers.
    private sealed class SingleTimer : ITimer
    {
        public TimerCallback? Callback { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => Callback = null;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
