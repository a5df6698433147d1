using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static IEnumerable<PlantedBug> InTables =>
        InConsistentTables.Select(static bug => bug with { Scenario = "tables" });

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
        new("tables-expiry-trusts-the-clock-of-the-leader", 0, "AgreedClock.Decide",
            "Math.Max(0, shown[known - Majority])", "Math.Max(0, _wall)"),
        new("tables-a-shard-keeps-a-deleted-table", 0, "Catalogue.Complete", "Remove(table);", ""),
        new("tables-a-write-ignores-locks", 0, "WriteItem.Apply", "state.Items.IsLocked(row)", "row.Length == 0"),
        new("tables-a-backfill-adds-nothing", 0, "Backfill.Step", "state.Indexes.Fill(table, index, row, item);", ""),
    ];
}
