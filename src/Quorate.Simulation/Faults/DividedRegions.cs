using Quorate.Core;
using Quorate.Replication;

namespace Quorate.Simulation;

/// <summary>What the old region does while it is cut off from the region that has taken over.</summary>
internal enum OldRegion
{
    /// <summary>It serves, and keeps looking for its standby members.</summary>
    Serves,

    /// <summary>It removes its standby members, so it no longer looks for them.</summary>
    RemovesStandby,

    /// <summary>One of its members gives up all the others in a recovery of its own.</summary>
    Recovers,
}

/// <summary>
/// After a takeover, an operator lets the old region serve again behind a partition. Once the regions can talk, at most
/// one may accept writes. Each node runs the production <see cref="SplitBrainDetector"/>.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="random">Its own stream.</param>
internal sealed class DividedRegions(SimCluster cluster, Prng random)
{
    private const long RoundMicros = 1_000_000;

    // One round prompts the other side, in the next it asks back, and in the third it takes the answer.
    private static readonly TimeSpan StopsWithin = TimeSpan.FromSeconds(5);

    /// <summary>Starts the watches, which must see the members before a recovery removes them.</summary>
    public void Watch()
    {
        foreach (SimNode node in cluster.Nodes) { ScheduleRound(node, random.Between(1, RoundMicros)); }
    }

    /// <summary>Divides the cluster, joins it again, and demands that only the old region stops.</summary>
    public void Run(OldRegion behavior, TimeSpan within)
    {
        SimNode[] old = [.. cluster.Nodes.Where(static node => node.IsGivenUp)];
        SimNode[] survivors = [.. cluster.Nodes.Except(old)];
        cluster.RunUntil(_ => survivors.All(static node => node.Core is not null), within);
        cluster.Network.Partition(old.Select(static node => node.Index).ToHashSet());
        cluster.Recovery!.IsDivided = true;
        SimNode[] running = behavior == OldRegion.Recovers ? [old[random.Below(old.Length)]] : old;
        foreach (SimNode node in running)
        {
            node.StartAnyway();
            node.Do(static core => core.RuleOutTakeover());
        }

        // Each watch has a round before its member changes anything.
        RunFor(2 * RoundMicros);
        if (behavior == OldRegion.Recovers) { Recover(running, within); }
        cluster.RunUntil(_ => LeaderAmong(running) is not null, within);
        if (behavior == OldRegion.RemovesStandby) { RemoveStandby(running, within); }
        RunFor(random.Between(1, 3 * RoundMicros));
        cluster.Demand(running.All(Serves), SimCheck.Canary, "the old region has stopped behind the partition");

        // Often only one link returns, and its member must tell the rest of its side.
        SimNode near = running[random.Below(running.Length)];
        SimNode far = survivors[random.Below(survivors.Length)];
        cluster.Network.Cut(near.Index, far.Index, isCut: false);
        cluster.Network.Cut(far.Index, near.Index, isCut: false);
        if (random.Chance(1, 2)) { cluster.Network.MendCuts(); }
        RunFor((long)StopsWithin.TotalMicroseconds);
        cluster.Demand(!old.Any(Serves), SimCheck.Protocol, "both regions accept writes although they can talk");
        cluster.Demand(survivors.All(Serves), SimCheck.Protocol, "the region that has taken over has stopped");
        cluster.Recovery.IsDivided = false;
        cluster.Network.MendCuts();
    }

    private static bool Serves(SimNode node) => node.Core is { IsStopping: false };

    private static SimNode? LeaderAmong(SimNode[] nodes) =>
        nodes.FirstOrDefault(static node => node.Core?.StatusOf(ShardId.Cluster) is { Role: Raft.Role.Leader });

    private static SplitBrainDetector WatchOf(SimNode node) => node.Shared<Memory>().Watch ??= new(node.Disk);

    private void RunFor(long micros)
    {
        long end = cluster.Now + micros;
        cluster.RunUntil(c => c.Now >= end, TimeSpan.FromMicroseconds(micros + RoundMicros));
    }

    private void Recover(SimNode[] members, TimeSpan within)
    {
        var recovery = new RecoveryOperator(cluster, random.Split(1), members, static () => true);
        recovery.Start(1);
        cluster.RunUntil(_ => recovery.IsDone, within);
    }

    private void RemoveStandby(SimNode[] members, TimeSpan within) => cluster.RunUntil(
        _ =>
        {
            if (LeaderAmong(members) is not { Core: { } leader } node) { return false; }
            NodeId[] left = [.. leader.Map.Members.Select(one => one.Node).Except(members.Select(one => one.Id))];
            if (left.Length > 0)
            {
                node.Do(core => core.Find(ShardId.Cluster)?.MemberChanges.RemoveLostMember(left[0]));
            }

            return left.Length == 0;
        },
        within);

    private void ScheduleRound(SimNode node, long micros) => cluster.After(micros, () =>
    {
        node.Do(core => Round(node, core));
        ScheduleRound(node, RoundMicros);
    });

    private void Round(SimNode node, NodeCore core)
    {
        if (core.IsStopping || core.Map.Members.IsEmpty) { return; }
        (SplitBrainDetector watch, List<byte[]> answers) = (WatchOf(node), node.Shared<Memory>().Answers);
        KnownMember[] peers =
            [.. core.Map.Members.Where(one => one.Node != node.Id).Select(one => new KnownMember(one.Node, 0, ""))];
        watch.BeginRound(default, node.Id, peers, core.LostMembers, () => node.Clock.WallMillis);
        foreach (byte[] answer in answers)
        {
            if (watch.HandleReply(answer) is var (by, members)) { core.YieldToSurvivors(by, members); }
        }

        answers.Clear();
        foreach ((KnownMember member, byte[] question) in watch.BuildRequests())
        {
            SimNode other = cluster.Nodes[(int)member.Id.Value - 1];
            node.Later(random.Between(100, 50_000), () =>
            {
                bool isCut = cluster.Network.IsCut(node.Index, other.Index)
                    || cluster.Network.IsCut(other.Index, node.Index);
                if (isCut || other.Core is null || other.IsPaused) { return; }
                if (other.Shared<Memory>().Watch?.HandleRequest(question) is { } answer) { answers.Add(answer); }
            });
        }
    }

    // What a node has in memory until its next start.
    private sealed class Memory
    {
        public SplitBrainDetector? Watch { get; set; }

        public List<byte[]> Answers { get; } = [];
    }
}
