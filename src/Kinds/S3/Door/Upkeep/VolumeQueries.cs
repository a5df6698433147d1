using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.S3.Machine.Bodies;
using Quorate.S3.Machine.Volumes;

namespace Quorate.S3.Door.Upkeep;

/// <summary>Asks for the totals and the replicas of a volume.</summary>
internal sealed class StatusQuery(bool isFresh) : S3Query<VolumeStatus>(ShardQuestion.VolumeStatus, isFresh)
{
    public override ValueTask<QueryResult<VolumeStatus>> RunAsync(QuerySource source) => new(
        IsVolume(source) && VolumeStatus.Of(source.Node, source.Shard, source.View) is { } status
            ? Done(status)
            : Declined);

    protected override void WriteAnswer(VolumeStatus answer, ByteWriter to) => answer.Write(to);

    protected override VolumeStatus ReadAnswer(ref ByteReader from) => VolumeStatus.Read(ref from);
}

/// <summary>Asks for one batch of a ledger's rows.</summary>
internal abstract class RowsQuery(ShardQuestion question, bool isFresh) : S3Query<LedgerRow[]>(question, isFresh)
{
    public override ValueTask<QueryResult<LedgerRow[]>> RunAsync(QuerySource source) =>
        new(IsVolume(source) ? Done([.. RowsOf(source.View)]) : Declined);

    protected abstract IEnumerable<LedgerRow> RowsOf(IReadView ledger);

    protected override void WriteAnswer(LedgerRow[] answer, ByteWriter to) =>
        ListCodec.Write(to, answer, static (row, writer) => row.Write(writer));

    protected override LedgerRow[] ReadAnswer(ref ByteReader from) =>
        [.. ListCodec.Read(ref from, LedgerCommands.MaxBatch, LedgerRow.Read)];
}

/// <summary>Asks for the rows of those chunks that the ledger has.</summary>
internal sealed class FindRowsQuery(bool isFresh, IReadOnlyCollection<ChunkId> ids)
    : RowsQuery(ShardQuestion.FindRows, isFresh)
{
    protected override IEnumerable<LedgerRow> RowsOf(IReadView ledger) =>
        ids.Select(id => LedgerQueries.Find(ledger, id)).OfType<LedgerRow>();

    protected override void WriteFields(ByteWriter to) => ListCodec.WriteIds(to, ids);
}

/// <summary>Asks for the rows after a chunk, or for the first ones.</summary>
internal sealed class ListRowsQuery(bool isFresh, ChunkId? after) : RowsQuery(ShardQuestion.ListRows, isFresh)
{
    protected override IEnumerable<LedgerRow> RowsOf(IReadView ledger) =>
        LedgerQueries.Rows(ledger, after).Take(LedgerCommands.MaxBatch);

    protected override void WriteFields(ByteWriter to)
    {
        to.Bool(after is not null);
        after?.Write(to);
    }
}
