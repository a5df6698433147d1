using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static ImmutableArray<PlantedBug> InLevels =>
    [
        new("bounded-reads-count-ticks", 0,
            new Edit("NodeCore.ReadLocal", "long now = thread.Milliseconds;", "long now = Now * Config.TickMilliseconds;"),
            new Edit("ShardLoop.Tick", "Milliseconds = milliseconds;", "Milliseconds = Now * Config.TickMilliseconds;")) { Scenario = "levels" },
        new("the-time-is-read-before-the-view-is-opened", 0,
            new Edit("NodeCore.ReadLocal", "IReadView? view = thread.Open(shard);", "long now = thread.Milliseconds;\nIReadView? view = thread.Open(shard);"),
            new Edit("NodeCore.ReadLocal", "long now = thread.Milliseconds;\nbool isFreshEnough = false;", "bool isFreshEnough = false;")) { Scenario = "levels" },
        new("a-round-counts-from-its-answer", 0, "ReadQueue.HandleReadStates", "round.Index ??= state.Index;",
            "round.Index ??= state.Index;\nround.RequestedAt = loop.Milliseconds;") { Scenario = "levels" },
        new("a-tokens-unknown-shard-is-ignored", 0, "SessionToken.TryGetPosition",
            "if (keyspaces.IsDeleted(shard) || IsAheadOf(keyspaces)) { return false; }", "if (keyspaces.IsDeleted(shard)) { return false; }") { Scenario = "levels" },
        new("what-a-session-has-seen-is-ignored", 0, "SessionToken.TryGetPosition", "minimum = position;", "minimum = Math.Min(position, 1);") { Scenario = "levels" },
        new("upgrades-a-new-leader-ignores-the-level-of-its-log", 0, "Replica.TrackStampAndLevel",
            "FeatureLevel.FloorOf(header.Level)", "FeatureLevel.First") { Scenario = "upgrades" },
        new("upgrades-a-forwarded-command-has-no-level", 0, "ProposalQueue.ForwardUnsent",
            "_replica.Shard, batch, _loop.Level)", "_replica.Shard, batch, 0)") { Scenario = "upgrades" },
    ];
}
