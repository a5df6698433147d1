using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string AfterRestart = "Quorate.Simulation.Tests.SiteFailureTests."
        + "An_acknowledged_write_beats_one_that_was_announced_before_the_other_sites_restarted";

    private static IEnumerable<PlantedBug> InSites => InExchange.Select(static bug => bug with { Scenario = "sites" });

    private static ImmutableArray<PlantedBug> InExchange =>
    [
        new("sites-merged-changes-are-not-relayed", 0, "FeedRequest.Answer", "staleAfter is null ? changes : ", ""),
        new("sites-a-late-merge-is-applied", 0, "MergeBatch.Apply", " || sender.Turn != Turn", "")
        {
            Test = new(
                DynamoDbTests,
                "Quorate.DynamoDb.Tests.Sites.SiteMachineTests.A_late_batch_does_not_bring_a_purged_item_back",
                "a proposal must be overtaken by a delete, its confirmations and its purge"),
        },
        new("sites-a-majority-purges-a-tombstone", 0, "SiteLinks.PurgeLimit",
            "Peers.Min(static peer => peer.Confirmed)",
            "Peers.Select(static peer => peer.Confirmed).Order().ElementAt(Peers.Length / 2)"),
        new("sites-a-write-ignores-purged-tombstones", 0, "SiteBook.Follow", "Floor = Head.Floor", "Floor = 0"),
        new("sites-timestamps-are-the-wall-clock", 0, "ItemVersion.Next", "Math.Max(Stamp.Time, Floor) + 1", "1"),
        new("sites-a-cursor-is-trusted-after-an-old-disk", 0, "FeedRequest.Answer",
            "cursor.Seen.LostAfter(view, head)", "null")
        {
            Test = new(
                DynamoDbTests,
                "Quorate.DynamoDb.Tests.Sites.SiteMachineTests."
                + "A_site_with_an_old_disk_gets_its_writes_back_and_is_heard_again",
                "the site must write below its peers' cursors without being stale, and the scenario deletes often"),
        },
        new("sites-a-write-waits-for-no-other-site", 0, "FeedCursor.Covers",
            "Complete >= write.Position && Seen.Contains(write)", "Complete >= 0"),
        new("sites-a-write-is-applied-to-an-old-item", 0, "SiteVersions.AreKnownIn",
            "cursor.Covers(End) || ", "true || "),
        new("sites-a-write-ignores-announced-ones", 0, "SiteBarrier.PassWriteAsync",
            "time > latest + MarginMicroseconds", "time >= 0")
        {
            Test = new(
                "Quorate.Simulation.Tests", AfterRestart,
                "such a write only fails to be confirmed, which the scenario allows during a failure"),
        },
        new("sites-a-restart-forgets-announced-writes", 0, "SitePromises.In", "Forgotten = one.Until", "Forgotten = 0")
        {
            Test = new(
                "Quorate.Simulation.Tests", AfterRestart,
                "a site must be cut off just after a write, and the others must restart with an earlier time"),
        },
        new("sites-any-site-runs-a-retry", 0, "ClaimToken.Apply", "HolderIn(earlier) != Site", "Site == default"),
        new("sites-a-write-that-has-lost-is-confirmed", 0, "SiteBarrier.ConfirmAsync",
            "write.Rows.IsEmpty", "write.Rows.Length >= 0")
        {
            Test = new(
                "Quorate.Simulation.Tests",
                "Quorate.Simulation.Tests.SiteFailureTests.A_retry_of_a_transaction_that_has_lost_is_not_acknowledged",
                "a site must be cut off just after a write, and return while its client still waits"),
        },
        new("sites-peers-get-only-the-last-change", 0, "FeedRequest.ReadChanges", "logged?.State ?? ", ""),
        new("sites-a-merged-expiry-is-a-delete", 0, "SiteBook.Merge", "merged.Version.IsExpiry", "false")
        {
            Test = new(
                DynamoDbTests,
                "Quorate.DynamoDb.Tests.Sites.SiteStreamTests."
                + "Every_change_and_expiry_is_recorded_once_although_its_site_is_gone",
                "only the stream of a region that has merged the expiry shows it"),
        },
    ];
}
