using Quorate.Core;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Indexes;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Streams;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;
using Quorate.DynamoDb.Machine.Values;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;

namespace Quorate.DynamoDb.Machine;

/// <summary>A dump has the live rows of a shard. A restore checks each row that the machine would decode.</summary>
internal sealed class TableDumps(ISlotLayout slots) : DumpContent
{
    private readonly RecordDumpContent _rows = new(slots, IsOwnRow, CompleteRestore);

    /// <summary>Adapts the rows that a live or an offline restore has written to their new shard.</summary>
    public static void CompleteRestore(IStoreWriter store)
    {
        if (TableHead.Read(store).Slots.First == 0) { ResyncShards.NoteRestore(store); }
        SiteRows.CompleteRestore(store);
        store.Delete(SlotMarks.HeadRow); // A dump has no marks, so the shard marks its slots again.
    }

    /// <inheritdoc/>
    public override LostRow? DescribeLoss(IStoreReader store, byte[] row) => TableRows.KindOf(row) switch
    {
        RowKind.Item => new($"the item {LostRow.Quote(LockTitles.Of(store, row))}"),
        RowKind.Index => new($"an index entry, {LostRow.Internal(row).Title}"),
        RowKind.StreamRecord => new($"a stream record, {LostRow.Internal(row).Title}"),
        _ => null,
    };

    /// <inheritdoc/>
    public override KvRefusal Describe(IReadView view, ref DumpHeader header) => _rows.Describe(view, ref header);

    /// <inheritdoc/>
    public override IDumpRecords Records(
        IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Filtered(_rows.Records(view, header, lower, upper), new LiveRows(view));

    /// <inheritdoc/>
    public override void DescribeFilter(IReadView view, DumpHeader header, ByteWriter state)
    {
        _rows.DescribeFilter(view, header, state);
        new LiveRows(view).Describe(state);
    }

    /// <inheritdoc/>
    public override KeyspaceImport Import(IStoreWriter store, long last) => _rows.Import(store, last);

    /// <inheritdoc/>
    public override bool IsWellFormed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _rows.IsWellFormed(key, value);

    /// <inheritdoc/>
    public override int LevelOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        TableRows.KindOf(key) switch
        {
            RowKind.Table when Fields.Whole(value, TableDefinition.Read).HasCompositeKeys => FeatureLevel.CompositeKeys,
            RowKind.Table when Fields.Whole(value, TableDefinition.Read).Stream is { IsDated: true } =>
                FeatureLevel.DatedStreams,
            RowKind.Table when value is [TableDefinition.RetiredFormat, ..] => FeatureLevel.TableSettings,
            RowKind.StreamHead => Fields.Whole(value, StreamHead.Read).Segments[^1].Generation switch
            {
                >= StreamSegment.MinDate => FeatureLevel.DatedStreams,
                >= HistoryEpoch.MinNumber => FeatureLevel.HistoryEpochs,
                _ => FeatureLevel.First,
            },
            >= RowKind.ChangeHead and <= RowKind.SitePromises => FeatureLevel.SiteQuorums,
            _ => FeatureLevel.First,
        };

    private static bool IsOwnRow(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value) => TableRows.KindOf(row) switch
    {
        RowKind.Head => Fields.TryWhole(value, TableHead.ReadFields, out _),
        RowKind.Table => Fields.TryWhole(value, TableDefinition.Read, out TableDefinition table)
            && row.SequenceEqual(TableQueries.Row(table.Id)),
        RowKind.TableName => Fields.TryWhole(value, static (ref from) => from.Natural(), out _),
        RowKind.AccessKey => ChangeAccessKey.Keys.IsWellFormed(row, value),
        RowKind.Backfill => Fields.TryWhole(value, Backfill.Progress.Read, out _),
        RowKind.StreamHead => Fields.TryWhole(value, StreamHead.Read, out _),
        RowKind.StreamRecord => Fields.TryWhole(value, StreamRecord.Read, out _),
        RowKind.Expiry => ExpiryIndex.IsWellFormed(row),
        RowKind.Item or RowKind.Index => row is [TableRows.OfSlot, ..]
            && row.Length is > TableRows.HashedPrefixBytes and <= TableRows.MaxBytes
            && Item.Decode(value.ToArray()) is not null,
        RowKind.OutboxHead => Fields.TryWhole(value, OutboxHead.ReadFields, out _),
        RowKind.Outbox => Fields.TryWhole(value, IndexChange.Read, out IndexChange change)
            && row.SequenceEqual(Outbox.Row(change.Position)),
        RowKind.SlotMarkHead or RowKind.SlotMark => SlotMarks.IsWellFormed(row, value),
        RowKind.Outcome => ClientOutcomes.IsWellFormed(value),
        RowKind.Invocation => InvocationBook.IsWellFormed(value),
        (>= RowKind.SiteHead and <= RowKind.Change) or RowKind.SitePromises => SiteRows.IsWellFormed(row, value),
        RowKind.StreamVersion or RowKind.StreamSources => DeliverRecords.IsWellFormed(row, value),
        var kind => Enum.IsDefined(kind),
    };

    private sealed class Filtered(IDumpRecords rows, LiveRows live) : IDumpRecords
    {
        public ReadOnlySpan<byte> Key => rows.Key;

        public ReadOnlySpan<byte> Value => rows.Value;

        public ValueHead Head => rows.Head;

        public ulong ValueHash => rows.ValueHash;

        public long DependentRows { get; private set; }

        public bool MoveNext()
        {
            while (rows.MoveNext())
            {
                if (TableRows.KindOf(Key) == RowKind.Invocation) { DependentRows++; }
                if (!SlotMarks.IsOwnRow(Key) && live.Keep(Key, Head.Bytes, isBottommost: true)) { return true; }
            }

            return false;
        }

        public void Dispose() => rows.Dispose();
    }
}
