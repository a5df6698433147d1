using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private const string FirstSplitTests = "Quorate.DynamoDb.Tests.Shards.FirstSplitTests.";
    private const string TableConversionTests = "Quorate.Server.Tests.DynamoDb.TableConversionTests.";

    private static IEnumerable<PlantedBug> InTables =>
        InConsistentTables.Concat(InConvertedTables).Select(static bug => bug with { Scenario = "tables" });

    private static ImmutableArray<PlantedBug> InConsistentTables =>
    [
        new("tables-strings-sort-as-utf16", 0, "KeyEncoding.WritePrefix", "rest = value.Bytes.Span;",
            "rest = System.Text.Encoding.BigEndianUnicode.GetBytes(value.AsString());"),
        new("tables-negative-numbers-are-not-inverted", 0, "Number.MaskOf", "mark == NegativeMark ? 0xFF : 0", "0"),
        new("tables-an-update-reads-its-own-assignments", 0, "Update.Apply",
            "action.Evaluate(old,", "action.Evaluate(EditMap(old, edits, 0),"),
        new("tables-invocations-stay-behind-in-a-split", 0, "InvocationBook.Row",
            "TableRows.InSlot(slot, ", "TableRows.InShard(")
        {
            Test = new(
                DynamoDbTests,
                "Quorate.DynamoDb.Tests.MachineWriteTests.A_repeated_call_is_recognized_after_a_split",
                "few runs move an item between two attempts of one call"),
        },
        new("tables-an-outbox-overtakes-its-parent", 0, "OutboxHead.OfChild", "IsIdle ? null : End", "null")
        {
            Test = new(
                DynamoDbTests,
                "Quorate.DynamoDb.Tests.Shards.OutboxTests."
                + "Indexes_converge_under_splits_and_late_or_repeated_deliveries",
                "few runs change an item in a new shard while its parent's delivery stalls"),
        },
        new("tables-expiry-skips-the-second-check", 0, "ExpireItems.Visit",
            "ExpiryIndex.TimeOf(expiry, item) != entry.Time", "item is null"),
        new("tables-expiry-trusts-the-clock-of-the-leader", 0, "AgreedClock.ComputeAgreedTime",
            "Math.Max(0, wallTimes[readingCount - Majority])", "Math.Max(0, _wall)"),
        new("tables-a-shard-keeps-a-deleted-table", 0, "Catalogue.Complete", "Remove(table);", ""),
        new("tables-a-write-ignores-locks", 0, "WriteItem.Apply", "state.Items.IsLocked(row)", "row.Length == 0"),
        new("tables-a-backfill-adds-nothing", 0, "Backfill.Step", "state.Indexes.Fill(table, index, row, item);", ""),
    ];

    private static ImmutableArray<PlantedBug> InConvertedTables =>
    [
        new("tables-the-first-split-forgets-tokens", 0, "TransactItems.PrecedesSplit",
            "InvocationBook.Has(firstShard, TokenSlot, token)", "false"),
        new("tables-an-old-map-bypasses-two-phase-commit", 0, "TransactItems.Apply",
            "if (state.Head.IsSharded) { return new(ReplyStatus.Moved); }", "")
        {
            Test = new(
                DynamoDbTests, FirstSplitTests + "An_earlier_token_keeps_its_reply_and_no_new_one_is_stored",
                "few runs repeat a transaction within the first shard through a new map, and then through an old one"),
        },
        new("tables-the-first-split-starts-no-outbox-job", 0, "TableService.JobsOf", "!map.HasSites", "map.IsSharded"),
        new("tables-an-old-map-activates-a-table-at-once", 0, "Catalogue.HasCopies", "state.Head.IsSharded", "false")
        {
            Test = new(
                DynamoDbTests, FirstSplitTests + "A_change_from_a_member_with_an_old_map_waits_for_the_other_shards",
                "requests wait for a shard that lacks their table, and the clients enable no stream later"),
        },
        new("tables-a-backfill-activates-its-index-after-the-first-split", 0, "Backfill.Step",
            " && !state.Head.IsSharded", "")
        {
            Test = new(
                DynamoDbTests,
                FirstSplitTests + "A_running_backfill_continues_in_both_shards_and_neither_activates_the_index",
                "the backfills of a run take one step"),
        },
        new("tables-the-first-split-rebuilds-restored-indexes", 0, "ShardSplit.Split",
            "ResyncShards.ForgetRestore(state.Store);", "")
        {
            Test = new(
                DynamoDbTests, FirstSplitTests + "Only_a_restore_after_the_first_split_rebuilds_the_indexes",
                "no run restores a backup"),
        },
        new("tables-a-compaction-changes-the-slots-of-a-new-shard", 0, "LiveRows.Keep",
            "if (IsCompaction && IsGivenAway(key)) { return true; }", "")
        {
            Test = new(
                DynamoDbTests,
                FirstSplitTests + "A_compaction_keeps_the_rows_from_which_a_late_replica_of_the_new_shard_starts",
                "few runs delete a table and compact between a split and its last new replica"),
        },
        new("tables-an-old-map-deletes-a-table-in-one-shard", 0, "TableCatalogue.ChangeTableAsync",
            " && !HasSplit(map.Shard)", "")
        {
            Test = new(
                ServerTests, TableConversionTests + "A_member_with_an_old_map_deletes_a_table_in_all_shards",
                "a write must pass a member that still knows the table, and reach the new shard before the copy"),
        },
        new("tables-an-old-map-hides-a-stream-shard", 0, "TableStream.ReadOwnHeadsAsync",
            "_map.HasSites", "!_map.IsSharded")
        {
            Test = new(
                ServerTests, TableConversionTests + "A_member_with_an_old_map_lists_both_children_of_a_stream_shard",
                "a run reads its streams after healing"),
        },
    ];
}
