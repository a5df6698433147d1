using System.Collections.Immutable;
using System.Globalization;
using Quorate.Checking.Disk;
using Quorate.Core;
using Quorate.Simulation;
using Quorate.Simulation.Lab;

namespace Quorate.Lab.Simulation;

/// <summary>Does the steps of the lab to a simulated cluster.</summary>
internal static class SimSteps
{
    /// <summary>Does a step now.</summary>
    /// <returns>What came of it, and to which nodes it was done.</returns>
    public static (LabOutcome Outcome, ImmutableArray<string> Who) Do(LabRun run, LabStep step)
    {
        LabTarget target = step.Action.Target;
        SimNode? node = target == LabTarget.All ? run.Cluster.Nodes[0] : Find(run.Cluster, step.Node, other: null);
        SimNode? to = target == LabTarget.Link ? Find(run.Cluster, step.To, node) : node;
        if (node is null || to is null)
        {
            return (new(false, LabWords.NoSuchNode(node is null ? step.Node : step.To)), []);
        }

        ImmutableArray<string> who = target switch { LabTarget.All => [], LabTarget.Node => [NameOf(node)], _ => [NameOf(node), NameOf(to)] };
        string done = LabWords.Done(step, NameOf(node), NameOf(to), isLeader: NameOf(node) == LeaderOf(run));
        string? refusal = null;
        run.Do(cluster => refusal = Do(run, cluster, step, node, to));
        return (new(refusal is null, refusal ?? done), who);
    }

    /// <summary>The name of the current leader, or null if there is none.</summary>
    public static string? LeaderOf(LabRun run) => run.Cluster.LeaderOf(ShardId.First) is { } node ? NameOf(node) : null;

    /// <summary>What a node is called.</summary>
    public static string NameOf(SimNode node) => string.Create(CultureInfo.InvariantCulture, $"n{node.Index + 1}");

    // Returns why the step has no effect, or null if it was done.
    private static string? Do(LabRun run, SimCluster cluster, LabStep step, SimNode node, SimNode to)
    {
        switch (step.Action.Do)
        {
            case "kill" or "power-cut" or "pause" when node.Core is null: return LabWords.NotRunning(NameOf(node));
            case "restart" when node.Core is not null: return LabWords.AlreadyRunning(NameOf(node));
            case "resume" when !node.IsPaused: return LabWords.NotPaused(NameOf(node));
            case "reset":
                bool wasConnected = cluster.Network.Reset(node.Index, to.Index);
                return wasConnected ? null : $"{NameOf(node)} and {NameOf(to)} are not connected.";
            case "kill": node.Kill(); break;
            case "power-cut": node.Crash(SimCrash.LoseUnsynced); break;
            case "power-cut-all": run.CutAllPower(); break;
            case "restart": node.Start(); break;
            case "pause": node.Pause(); break;
            case "resume": node.Resume(); break;
            case "isolate":
                foreach (SimNode other in cluster.Nodes) { EachWay(isOneWay: false, node, other, (a, b) => cluster.Network.Cut(a, b, isCut: true)); }
                break;
            case "cut": Change((a, b) => cluster.Network.Cut(a, b, isCut: true)); break;
            case "slow": Change((a, b) => cluster.Network.Delay(a, b, (long)(step.Value * 1000))); break;
            case "thin": Change((a, b) => cluster.Network.Limit(a, b, (long)step.Value)); break;
            case "mend-link": Change((a, b) => Mend(cluster, a, b)); break;
            case "slow-disk": node.ExtraSyncMicros = (long)(step.Value * 1000); break;
            case "clock": node.Clock.OffsetMillis = (long)step.Value; break;
            case "clock-rate": node.Clock.RatePercent = (int)step.Value; break;
            case "lose-answers": run.LoseAnswers(node.Index, areLost: true); break;
            case "mend-node":
                foreach (SimNode other in cluster.Nodes) { EachWay(isOneWay: false, node, other, (a, b) => Mend(cluster, a, b)); }
                (node.ExtraSyncMicros, node.Clock.OffsetMillis, node.Clock.RatePercent) = (0, 0, 100);
                run.LoseAnswers(node.Index, areLost: false);
                node.Resume();
                node.Start();
                break;
            case "mend": run.Mend(); break;
            default: return $"The simulation does not support the action '{step.Action.Do}'.";
        }

        return null;

        void Change(Action<int, int> change) => EachWay(step.IsOneWay, node, to, change);
    }

    private static void EachWay(bool isOneWay, SimNode node, SimNode to, Action<int, int> change)
    {
        if (node == to) { return; }
        change(node.Index, to.Index);
        if (!isOneWay) { change(to.Index, node.Index); }
    }

    private static void Mend(SimCluster cluster, int from, int to)
    {
        cluster.Network.Cut(from, to, isCut: false);
        cluster.Network.Delay(from, to, 0);
        cluster.Network.Limit(from, to, 0);
    }

    private static SimNode? Find(SimCluster cluster, string? name, SimNode? other)
    {
        SimNode? leader = cluster.LeaderOf(ShardId.First);
        return name switch
        {
            "leader" => leader == other ? null : leader,
            "follower" => cluster.Nodes.FirstOrDefault(node => node.Core is not null && !node.IsPaused && node != leader && node != other),
            _ => cluster.Nodes.FirstOrDefault(node => NameOf(node) == name),
        };
    }
}
