using Quorate.Core;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.StateMachines;

namespace Quorate.DynamoDb.Machine;

/// <summary>Describes DynamoDB keyspaces to shared code.</summary>
public static class DynamoDbKind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } =
        new(7, "dynamodb", FeatureLevel.TableKeyspaces, static (_, _) => new TableMachine())
        {
            AccessRows = new AccessKeyRows(ChangeAccessKey.Keys),
            Dumps = new TableDumps(new SlotLayout()),
            Contents = "tables",
            Slots = new SlotLayout(),
            AllowsSites = true,
            LockTitle = LockTitles.Of,
            PartReader = new ItemPartReader(),
        };

    private sealed class SlotLayout : ISlotLayout
    {
        public ReadOnlySpan<byte> EndOfSlots => [TableRows.OfSlot + 1];

        public bool RewritesRows => false;

        public int? SlotOf(ReadOnlySpan<byte> row) =>
            row is [TableRows.OfSlot, _, _, ..] ? TableRows.SlotIn(row) : null;

        public SlotRange? SlotsOf(IStoreReader shard) =>
            TableHead.Read(shard) is { IsSharded: true } head ? head.Slots : null;

        public bool MaySplit(IStoreReader shard) => true;
    }
}
