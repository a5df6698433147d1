using System.Collections.Immutable;
using System.Globalization;
using Google.Protobuf;
using Quorate.Checking.Disk;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Simulation.Etcd;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation;

/// <summary>
/// An operator changes the members over the etcd API, one request after the other: adds learners and voters, promotes, removes, moves
/// leadership. Demands that what was acknowledged has happened, and that on every node the group and the machine's records of it are the
/// same all the time. Members tell their names as servers do when they start.
/// </summary>
public sealed record MemberRequests : SimFault
{
    private const long CheckMicros = 100_000;
    private const long PatienceMicros = 3_000_000;
    private const int FewestToLoseOne = 4; // Members that may hold copies.

    private readonly SortedSet<ulong> _given = [];
    private readonly SortedSet<ulong> _voters = [];
    private readonly SortedSet<ulong> _learners = [];
    private readonly SortedSet<ulong> _mayBeRemoved = [];
    private readonly SortedSet<ulong> _removed = [];
    private int _adds;
    private bool _isBusy;

    /// <summary>Mean time between two requests.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Machines are gone for good, with their disks: one at a time breaks, and those of removed members are switched off as soon as that is answered. So the operator removes only who is
    /// broken or empty. Keyspaces must have three copies or more. Default: false.
    /// </summary>
    public bool LosesMachines { get; init; }

    /// <summary>False if the plan's runs do not get as far as removing a leader. Default: true.</summary>
    public bool RemovesLeaders { get; init; } = true;

    /// <inheritdoc/>
    public override ImmutableArray<string> Rows => RemovesLeaders ? ["O1", "O2"] : ["O1"];

    internal override bool IsIdle => !_isBusy;

    internal override void Start(SimCluster cluster, Prng random, long end)
    {
        var client = new SimEtcdClient(cluster.EtcdOf(ShardId.First), random.Split(1));
        Every(cluster, random, Interval, end, () => Ask(cluster, client, random));
        Every(cluster, random, Interval, end, () => Tell(cluster, random));
        if (LosesMachines) { Every(cluster, random, 5 * Interval, end, () => LoseMachine(cluster, random)); }
        CheckAgain();

        void CheckAgain() => cluster.After(CheckMicros, () =>
        {
            if (cluster.Now >= end) { return; }
            CheckAgreement(cluster);
            CheckAgain();
        });
    }

    // The cluster replaces what it can of a broken machine by itself. Only then it is removed, which frees the groups that all members hold.
    internal override void Mend(SimCluster cluster, TimeSpan within)
    {
        if (!LosesMachines) { return; }
        var client = new SimEtcdClient(cluster.EtcdOf(ShardId.First), cluster.StreamFor($"{Name} mends"));
        cluster.RunUntil(
            c =>
            {
                if (_isBusy || c.LeaderOf(ShardId.Cluster)?.Core?.GetPlacementReport() is not { } report)
                {
                    return false;
                }

                if (report.Nodes.FirstOrDefault(member => NodeOf(c, member.Node).IsLost) is not { Node: var lost }) { return true; }
                NodeId[] able = [.. report.Nodes.Where(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving }).Select(static member => member.Node)];
                bool waits = report.Table.All.Any(shard => shard.ReplicationFactor > 0 && shard.DesiredOn(lost) is not null && able.Any(node => shard.Desired.All(wanted => wanted.Node != node)));
                if (!waits) { Remove(c, client, lost.Value); }
                return false;
            },
            within);
    }

    internal override void Finish(SimCluster cluster)
    {
        CheckAgreement(cluster);
        using IReadView view = cluster.LeaderOf(cluster.Keeper)!.Core!.OpenLocalView(cluster.Keeper)!;
        Dictionary<ulong, bool> members = ShardMembers.Read(view).ToDictionary(static member => member.Node.Value, static member => member.IsLearner);
        foreach (ulong id in _removed)
        {
            cluster.Demand(!members.ContainsKey(id) && MemberQueries.IsRemoved(view, new NodeId(id)), SimCheck.Answers, $"member {id} was removed, and is back");
        }

        foreach ((SortedSet<ulong> known, bool isLearner) in new[] { (_voters, false), (_learners, true) })
        {
            foreach (ulong id in known.Except(_mayBeRemoved))
            {
                bool isSo = members.TryGetValue(id, out bool learns) && learns == isLearner;
                cluster.Demand(isSo, SimCheck.Answers, $"member {id} was made a {(isLearner ? "learner" : "voter")}, and is none");
            }
        }
    }

    private void Ask(SimCluster cluster, SimEtcdClient client, Prng random)
    {
        if (_isBusy || cluster.LeaderOf(cluster.Keeper)?.Core is not { } leader || leader.StatusOf(cluster.Keeper) is not { Members.IsEmpty: false } status) { return; }
        using (IReadView view = leader.OpenLocalView(cluster.Keeper)!)
        {
            if (MemberQueries.All(view).Count < status.Members.Length) { return; } // The founders have not told yet who they are.
        }

        ulong some = status.Members[random.Below(status.Members.Length)].Node.Value;
        switch (random.Below(8))
        {
            case 0 or 1 or 2 when _adds < cluster.Options.Spares:
                Add(cluster, client, random.Chance(2, 3));
                break;
            case 3 or 4 when !status.Learners.IsEmpty:
                Promote(cluster, client, cluster.Nodes.First(node => node.Id == status.Learners[0]), isDead: random.Chance(1, 2));
                break;
            case 5 or 6 when LosesMachines:
                if (leader.GetPlacementReport() is { } report && report.Nodes.FirstOrDefault(member => MayGo(cluster, report, member)) is { } going) { Remove(cluster, client, going.Node.Value); }
                break;
            case 5 or 6 when status.Members.Length > 2:
                Remove(cluster, client, random.Chance(1, 3) ? status.LeaderNode.Value : some);
                break;
            case 7:
                Call(cluster, client, Rpcs.MoveLeader, new MoveLeaderRequest { TargetID = some }, static _ => { }, static () => { });
                break;
            default:
                break;
        }
    }

    // It counts as done until it is known to be refused: every spare is added once at most.
    private void Add(SimCluster cluster, SimEtcdClient client, bool isLearner)
    {
        var request = new MemberAddRequest { IsLearner = isLearner };
        request.PeerURLs.Add(string.Create(CultureInfo.InvariantCulture, $"http://new{_adds++}-{cluster.Now}:1"));
        Call(cluster, client, Rpcs.MemberAdd, request, response =>
        {
            ulong id = response.Member.ID;
            cluster.Strike("O1", "member-is-added");
            cluster.Demand(_given.Add(id) && id > (ulong)cluster.Options.Nodes, SimCheck.Answers, $"the id {id} was given twice");
            bool isAsAsked = response.Members.FirstOrDefault(member => member.ID == id)?.IsLearner == isLearner;
            cluster.Demand(isAsAsked, SimCheck.Answers, $"member {id} was added as a {(isLearner ? "learner" : "voter")}, and is none");
            (isLearner ? _learners : _voters).Add(id);
        }, () => _adds--);
    }

    // One that has been dead for longer than an election timeout is not in sync, whatever it once held.
    private void Promote(SimCluster cluster, SimEtcdClient client, SimNode learner, bool isDead)
    {
        ulong id = learner.Id.Value;
        long pause = 0;
        if (isDead)
        {
            learner.Crash(SimCrash.KeepAll);
            pause = 2_000L * cluster.Options.TickMilliseconds * cluster.Options.Raft.ElectionTicks;
        }

        int life = learner.Lives;
        _isBusy = true;
        cluster.After(pause, () =>
        {
            bool wasDead = isDead && learner.Core is null && learner.Lives == life;
            bool wasKnown = _learners.Remove(id); // Until it is answered.
            Call(cluster, client, Rpcs.MemberPromote, new MemberPromoteRequest { ID = id }, _ =>
            {
                bool isStillDead = wasDead && learner.Core is null && learner.Lives == life;
                bool mayBeLate = cluster.Struck.ContainsKey("P4"); // A leader that stood still hears afterwards what was said before.
                cluster.Demand(!isStillDead || mayBeLate, SimCheck.Answers, $"member {id} was promoted, and has been dead for {pause} us");
                cluster.Strike("O1", "member-is-promoted");
                _voters.Add(id);
            }, () =>
            {
                if (wasKnown) { _learners.Add(id); }
            }, () =>
            {
                if (isDead) { learner.Start(); }
            });
        });
    }

    private void Remove(SimCluster cluster, SimEtcdClient client, ulong id)
    {
        _mayBeRemoved.Add(id);
        bool isLeader = cluster.LeaderOf(cluster.Keeper)?.Id.Value == id;
        Call(cluster, client, Rpcs.MemberRemove, new MemberRemoveRequest { ID = id }, _ =>
        {
            cluster.Strike(isLeader ? "O2" : "O1", "member-is-removed");
            _removed.Add(id);
            if (LosesMachines) { NodeOf(cluster, new(id)).Retire(); }
        }, static () => { });
    }

    private static bool MayGo(SimCluster cluster, PlacementReport report, NodeFacts member) =>
        NodeOf(cluster, member.Node).IsLost
            || (member.Mode == MemberMode.Leaving && report.ReplicaCountOn(member.Node) == 0);

    // Not before all groups have got over the last one: two at once are more than three copies survive.
    private static void LoseMachine(SimCluster cluster, Prng random)
    {
        if (cluster.LeaderOf(ShardId.Cluster)?.Core?.GetPlacementReport() is not { } report) { return; }
        bool isWhole = report.Nodes.All(member => !NodeOf(cluster, member.Node).IsLost) && report.Table.All.All(shard => AreThree(shard.Desired) && AreThree(shard.Members));
        if (!isWhole || report.Nodes.Count(static member => member is { IsVoter: true, Mode: not MemberMode.Leaving }) < FewestToLoseOne) { return; }
        SimNode victim = NodeOf(cluster, report.Nodes[random.Below(report.Nodes.Length)].Node);
        SimNode[] survivors = [.. cluster.Nodes.Where(node => node != victim && !node.IsLost)];
        if (!cluster.Invariants.All(invariant => invariant.IsHeldBy(survivors))) { return; }
        cluster.Strike("P1", "machine-is-lost", victim.Index);
        victim.Retire();

        bool AreThree(ImmutableArray<Placement> holders) => holders.Count(static holder => holder.Role == ReplicaRole.Voter) >= 3 && holders.All(holder => !NodeOf(cluster, holder.Node).IsLost);
    }

    private static SimNode NodeOf(SimCluster cluster, NodeId id) => cluster.Nodes[(int)id.Value - 1];

    private void Call<TRequest, TResponse>(
        SimCluster cluster, SimEtcdClient client, Rpc<TRequest, TResponse> method, TRequest request, Action<TResponse> done, Action refused, Action? ended = null)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        _isBusy = true;
        client.Call(method, request, PatienceMicros, answer =>
        {
            _isBusy = false;
            if (answer.Response is { } response) { done(response); }
            else if (answer.Failure != FailureKind.Unknown) { refused(); }
            ended?.Invoke();
        });
    }

    // As servers do: founders seed the records, however late, and each member that runs tells its name.
    private static void Tell(SimCluster cluster, Prng random)
    {
        SimNode[] running = [.. cluster.Nodes.Where(node => node.Core?.StatusOf(ShardId.First) is not null)];
        if (running.Length == 0) { return; }
        SimNode asked = running[random.Below(running.Length)];
        Propose(asked, new KvCommand.MemberSeed(
            [.. Enumerable.Range(1, cluster.Options.Nodes).Select(id => new MemberRecord((ulong)id, $"n{id}", [$"http://founder{id}:1"], []))]));
        foreach (SimNode node in running) { Propose(asked, new KvCommand.MemberPublish(node.Id.Value, $"n{node.Id.Value}", [])); }
    }

    private static void Propose(SimNode node, KvCommand command)
    {
        var bytes = new ByteWriter();
        command.Encode(bytes);
        node.Do(core => core.Propose(new Forgotten { Shard = core.Map.MapShard, Command = bytes.ToArray() }));
    }

    private static void CheckAgreement(SimCluster cluster)
    {
        foreach (SimNode node in cluster.Nodes)
        {
            if (node.Core is not { } core || core.OpenLocalView(core.Map.MapShard) is not { } view) { continue; }
            using (view)
            {
                ImmutableArray<NodeId> group = [.. ShardMembers.Read(view).Select(static member => member.Node)];
                ImmutableArray<NodeId> records = [.. MemberQueries.All(view).Select(static member => new NodeId(member.Id))];
                bool isSame = records.IsEmpty || group.SequenceEqual(records);
                cluster.Demand(isSame, SimCheck.States, $"member {node.Index + 1}: the group is {string.Join(' ', group)}, its records are of {string.Join(' ', records)}");
                bool isBack = group.Any(member => MemberQueries.IsRemoved(view, member));
                cluster.Demand(!isBack, SimCheck.States, $"member {node.Index + 1}: a member of {string.Join(' ', group)} was removed before");
            }
        }
    }

    private sealed class Forgotten : ProposeRequest
    {
        public override void Complete(RequestOutcome outcome, ReadOnlySpan<byte> reply)
        {
        }
    }
}
