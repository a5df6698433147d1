using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InRouting =>
    [
        new("a-routed-write-is-sent-again", 0, "HolderSearch.RunAsync",
            "if (end == SentCallEnd.Broken && !call.MayRepeat) { return end; }", "") { Scenario = "routing" },
        new("a-command-goes-on-under-a-new-identity", 0, "ProposalQueue.ToQueuedCommand",
            "ToQueuedCommand(ProposeRequest request) => request.Identity is { } original", "ToQueuedCommand(ProposeRequest request) => request.Identity is { Session: 0 } original") { Scenario = "moves" },
        new("a-command-goes-on-under-the-session-of-the-next-node", 0, "ProposalQueue.ToQueuedCommand",
            "new(original.Session, original.Sequence, original.First, request.Command)", "new(_loop.Session, original.Sequence, original.First, request.Command)") { Scenario = "moves" },
        new("a-command-that-went-on-is-refused-though-it-may-have-happened", 0, "TravellingCommand.EndAsync",
            "_answer.Outcome == RequestOutcome.Done || !_mayHaveHappened ? _answer : new(RequestOutcome.Unknown, default)", "_answer")
        {
            Test = new(ServerTests, "Quorate.Server.Tests.Routing.TravellingCommandTests.What_may_have_happened_is_never_refused", "no member may answer for a second after one has taken the command"),
        },
    ];
}
