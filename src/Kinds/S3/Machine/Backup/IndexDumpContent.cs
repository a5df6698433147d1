using Quorate.Core;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines;
using Quorate.StateMachines.KeyValue;

namespace Quorate.S3.Machine.Backup;

/// <summary>The dump of an index has all its rows except those that <see cref="IndexDump"/> can omit.</summary>
internal sealed class IndexDumpContent : DumpContent
{
    private readonly RecordDumpContent _rows = new(slots: null, IndexDump.IsWellFormed);

    /// <inheritdoc/>
    public override IChunkLayout Chunks { get; } = new BodyLayout();

    /// <inheritdoc/>
    public override KvRefusal Describe(IReadView view, ref DumpHeader header) => _rows.Describe(view, ref header);

    /// <inheritdoc/>
    public override IDumpRecords Records(
        IReadView view, DumpHeader header, ReadOnlySpan<byte> lower, ReadOnlySpan<byte> upper) =>
        new Needed(view, _rows.Records(view, header, lower, upper));

    /// <inheritdoc/>
    public override void DescribeFilter(IReadView view, DumpHeader header, ByteWriter state) =>
        _rows.DescribeFilter(view, header, state);

    /// <inheritdoc/>
    public override KeyspaceImport Import(IStoreWriter store, long last) => _rows.Import(store, last);

    /// <inheritdoc/>
    public override bool IsWellFormed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _rows.IsWellFormed(key, value)
        && Chunks.ChunksOf(key, value).All(static chunk => chunk.Length is > 0 and <= ExternalChunk.MaxLength);

    /// <inheritdoc/>
    public override int LevelOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => IndexDump.LevelOf(key, value);

    /// <inheritdoc/>
    public override LostRow? DescribeLoss(IStoreReader store, byte[] row) => LostRows.Describe(store, row);

    /// <inheritdoc/>
    public override IEnumerable<(byte[] Row, byte[] Value)> Recount(IStoreReader store, Func<byte[], bool> isLeftOut) =>
        BucketRecount.Of(store, isLeftOut);

    private sealed class Needed(IReadView view, IDumpRecords rows) : IDumpRecords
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
                if (IndexRows.KindOf(Key) == RowKind.Body) { DependentRows++; }
                if (!IndexDump.IsDispensable(view, rows.Key)) { return true; }
            }

            return false;
        }

        public void Dispose() => rows.Dispose();
    }
}
