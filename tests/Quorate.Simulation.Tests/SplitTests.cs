using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Redis.Machine;
using Quorate.Redis.Simulation;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>A group of a Redis keyspace becomes two, whatever happens to nodes and disks meanwhile.</summary>
public sealed partial class SplitTests
{
    private const int Keys = 40;

    private static readonly ShardId Parent = new(2);

    // Goal: a power cut in any change of a node's disk, while a group is split, loses no key and leaves each with one owner, on all nodes. Method: the cut comes at the n-th change, for
    // every third n there is; keys are written before, during and after.
    [Fact]
    [Trait("Category", "Long")]
    public void A_power_cut_anywhere_in_a_split_does_no_harm()
    {
        int cuts = 0;
        bool wasCut = true;
        for (long change = 1; wasCut; change += 3)
        {
            using var cluster = SimCluster.Start((ulong)change, new SimOptions { ClusterGroup = true, Keyspaces = 1, KeyspaceKind = RedisKind.Machine, KeyspaceGroups = 2, FlushEntries = 20 });
            cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), TimeSpan.FromSeconds(30));
            cluster.CreateKeyspaces(TimeSpan.FromSeconds(30));
            for (int key = 0; key < Keys; key++) { Set(cluster, key, "before"); }
            cluster.RunUntil(static c => c.ReplicasAgree(), TimeSpan.FromSeconds(30));
            SimNode node = cluster.Nodes[(int)(change % 3)];
            int lives = node.Lives;
            node.CutPowerAtChange(node.Disk.Changes + change, "P3");
            Split(cluster);
            for (int key = 0; key < Keys; key += 2) { Set(cluster, key, "meanwhile"); }
            cluster.RunUntil(static c => c.ReplicasAgree() && KeyspaceOf(c)!.Groups.Length == 3, TimeSpan.FromSeconds(60));
            wasCut = node.Lives > lives;
            cuts += wasCut ? 1 : 0;
            node.CutPowerAtChange(0, "P3");
            for (int key = 0; key < Keys; key += 4) { Set(cluster, key, "after"); }
            cluster.RunUntil(static c => c.ReplicasAgree(), TimeSpan.FromSeconds(30));
            foreach (SimNode member in cluster.Nodes)
            {
                for (int key = 0; key < Keys; key++)
                {
                    ShardId owner = KeyspaceOf(cluster)!.ShardOf(SlotOf(key));
                    Assert.Equal((key, key % 4 == 0 ? "after" : key % 2 == 0 ? "meanwhile" : "before"), (key, ValueOf(member, owner, key)));
                }
            }
        }

        Assert.True(cuts >= 10, $"only {cuts} changes of the disk were met");
    }

    // The removal arrives while the split is in the log of the cluster group, but is not applied.
    [Fact]
    public void A_member_that_the_new_shard_needs_is_removed_only_after_the_split()
    {
        var options = new SimOptions
        {
            Nodes = 2,
            ClusterGroup = true,
            Keyspaces = 1,
            KeyspaceKind = RedisKind.Machine,
            KeyspaceGroups = 2,
        };
        TimeSpan within = TimeSpan.FromSeconds(30);
        using var cluster = SimCluster.Start(seed: 1, options);
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), within);
        cluster.CreateKeyspaces(within);
        Set(cluster, key: 0, "before");
        cluster.RunUntil(static c => c.ReplicasAgree(), within);
        SimNode leader = cluster.LeaderOf(ShardId.First)!;
        var remove = new KvCommand.MemberRemove(cluster.Nodes.Single(node => node != leader).Id.Value);
        Run(new KvCommand.MemberSeed(
            [.. cluster.Nodes.Select(static n => new MemberRecord(n.Id.Value, $"{n.Id}", [$"http://n{n.Id}:1"], []))]));

        // The first change of members moves the cluster group's leadership here, which would delay the removal.
        Run(new KvCommand.MemberRemove(99));
        Assert.Same(leader, cluster.LeaderOf(ShardId.Cluster));

        leader.Do(static core => SimCluster.Propose(core, new KvCommand.ShardSplit(Parent.Value, 0), static _ => { }));
        Assert.Empty(KeyspaceOf(cluster)!.Splits);
        Run(remove);
        Assert.Equal((1, 2), (KeyspaceOf(cluster)!.Splits.Length, leader.Core!.Map.Members.Length));

        cluster.RunUntil(
            static c => c.ReplicasAgree() && KeyspaceOf(c) is { Groups.Length: 3, ActiveSplit: null }, within);
        Run(remove);
        Assert.Single(leader.Core!.Map.Members);
        Set(cluster, key: 0, "after");

        void Run(KvCommand command)
        {
            RequestOutcome? outcome = null;
            leader.Do(core => SimCluster.Propose(core, command, ended => outcome = ended));
            cluster.RunUntil(_ => outcome is not null, within);
            Assert.Equal(RequestOutcome.Done, outcome);
        }
    }

    [Theory]
    [InlineData(SplitReason.Size)]
    [InlineData(SplitReason.Load)]
    [Trait("Category", "Slow")]
    public void A_shard_splits_by_itself_only_if_that_divides_its_size_or_load(SplitReason reason)
    {
        TimeSpan within = TimeSpan.FromSeconds(60);
        using var cluster = SimCluster.Start(seed: 1, new SimOptions
        {
            ClusterGroup = true,
            PlacesCopies = true,
            Keyspaces = 1,
            KeyspaceKind = RedisKind.Machine,
            KeyspaceGroups = 2,
        });
        cluster.RunUntil(static c => c.Nodes.All(static node => node.Core?.Map.Placements is not null), within);
        cluster.CreateKeyspaces(within);
        var policy = new KvCommand.KeyspaceAutoSplit("served-1", IsOn: true)
        {
            SizeBytes = reason == SplitReason.Size ? 8_000 : 0,
            BytesPerSecond = reason == SplitReason.Load ? 500 : 0,
        };
        cluster.AskUntil(
            static map => map.Keyspaces.Find(Parent)!.AutoSplit.IsEnabled, within,
            core => SimCluster.Propose(core, policy, static _ => { }));
        var random = new Prng(7);
        int written = 0;

        WriteFor(TimeSpan.FromSeconds(12), static key => $"{{hot}}{key}");
        Assert.Empty(KeyspaceOf(cluster)!.Splits);

        // Twenty other slots share about 50 kB, or 4 kB a second. Size needs no split beyond the twentieth.
        WriteFor(TimeSpan.FromSeconds(20), static key => $"{{{key % 20}}}{key % 120}");
        cluster.RunUntil(static c => c.ReplicasAgree(), within);
        Assert.InRange(KeyspaceOf(cluster)!.Groups.Length, 4, 21);

        // The files that the new shards have inherited cause no further splits.
        Wait(TimeSpan.FromSeconds(20));
        int settled = KeyspaceOf(cluster)!.Groups.Length;
        Wait(TimeSpan.FromSeconds(20));
        Assert.Equal(settled, KeyspaceOf(cluster)!.Groups.Length);
        Assert.InRange(settled, 4, 21);

        void WriteFor(TimeSpan span, Func<int, string> nameOf)
        {
            for (long end = cluster.Now + (long)span.TotalMicroseconds; cluster.Now < end; written++)
            {
                Set(cluster, nameOf(written), string.Concat(Enumerable.Range(0, 25).Select(_ => $"{random.Next():x}")));
                Wait(TimeSpan.FromMilliseconds(80));
            }
        }

        void Wait(TimeSpan span)
        {
            long end = cluster.Now + (long)span.TotalMicroseconds;
            cluster.RunUntil(c => c.Now >= end, span + within);
        }
    }

    // This seed has a planner, and so automatic splits. Those of the operator would leave them no room.
    [Fact]
    [Trait("Category", "Long")]
    public void Shards_split_by_themselves_under_faults()
    {
        SimPlan plan = RedisScenario.Splits(seed: 1_000_004);
        var counter = new SplitCounter();
        SimResult result = SimRun.Execute(
            plan with { Faults = [.. plan.Faults.Where(static fault => fault is not GroupSplits), counter] });
        Assert.Null(result.Failure);
        Assert.NotEqual(0, counter.Count);
    }

    // The standby member is down during the whole split. It then gets all stages at once, from logs or from snapshots.
    // It must keep the keys that it had applied. The new shard's jobs are slow, so that the checks meet every step.
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_standby_member_that_missed_a_split_keeps_all_its_keys(bool needsSnapshot, bool restartsAgain)
    {
        TimeSpan within = TimeSpan.FromSeconds(60);
        using var cluster = SimCluster.Start(seed: 1, new SimOptions
        {
            Nodes = 1,
            Spares = 1,
            HasStandby = true,
            ClusterGroup = true,
            PlacesCopies = true,
            Keyspaces = 1,
            KeyspaceKind = RedisKind.Machine,
            KeyspaceGroups = 2,
            FlushEntries = 20,
            LogRetainBytes = needsSnapshot ? 2_000 : 1_000_000,
        });
        cluster.RunUntil(static c => c.Nodes[0].Core?.Map.Placements is not null, within);
        cluster.CreateKeyspaces(within);
        cluster.AddStandby(within);
        for (int key = 0; key < Keys; key++) { Set(cluster, key, "before"); }
        SimNode standby = cluster.Nodes[1];
        cluster.RunUntil(c => c.ReplicasAgree() && standby.Core!.StandbyLag < within, within);
        LogIndex applied = standby.Core!.StatusOf(Parent)!.Applied;
        standby.Kill();

        Split(cluster);
        cluster.RunUntil(static c => KeyspaceOf(c) is { Groups.Length: 3, ActiveSplit: null }, within);
        Keyspace keyspace = KeyspaceOf(cluster)!;
        ShardId child = keyspace.Splits[0].Child.Shard;
        int moved = Enumerable.Range(0, Keys).First(key => keyspace.ShardOf(SlotOf(key)) == child);
        int kept = Enumerable.Range(0, Keys).First(key => keyspace.ShardOf(SlotOf(key)) == Parent);
        for (int i = 0; i < (needsSnapshot ? 100 : 0); i++) { Set(cluster, kept, new string('x', 200)); }

        int snapshots = cluster.Reported.GetValueOrDefault("snapshot-installed");
        standby.HoldJob = name => name.StartsWith($"{child} ", StringComparison.Ordinal) ? 50_000 : null;
        standby.Start();
        if (restartsAgain)
        {
            cluster.RunUntil(_ => KeepsKey() && standby.Core?.StatusOf(child) is not null, within);
            standby.Kill();
            standby.Start();
        }

        cluster.RunUntil(c => KeepsKey() && c.ReplicasAgree(), within);
        Assert.True(Has(child));
        Assert.Equal(needsSnapshot, cluster.Reported.GetValueOrDefault("snapshot-installed") > snapshots);

        bool Has(ShardId shard) =>
            standby.Core!.StatusOf(shard) is not null && ValueOf(standby, shard, moved) == "before";

        // A takeover serves the key from the shard that the member's own map names.
        bool KeepsKey()
        {
            if (standby.Core?.StatusOf(Parent) is not { } status || status.Applied < applied) { return false; }
            bool hasMoved = standby.Core.Keyspaces.Find(Parent)?.ShardOf(SlotOf(moved)) == child;
            bool isInParent = Has(Parent)
                || standby.Core.Peek(Parent)!.Splits.HasSplitOff(child); // It hides that half.
            Assert.True(Has(child) || (isInParent && (needsSnapshot || !hasMoved)), $"k{moved} is lost");
            return true;
        }
    }

    // The standby member misses a split and a split of the new shard. The first region is lost after the n-th step of
    // its catch-up, for every n.
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("Category", "Slow")]
    public void A_takeover_keeps_all_keys_at_every_step_of_missed_splits(bool parentSnapshot, bool mapSnapshot) =>
        TakeOverAtEveryStep(parentSnapshot, mapSnapshot, shards: 2);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Slow")]
    public void A_takeover_keeps_all_keys_at_every_step_of_a_missed_conversion(bool needsSnapshots) =>
        TakeOverAtEveryStep(needsSnapshots, needsSnapshots, shards: 1);

    [Fact]
    public void No_standby_member_ends_a_split_before_the_holder_of_the_new_shard_has_data()
    {
        using var cluster = SimCluster.Start(seed: 1, new SimOptions
        {
            Nodes = 1,
            Spares = 2,
            HasStandby = true,
            DistributesStandby = true,
            ClusterGroup = true,
            PlacesCopies = true,
            Layout = [new("served-1", RedisKind.Machine) { Shards = 2, Replicas = 1 }],
        });
        cluster.RunUntil(static c => c.Nodes[0].Core?.Map.Placements is not null, Within);
        cluster.AddStandby(Within);
        cluster.CreateLayout(Within);
        cluster.RunUntil(
            static c => c.ReplicasAgree() && c.Nodes[1..].All(static node => node.Core!.StandbyLag < Within), Within);
        ShardId parent = KeyspaceOf(cluster)!.Shards.Last();
        SimNode holder = cluster.Nodes[1..].Single(node => node.Core!.CanServe(parent));
        NodeCore other = cluster.Nodes[1..].Single(node => node != holder).Core!;

        cluster.Network.Cut(0, holder.Index, isCut: true);
        Change(cluster, new KvCommand.ShardSplit(parent.Value, 0), static now => !now.Splits.IsEmpty);
        cluster.RunUntil(static c => KeyspaceOf(c) is { ActiveSplit: null }, Within);
        long end = cluster.Now + 1_000_000;
        cluster.RunUntil(c => c.Now >= end, Within);
        Assert.Equal(SplitStage.Begun, other.Keyspaces.Find(Parent)!.ActiveSplit?.Stage);

        cluster.Network.MendCuts();
        cluster.RunUntil(_ => other.Keyspaces.Find(Parent)!.ActiveSplit is null, Within);
        Assert.True(holder.Core!.CanServe(KeyspaceOf(cluster)!.Splits[0].Child.Shard));
    }

    private static void TakeOverAtEveryStep(bool parentSnapshot, bool mapSnapshot, int shards)
    {
        TimeSpan within = TimeSpan.FromSeconds(60);
        (bool hasCaughtUp, bool hasRebuilt) = (false, false);
        for (int steps = 0; !hasCaughtUp; steps++)
        {
            using SimCluster cluster = MissTwoSplits(parentSnapshot, mapSnapshot, shards, within);
            SimNode standby = cluster.Nodes[1];
            var installed = new HashSet<ShardId>();
            cluster.Changed += (_, change) =>
                installed.UnionWith(change.Name == "snapshot-installed" ? [change.Shard] : []);
            standby.Start();
            var seen = new HashSet<string>();
            cluster.RunUntil(
                c =>
                {
                    if (standby.Core?.Keyspaces.Find(Parent) is null) { return false; }
                    seen.Add(ProgressOf(standby.Core));
                    hasCaughtUp = c.ReplicasAgree();
                    return hasCaughtUp || seen.Count > steps;
                },
                within);
            Assert.True(!hasCaughtUp || !parentSnapshot || installed.Contains(Parent));
            Assert.True(!hasCaughtUp || !mapSnapshot || installed.Contains(ShardId.Cluster));

            hasRebuilt |= TakeOver(cluster, within);
            cluster.RunUntil(
                c => KeyspaceOf(c) is { ActiveSplit: null, TargetShardCount: 0 } now
                    && now.Groups.All(group => c.LeaderOf(group.Shard) == standby)
                    && now.Splits.All(split => !standby.Core!.Peek(split.Parent)!.Splits.HasRowsOf(split.Child.Shard)),
                within);
            Keyspace keyspace = KeyspaceOf(cluster)!;
            for (int key = 0; key < Keys; key++)
            {
                string? value = ValueOf(standby, keyspace.ShardOf(SlotOf(key)), key);
                Assert.True(value == "before", $"k{key} is lost in a takeover after {steps} steps");
                Set(cluster, key, "after");
            }
        }

        Assert.True(hasRebuilt || !parentSnapshot, "no takeover found the map ahead of the old shard");
    }

    // The standby member, which is the second node, has all keys and is down.
    private static SimCluster MissTwoSplits(bool parentSnapshot, bool mapSnapshot, int shards, TimeSpan within)
    {
        var cluster = SimCluster.Start(seed: 1, new SimOptions
        {
            Nodes = 1,
            Spares = 1,
            HasStandby = true,
            ClusterGroup = true,
            PlacesCopies = true,
            Keyspaces = 1,
            KeyspaceKind = RedisKind.Machine,
            KeyspaceGroups = shards,
            FlushEntries = 20,
            LogRetainBytes = mapSnapshot ? 2_000 : parentSnapshot ? 20_000 : 1_000_000,
        });
        cluster.Recovery = new(cluster, losesWrites: true);
        cluster.Changed += cluster.Recovery.Heard;
        cluster.RunUntil(static c => c.Nodes[0].Core?.Map.Placements is not null, within);
        cluster.CreateKeyspaces(within);
        cluster.AddStandby(within);
        for (int key = 0; key < Keys; key++) { Set(cluster, key, "before"); }
        cluster.RunUntil(c => c.ReplicasAgree() && c.Nodes[1].Core!.StandbyLag < within, within);
        cluster.Nodes[1].Kill();

        if (shards == 1) { Grow(cluster, shards: 2); }
        else { Split(cluster); }
        cluster.RunUntil(static c => KeyspaceOf(c) is { Splits.Length: 1, ActiveSplit: null }, within);
        var again = new KvCommand.ShardSplit(KeyspaceOf(cluster)!.Splits[0].Child.Shard.Value, 0);
        cluster.AskUntil(
            static map => map.Keyspaces.Find(Parent)!.Splits.Length == 2, within,
            core => SimCluster.Propose(core, again, static _ => { }));
        cluster.RunUntil(static c => KeyspaceOf(c) is { Splits.Length: 2, ActiveSplit: null }, within);

        int kept = Enumerable.Range(0, Keys).First(key => KeyspaceOf(cluster)!.ShardOf(SlotOf(key)) == Parent);
        for (int i = 0; i < (parentSnapshot ? 200 : 0); i++)
        {
            Set(cluster, $"{{k{kept}}}filler", new string('x', 1000));
        }

        NodeCore leader = cluster.Nodes[0].Core!;
        for (int i = 0; i < (mapSnapshot ? 200 : 0); i++)
        {
            LogIndex applied = leader.StatusOf(ShardId.Cluster)!.Applied;
            cluster.Nodes[0].Do(
                static core => SimCluster.Propose(core, new KvCommand.KeyspaceDelete("absent"), static _ => { }));
            cluster.RunUntil(_ => leader.StatusOf(ShardId.Cluster)!.Applied > applied, within);
        }

        return cluster;
    }

    // Changes with each step of a split in the member's map or in one of its replicas.
    private static string ProgressOf(NodeCore core)
    {
        Keyspace keyspace = core.Keyspaces.Find(Parent)!;
        IEnumerable<string> replicas = keyspace.AllShards.Select(shard => core.Peek(shard) is { } replica
            ? $"{replica.IsUninitialized} {replica.Splits.LastChild} "
                + $"{replica.Splits.HasSplitOff(replica.Splits.LastChild)}"
            : "missing");
        return $"{keyspace.ActiveSplit?.Stage}: {string.Join(',', replicas)}";
    }

    // Recovers without starting a shard empty. Returns true if a new shard had to be rebuilt from the old one.
    private static bool TakeOver(SimCluster cluster, TimeSpan within)
    {
        SimNode standby = cluster.Nodes[1];
        cluster.Nodes[0].GiveUp(isSilent: false);
        cluster.Recovery!.QuorumLost();
        long askAt = cluster.Now + 2_000_000;
        var request = new RecoveryRequest([cluster.Nodes[0].Id]);
        (bool hasRebuilt, bool isDone) = (false, false);
        cluster.RunUntil(
            c =>
            {
                if (c.Now < askAt) { return isDone; }
                askAt = c.Now + 50_000;
                var plan =
                    RecoveryPlan.Make([RecoveryReport.Decode(standby.Core!.GetRecoveryReport().Encode())!], request);
                Assert.Null(plan.RefusalReason);
                Assert.DoesNotContain(plan.Shards, static shard => shard.IsLost);
                foreach (RecoveryOrder order in plan.Orders)
                {
                    hasRebuilt |= !order.Rebuild.IsEmpty;
                    standby.Do(core => Assert.Null(core.Recover(RecoveryOrder.Decode(order.Encode())!)));
                }

                isDone = plan.IsDone;
                return isDone;
            },
            within);
        return hasRebuilt;
    }

    // Asked again until the map has it: whoever leads the cluster's group may die with it, and a group whose members are to be told yet is not split.
    private static void Split(SimCluster cluster)
    {
        long askAt = 0;
        cluster.RunUntil(
            c =>
            {
                if (KeyspaceOf(c) is { Splits.IsEmpty: false }) { return true; }
                if (c.Now < askAt || c.LeaderOf(ShardId.Cluster) is not { } leader) { return false; }
                askAt = c.Now + 300_000;
                leader.Do(static core => SimCluster.Propose(core, new KvCommand.ShardSplit(Parent.Value, 0), static _ => { }));
                return false;
            },
            TimeSpan.FromSeconds(60));
    }

    private static Keyspace? KeyspaceOf(SimCluster cluster) => cluster.LeaderOf(ShardId.Cluster)?.Core?.Keyspaces.Find(Parent);

    private static int SlotOf(int key) => KeySlot.Of(Encoding.ASCII.GetBytes($"k{key}"));

    private static string? ValueOf(SimNode node, ShardId shard, int key)
    {
        using IReadView? view = node.Core!.OpenLocalView(shard);
        var words = new Arguments();
        words.Set("GET"u8.ToArray(), Encoding.ASCII.GetBytes($"k{key}"));
        var reply = new ByteWriter();
        new StructureReader(view!, clock: 0, unixTime: 0, seed: 0).Run(0, words, new ReplyWriter(reply));
        return Encoding.ASCII.GetString(reply.Written).Split("\r\n") is [_, { Length: > 0 } value, ..] ? value : null;
    }

    // As a door does: whoever has the slot by now is asked, and asked anew if another group has it.
    private static void Set(SimCluster cluster, string key, string value)
    {
        int slot = KeySlot.Of(Encoding.ASCII.GetBytes(key));
        Ask(
            cluster, c => KeyspaceOf(c)?.AfterSplit().ShardOf(slot), c => KeyspaceOf(c)?.ShardOf(slot),
            RedisRegisters.Command("SET", key, value), static reply => reply.AsSpan(1).StartsWith("+OK"u8));
    }

    private static void Set(SimCluster cluster, int key, string value) => Set(cluster, $"k{key}", value);

    // In turns of one and the other, until it is done.
    private static void Ask(SimCluster cluster, Func<SimCluster, ShardId?> one, Func<SimCluster, ShardId?> other, byte[] command, Func<byte[], bool> isDone)
    {
        bool hasEnded = false;
        long askAt = 0;
        int attempt = 0;
        cluster.RunUntil(
            c =>
            {
                if (hasEnded || c.Now < askAt || (attempt++ % 2 == 0 ? one : other)(c) is not { } shard || c.LeaderOf(shard) is not { } node) { return hasEnded; }
                askAt = c.Now + 8_000_000;
                node.Do(core => core.Propose(new Command { Shard = shard, Command = command, Ended = reply => (hasEnded, askAt) = (hasEnded || (reply is not null && isDone(reply)), 0) }));
                return hasEnded;
            },
            TimeSpan.FromSeconds(60));
    }

    private sealed record SplitCounter : SimFault
    {
        public int Count { get; private set; }

        public override ImmutableArray<string> Rows => [];

        internal override void Start(SimCluster cluster, Prng random, long end) =>
            cluster.Changed += (_, change) => Count += change.Name == "automatic-split" ? 1 : 0;
    }

    private sealed class Command : ProposeRequest
    {
        public required Action<byte[]?> Ended { get; init; }

        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply) => Ended(outcome == RequestOutcome.Done ? reply.ToArray() : null);
    }
}
