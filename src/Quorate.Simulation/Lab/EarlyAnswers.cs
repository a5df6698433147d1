using Quorate.Checking.Live;
using Quorate.Core;
using Quorate.Raft;
using Quorate.Replication;

namespace Quorate.Simulation.Lab;

/// <summary>
/// A model of systems with one primary that says OK when it has a write itself, as databases with asynchronous copies do: clients ask the node that leads, and what
/// it has taken, it shows. As long as it lives nothing seems wrong.
/// </summary>
internal sealed class EarlyAnswers
{
    private readonly SortedDictionary<(int Node, int Life, int Key), int> _taken = [];

    /// <summary>Whom a node sends its clients to: itself, if it knows nobody.</summary>
    public static SimNode LeaderFor(SimCluster cluster, SimNode asked) =>
        asked.Core?.StatusOf(ShardId.First)?.LeaderNode is { } leader ? cluster.Nodes.FirstOrDefault(node => node.Id == leader) ?? asked : asked;

    /// <summary>What a client is told at once; null: it must wait for what the product says.</summary>
    public LoadResponse? Serve(SimNode node, NodeCore core, in LoadRequest question)
    {
        if (question.Kind == LoadKind.Eventual) { return null; }
        if (core.StatusOf(ShardId.First) is not { Role: Role.Leader }) { return new(LoadOutcome.Refused); }
        if (question.Kind == LoadKind.Write) { _taken[(node.Index, node.Lives, question.Key)] = question.Value; }
        return Find(node, question.Key) is { } value ? new(LoadOutcome.Ok, question.Kind == LoadKind.Write ? 0 : value) : null;
    }

    /// <summary>A write has been replicated, or never will be.</summary>
    public void Confirmed(SimNode node, in LoadRequest write)
    {
        if (Find(node, write.Key) == write.Value) { _taken.Remove((node.Index, node.Lives, write.Key)); }
    }

    // What the node has taken and may not have replicated yet.
    private int? Find(SimNode node, int key) => _taken.TryGetValue((node.Index, node.Lives, key), out int value) ? value : null;
}
