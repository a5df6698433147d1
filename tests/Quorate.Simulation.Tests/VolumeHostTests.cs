using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Simulation.Tests;

/// <summary>What nodes do with volumes. The test takes the part of the door, so it decides when files arrive.</summary>
public sealed class VolumeHostTests : IDisposable
{
    private const int FileBytes = 1_000_000;

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(60);
    private static readonly MachineKind Ledger = new(91, "ledger", FeatureLevel.First, static (_, _) => new OneFile());
    private static readonly MachineKind Kind =
        new(90, "files", FeatureLevel.First, static (_, _) => new Keys()) { Volumes = Ledger };

    private static readonly ShardId Volume = new(3);

    private readonly SimCluster _cluster = SimCluster.Start(
        1,
        new() { Nodes = 5, Zones = 1, AreAlike = true, ClusterGroup = true, PlacesCopies = true, Kinds = new(Kind) });

    private readonly SimNode[] _holders;
    private readonly SimNode[] _others;

    // All members ask for the first volume at once.
    public VolumeHostTests()
    {
        Until(_cluster.ReplicasAgree);
        Ask(new KvCommand.KeyspaceCreate("a", 0) { Machine = Kind.Id });
        Until(() => _cluster.Nodes.All(static node => node.Core!.Keyspaces.Count == 1));
        List<RequestOutcome> outcomes = [];
        foreach (SimNode node in _cluster.Nodes)
        {
            node.Do(core => core.AddVolume(core.Keyspaces.Find("a")!, isCoded: false, static _ => true, outcomes.Add));
        }

        Until(() => outcomes.Count == 5 && Placed.Members.Length == 3 && _cluster.Nodes.Count(HasReplica) == 3);
        Assert.All(outcomes, static outcome => Assert.Equal(RequestOutcome.Done, outcome));
        Assert.Single(Keeper.Core!.Keyspaces.Find("a")!.Volumes);
        _holders = [.. _cluster.Nodes.Where(HasReplica)];
        _others = [.. _cluster.Nodes.Except(_holders)];
        foreach (SimNode node in _holders) { Store(node); }
    }

    private SimNode Keeper => _cluster.LeaderOf(ShardId.Cluster)!;

    private ShardPlacements Placed =>
        _cluster.Nodes.First(node => node.Core is not null).Core!.Volumes.PlacementsOf(Volume)!;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_replica_stays_through_sleep_and_a_restart_until_its_successor_has_the_files()
    {
        BeginMove();
        _holders[0].Kill();
        _holders[0].Start();
        Pass(seconds: 5);
        Assert.True(HasFile(_holders[0]) && HasReplica(_holders[0]));
        Store(_others[0]);
        Until(() => !HasFile(_holders[0]) && Placed.Desired.SequenceEqual(Placed.Members));
    }

    [Fact]
    public void A_move_that_waits_for_files_does_not_hold_up_the_repair_of_another_replica()
    {
        BeginMove();
        _holders[1].Kill();
        Until(() => Votes(_others[1]));
        Assert.True(HasFile(_holders[0]));
    }

    [Fact]
    public void Recovery_keeps_a_leaving_replica_that_has_the_only_files()
    {
        _cluster.Recovery = new(_cluster, losesWrites: true);
        BeginMove();
        SimNode[] survivors = [_holders[0], _others[0]];
        Recover(survivors);
        Pass(seconds: 5);
        Assert.True(HasFile(_holders[0]));
        Store(_others[0]);
        Until(() => survivors.All(Votes) && Placed.Desired.Length == 2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Recovery_does_not_wait_for_the_files_of_a_removed_replica(bool isDeleted)
    {
        _cluster.Recovery = new(_cluster, losesWrites: true);
        (SimNode left, SimNode stale) = (_holders[0], _holders[1]);
        ReplicaId removed = left.Core!.Volumes.ReplicaOf(Volume)!.Id;
        BeginMove();
        stale.Kill();
        Store(_others[0]);
        Until(() => isDeleted ? !HasFile(left) : !HasReplica(left));
        foreach (SimNode node in _cluster.Nodes.Except([left, stale])) { node.Kill(); }
        stale.Start();
        Until(() => HasReplica(stale));
        stale.Core!.Volumes.KeepReplicasWhile(static _ => true);
        Assert.True(Lists(removed));
        Assert.Equal(!isDeleted, HasFile(left));
        Recover([left, stale]);
        Until(() => Votes(left) && Votes(stale) && !Lists(removed));

        bool Lists(ReplicaId replica) => stale.Core!.Peek(Volume)!.Membership.Contains(replica);
    }

    [Fact]
    public void Files_outlive_a_quarantine_and_a_snapshot_but_not_their_keyspace()
    {
        SimNode node = _holders[0];
        string table = $"shards/3/{node.Disk.List("shards/3").Single(static name => name[0] == 'g')}/table";
        node.MarkDamaged(isInLog: false);
        node.Do(core => core.ReportCorruption(Volume, new(table, 0, "the test says so")));
        Until(() => _cluster.Reported.ContainsKey("replica-set-aside") && node.Core!.CanServe(Volume));
        Assert.True(HasFile(node));
        Ask(new KvCommand.KeyspaceDelete("a"));
        Until(() => !_holders.Any(HasFile));
    }

    [Fact]
    public void The_quota_counts_the_content_once_on_every_member()
    {
        Ask(new KvCommand.KeyspaceUpdate("a", FileBytes));
        Until(() => _holders.All(static node => node.Core!.Volumes.IsOverQuota(Volume)));
        Assert.Equal(RequestOutcome.OverQuota, Report(_holders[0]));
        Until(() => _others.All(static node => node.Core!.Volumes.IsOverQuota(Volume)));
        Assert.Equal(new VolumeSize(FileBytes, 1), _others[0].Core!.Volumes.SizeOf(Volume));
        Assert.True(Keeper.Core!.GetPlacementReport()!.LeadersAndSizes()[Volume].Bytes >= FileBytes);
        Ask(new KvCommand.KeyspaceUpdate("a", 2 * FileBytes));
        Until(() => !_cluster.Nodes.Any(static node => node.Core!.Volumes.IsOverQuota(Volume)));
    }

    private static bool HasReplica(SimNode node) => node.Core?.Volumes.ReplicaOf(Volume) is not null;

    private static bool HasFile(SimNode node) => node.Disk.Exists("shards/3/chunks/file");

    private static bool Votes(SimNode node) => node.Core?.Find(Volume)?.IsVoter == true;

    private void Until(Func<bool> condition) => _cluster.RunUntil(_ => condition(), Within);

    private void Ask(KvCommand command) => Keeper.Do(core => SimCluster.Propose(core, command, static _ => { }));

    private void Pass(int seconds)
    {
        long until = _cluster.Now + (seconds * 1_000_000L);
        Until(() => _cluster.Now >= until);
    }

    private void BeginMove()
    {
        Keeper.Do(core => core.Move(new(Volume, Placed.DesiredAt, _others[0].Id, _holders[0].Id), static _ => { }));
        Until(() => Votes(_others[0]) && !Votes(_holders[0]));
        Pass(seconds: 1);
    }

    private void Recover(SimNode[] survivors)
    {
        foreach (SimNode node in _cluster.Nodes.Except(survivors)) { node.GiveUp(isSilent: false); }
        _cluster.Recovery!.QuorumLost();
        Pass(seconds: 2);
        var request = new RecoveryRequest([.. _cluster.Nodes.Except(survivors).Select(static node => node.Id)])
        {
            Level = FeatureLevel.Newest,
        };
        Until(() =>
        {
            var plan = RecoveryPlan.Make([.. survivors.Select(static node => node.Core!.GetRecoveryReport())], request);
            foreach (RecoveryOrder order in plan.Orders)
            {
                survivors.Single(node => node.Id == order.Member).Do(core => core.Recover(order));
            }

            return plan.IsDone;
        });
    }

    private void Store(SimNode node)
    {
        node.Disk.Open($"{node.Core!.Volumes.ReplicaOf(Volume)!.Directory}/file", OpenMode.Create).Dispose();
        Assert.Equal(RequestOutcome.Done, Report(node));
    }

    private RequestOutcome? Report(SimNode node)
    {
        RequestOutcome? outcome = null;
        byte[] command = OneFile.KeyOf(node.Core!.Volumes.ReplicaOf(Volume)!.Id);
        node.Do(core => core.Propose(new HostRequest(end => outcome = end) { Shard = Volume, Command = command }));
        Until(() => outcome is not null);
        return outcome;
    }

    // Stores each command as a key.
    private class Keys : KindMachine, IStateMachine
    {
        protected IStoreReader Store { get; private set; } = EmptyStore.Instance;

        public void FlushBufferedWrites(IStoreWriter store)
        {
        }

        public int FilterPrefixLength(ReadOnlySpan<byte> key) => key.Length;

        public ICompactionFilter? CreateCompactionFilter(IStoreReader store) => null;

        protected override void OpenOwn(IStoreReader store) => Store = store;

        protected override void ApplyOwn(in CommittedCommand command, IStoreWriter store, ByteWriter reply) =>
            store.Put(command.Payload, [1]);
    }

    // A volume of one file. Its keys are the replicas that have the file.
    private sealed class OneFile : Keys, IVolumeMachine
    {
        public long ContentBytes => FileBytes;

        public long ReplicaBytes => FileBytes;

        public long ChunkCount => 1;

        public static byte[] KeyOf(ReplicaId replica) => Encoding.ASCII.GetBytes($"has {replica}");

        public bool CanRemoveReplica(
            ReplicaId leaving, ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> isReachable) =>
            voters.Where(isReachable).All(voter => Store.TryGet(KeyOf(voter), out _));
    }
}
