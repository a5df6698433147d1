using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Simulation.Tests.Starts;

/// <summary>What happens to one member while the others start.</summary>
public enum StartFault
{
    /// <summary>All members start within a second.</summary>
    None,

    /// <summary>The member starts only when the others are ready.</summary>
    Late,

    /// <summary>The member loses power during the start, and returns when the others are ready.</summary>
    Crash,

    /// <summary>The member is cut off during the start, until the others are ready.</summary>
    CutOff,
}

/// <summary>Starts the members of a simulated cluster, and checks what each one claims by becoming ready.</summary>
internal sealed class StartRun(SimCluster cluster)
{
    // The limit, and time for elections and for reads that are under way when it ends.
    private static readonly TimeSpan Bound = Readiness.Limit + TimeSpan.FromSeconds(20);

    // The same if the missing member has been down from the beginning.
    private static readonly TimeSpan BoundWithoutMember = Readiness.LimitForAbsent + TimeSpan.FromSeconds(12);

    private readonly Prng _random = cluster.StreamFor("starts");
    private readonly SimStartingMember?[] _members = new SimStartingMember?[cluster.Nodes.Length];
    private readonly bool[] _isChecked = new bool[cluster.Nodes.Length];
    private int _probes;

    /// <summary>The warnings of all members that have become ready.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Kills all members and starts them again, with a fault, until all are ready.</summary>
    public void StartAll(StartFault fault)
    {
        bool isMapCurrent = cluster.Nodes.All(IsMapCurrent);
        foreach (SimNode node in cluster.Nodes) { node.Kill(); }
        Array.Clear(_isChecked);
        SimNode? victim = fault == StartFault.None ? null : cluster.Nodes[_random.Below(cluster.Nodes.Length)];
        foreach (SimNode node in cluster.Nodes.Where(node => fault != StartFault.Late || node != victim))
        {
            cluster.After(_random.Between(0, 1_000_000), () => Start(node, isCalm: victim is null));
        }

        if (victim is not null && fault != StartFault.Late)
        {
            long at = cluster.Now + _random.Between(1_000_001, 3_500_000);
            cluster.RunUntil(c => c.Now >= at, Bound);
            if (fault == StartFault.Crash) { victim.Crash(SimCrash.LoseUnsynced, isSilent: _random.Chance(1, 2)); }
            else { cluster.Network.Partition(new SortedSet<int> { victim.Index }); }
        }

        AwaitReady(except: victim, fault == StartFault.Late && isMapCurrent ? BoundWithoutMember : Bound);
        cluster.Network.MendCuts();
        if (victim is { Core: null }) { Start(victim, isCalm: true); }
        AwaitReady(except: null, Bound);
    }

    /// <summary>Creates the operator's keyspace, and sets the replication factor of the others.</summary>
    /// <param name="replicas">0 for a replica on every member; else the operator's keyspace has only one.</param>
    public void Configure(int replicas)
    {
        SimStartingMember member = _members[0]!;
        cluster.RunUntil(
            _ => SimStartingMember.Promised.All(kind => member.Keyspaces.Find(kind.Name) is not null)
                && cluster.Nodes[0].Core!.GetPlacementReport() is not null,
            Bound);
        Command(new KvCommand.KeyspaceCreate(SimStartingMember.Sharded, 0)
        {
            Machine = RedisKind.Machine.Id,
            Groups = 3,
            Copies = Math.Min(replicas, 1),
        });
        if (replicas > 0)
        {
            Command(new KvCommand.KeyspaceCopies(KeyspaceRules.DefaultName, replicas));
            foreach (MachineKind kind in SimStartingMember.Promised)
            {
                Command(new KvCommand.KeyspaceCopies(kind.Name, replicas));
            }
        }

        // The members may be killed at any stage of the moves that follow.
        long until = cluster.Now + _random.Between(0, 3_000_000);
        cluster.RunUntil(c => c.Now >= until, Bound);

        void Command(KvCommand command)
        {
            KvReply? reply = null;
            member.Run(async () =>
            {
                while (reply is null) { reply = await MemberCommands.ProposeAsync(member, command, default); }
            });
            cluster.RunUntil(_ => reply is not null, Bound);
            bool isDone = reply is not KvReply.Refused { Refusal: not KvRefusal.KeyspaceExists };
            cluster.Demand(isDone, SimCheck.Answers, $"{command} was answered with {reply}");
        }
    }

    private void AwaitReady(SimNode? except, TimeSpan within)
    {
        long until = cluster.Now + (long)within.TotalMicroseconds;
        cluster.RunUntil(c => c.Now >= until || !Waiting().Any(), within + TimeSpan.FromSeconds(1));
        foreach (SimNode node in Waiting())
        {
            string state = _members[node.Index]?.NotReadyReason ?? "its first requests have no answer";
            cluster.Demand(false, SimCheck.Liveness, $"node {node.Index + 1} after {within}: {state}\n{Shards(node)}");
        }

        IEnumerable<SimNode> Waiting() => cluster.Nodes.Where(node => node != except && !_isChecked[node.Index]);
    }

    // While the map lags behind a shard's membership, a member cannot know that the shard needs the absent one.
    private static bool IsMapCurrent(SimNode node) => node.Core is not { } core || core.Keyspaces.Shards.All(shard =>
        core.StatusOf(shard) is not { } status
        || status.Members.Select(static member => member.Node).ToHashSet().SetEquals(core.Map.NodesHosting(shard)));

    private static string Shards(SimNode node) => node.Core is not { } core ? "" : string.Join(
        '\n',
        core.Keyspaces.Shards.Select(shard =>
            $"{shard}: holders {string.Join(',', core.Map.NodesHosting(shard))}; wanted here: "
            + $"{core.Map.ShouldHost(node.Id, shard)}; leader {core.StatusOf(shard)?.LeaderNode}; members "
            + string.Join(',', core.StatusOf(shard)?.Members.Select(static member => member.Node) ?? [])));

    // A start is calm if all members are up and no fault follows.
    private void Start(SimNode node, bool isCalm)
    {
        node.Start();
        var member = new SimStartingMember(cluster, node, _random.Split(_random.Next()));
        (_members[node.Index], _isChecked[node.Index]) = (member, false);
        member.Start(async () =>
        {
            Warnings.AddRange(member.Warnings);
            Demand(member, !isCalm || member.Warnings.Count == 0, "all members are up, yet it has warned");
            if (member.Warnings.Count == 0)
            {
                await Task.WhenAll([
                    .. SimKinds.Catalog.All.Select(kind => CheckCreationAsync(member, kind, isCalm)),
                    .. SimStartingMember.Configured.Select(keyspace => CheckKeyspaceAsync(node, keyspace, isCalm)),
                ]);
            }

            _isChecked[node.Index] = true;
        });
    }

    // A fault may leave the request without an answer, but nothing may refuse it.
    private async Task CheckCreationAsync(SimStartingMember member, MachineKind kind, bool isCalm)
    {
        Demand(member, member.Level == FeatureLevel.Newest, $"it knows only level {member.Level}");
        Demand(member, await member.PlacementsAsync() is not null, "it has no placement map");
        var create = new KvCommand.KeyspaceCreate($"probe-{++_probes}", 0)
        {
            Machine = kind.Id,
            Groups = kind.Slots is null ? 1 : 2,
            Copies = 1,
            Places = kind.Slots is null ? [member.Node] : [],
        };
        KvReply? reply = await MemberCommands.ProposeAsync(member, create, default);
        bool isGood = reply is KvReply.Keyspace || (reply is null && !isCalm);
        Demand(member, isGood, $"the creation of a {kind.Name} keyspace was answered with '{reply}'");
        await MemberCommands.ProposeAsync(member, new KvCommand.KeyspaceDelete(create.Name), default);
    }

    private async Task CheckKeyspaceAsync(SimNode node, ConfiguredKeyspace configured, bool isCalm)
    {
        SimStartingMember member = _members[node.Index]!;
        if (member.Keyspaces.Find(configured.Name) is not { } keyspace)
        {
            Demand(member, configured.CreatedAtLevel is null, $"keyspace {configured.Name} does not exist");
            return;
        }

        foreach (ShardId shard in keyspace.Shards)
        {
            if (node.Core!.Map.Placements?.Find(shard) is { ReplicationFactor: > 0 }) { continue; }
            Demand(member, member.CanServe(shard), $"it lacks {shard} of {keyspace.Name}, which all members hold");
            if (shard != keyspace.Shard) { continue; }
            using IReadView view = node.Core.OpenLocalView(keyspace.Shard)!;
            Demand(member, member.IsAdvertised(0, keyspace, view), $"{keyspace.Name} does not have its address");
        }

        if (!isCalm) { return; }
        foreach (ShardId shard in keyspace.Shards)
        {
            Demand(member, await AnswersAsync(member, shard), $"{shard} of {keyspace.Name} does not answer");
        }
    }

    // A door serves a shard from the member's own replica, or else forwards the request to a holder.
    private async Task<bool> AnswersAsync(SimStartingMember member, ShardId shard)
    {
        foreach (NodeId holder in member.NodesHosting(shard).Where(member.IsConnectedTo).Prepend(member.Node).ToArray())
        {
            SimStartingMember asked = _members[(int)holder.Value - 1]!;
            using IReadView? view = (await asked.ReadAsync(shard, ReadLevel.Linearizable)).View;
            if (view is not null) { return true; }
        }

        return false;
    }

    private void Demand(SimStartingMember member, bool fact, string failure) => cluster.Demand(
        fact, SimCheck.Answers, $"node {member.Node.Value} is ready [{string.Join("; ", member.Warnings)}]: {failure}");
}
