using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InOrder =>
    [
        new("order-produce-requests-have-none", 0, "KafkaSession.ProposeToFirstAsync",
            "ProposalOrder order = _order;", "ProposalOrder order = _order = new();") { Scenario = "order" },
        new("order-a-small-command-overtakes-a-large-one", 0, "LeaderQueue.Enqueue",
            "|| order.HasPredecessorIn(command, CommandLocation.LargeQueue));", ");") { Scenario = "order" },
        new("order-the-leader-does-not-wait-for-the-predecessor", 0, "OrderGate.Allows",
            "return predecessor == 0 ||", "return predecessor < ulong.MaxValue ||") { Scenario = "order" },
        new("order-a-command-that-was-given-up-arrives-late", 0, "OrderGate.ExpireThrough",
            "_expiredThrough[session] = sequence;", "_expiredThrough[session] = 0;") { Scenario = "order", Seeds = 100 },
        new("order-a-follower-trusts-an-old-leader-to-keep-it", 0, "ProposalQueue.ForwardUnsent",
            "_unsent.TryDequeue(leaderKeepsOrder, out", "_unsent.TryDequeue(true, out") { Scenario = "order" },
    ];
}
