using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string WatchCases = "Quorate.Etcd.Tests.WatchHubCaseTests.";

    private static ImmutableArray<PlantedBug> InWatches =>
    [
        new("watch-begins-a-revision-late", 0, "WatchHub.Add",
            "watcher.Next = start == 0 ? current + 1 : start;", "watcher.Next = start == 0 ? current + 2 : start;") { Scenario = "store" },
        new("watch-joins-before-it-has-caught-up", 0, "WatchHub.TryJoin",
            "if (from <= _revision && _pass.RunBehind(view, behind, from, _revision) < _revision) { return false; }", "")
        {
            Test = new(EtcdTests, WatchCases + "Nothing_falls_between_a_session_and_the_hub", "the simulator has one thread, so nothing falls there"),
        },
        new("watch-is-told-a-revision-twice", 0, "WatchPass.RunBehind", "watcher.Next = Math.Max(watcher.Next, end + 1);", "watcher.Next = Math.Max(watcher.Next, end);")
            { Scenario = "store" },
        new("watch-is-told-one-change-of-a-revision", 0, "WatchPass.Run",
            "long added = Tell(changes, watchers, compacted);", "long added = isTold ? 0 : Tell(changes, watchers, compacted);") { Scenario = "store" },
        new("watch-ignores-its-start", 0, "WatchPass.Tell", "if (changes.Revision < watcher.Next) { continue; }", "") { Scenario = "store" },
        new("watch-goes-past-a-snapshot", 13, "WatchHub.Advance", "if (from < KvQueries.DroppedBelow(view)) { DemoteAll(from); }", "")
        {
            Test = new(EtcdTests, WatchCases + "A_watch_whose_changes_are_gone_ends", "seeds with a watch that is up to date and a snapshot that has dropped more are too rare"),
        },
        new("compacted-watch-goes-on", 13, "WatchSession.Step",
            "watcher.Next < (watcher.WasSynced ? dropped : compacted)", "watcher.Next < 0") { Scenario = "store" },
        new("progress-is-told-to-a-watch-that-is-behind", 14, "WatchHub.TellProgress",
            "if (watcher.Home != _watchers || watcher.Start > _revision) { return false; }", "")
        {
            Test = new(EtcdTests, WatchCases + "Progress_does_not_overtake_what_is_behind", "no simulated client reads so slowly that its watch falls behind"),
        },
        new("watch-of-puts-hears-of-deletes", 0, "Watcher.Wants",
            "isDelete ? !NoDeletes : !NoPuts", "isDelete ? !NoPuts : !NoDeletes") { Scenario = "store" },
        new("watch-misses-keys-beside-a-long-range", 0, "Node.Update",
            "if (Left is not null && CompareEnds(Left.Furthest, Furthest) > 0) { Furthest = Left.Furthest; }", "") { Scenario = "store" },
    ];

    private static ImmutableArray<PlantedBug> InChanges =>
    [
        new("previous-value-is-that-before-the-last", 0, "KvChangeReader.ReadPrevious",
            "RangeReader.TryFind(_view, key, Revision - 1, out", "RangeReader.TryFind(_view, key, Revision - 2, out") { Scenario = "store" },
        new("changes-of-the-compacted-revision-are-dropped", 13, "KvCompactionFilter.Keep",
            "return ChangeKeys.Revision(key) >= _compacted;", "return ChangeKeys.Revision(key) > _compacted;") { Scenario = "store" },
        new("index-of-changes-has-one-change-of-a-revision", 0, "VersionWriter.WriteChange",
            "ChangeKeys.Write(_after, sub, change);", "ChangeKeys.Write(_after, 0, change);") { Scenario = "store" },
    ];
}
