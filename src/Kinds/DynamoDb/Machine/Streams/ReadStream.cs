using System.Collections.Immutable;
using Quorate.Core;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>Reads a stream's state and up to 1 MB of records. The payload is a <see cref="StreamPage"/>.</summary>
/// <param name="TableId">The table.</param>
/// <param name="StreamId">Its stream.</param>
/// <param name="Generation">The segment to read.</param>
/// <param name="After">The records begin after this number, or after the segment's horizon if that is higher.</param>
/// <param name="Limit">The maximum number of records.</param>
public sealed record ReadStream(long TableId, long StreamId, long Generation = 0, long After = 0, int Limit = 0)
    : TableRead
{
    /// <summary>The highest limit.</summary>
    public const int MaxRecords = 1000;

    internal override ReadCode Code => ReadCode.ReadStream;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        TableHead shard = TableHead.Read(view);
        if (TableQueries.FindStream(view, TableId, StreamId)?.Stream is not { } stream)
        {
            return new(shard.WhyMissing(StreamId));
        }

        StreamHead head = StreamHead.Find(view, StreamId);
        bool appends = stream.IsEnabled && ChangeHead.Of(view).Mode != StreamMode.Shared;
        var page = new StreamPage(shard.Slots, appends, head, ReadRecords(view, head));
        return new(ReplyStatus.Ok) { Payload = Fields.Encode(page.Write) };
    }

    internal static ReadStream Read(ref ByteReader from) =>
        new(from.Natural(), from.Natural(), from.Natural(), from.Natural(), from.ReadCount(MaxRecords));

    internal override void WriteFields(ByteWriter to)
    {
        to.Natural(TableId);
        to.Natural(StreamId);
        to.Natural(Generation);
        to.Natural(After);
        to.Natural(Limit);
    }

    private ImmutableArray<StreamRecord> ReadRecords(IStoreReader view, StreamHead head)
    {
        if (Limit == 0 || head.SegmentOf(Generation) is not { } segment || After >= segment.Last) { return []; }
        using ICursor rows = view.OpenCursor(
            StreamRecord.Row(StreamId, Math.Max(After, head.HorizonOf(segment)) + 1),
            StreamRecord.Row(StreamId, segment.Last + 1));
        List<StreamRecord> records = [];
        int bytes = 0;
        for (bool has = rows.SeekFirst(); has && records.Count < Limit; has = rows.Next())
        {
            bytes += rows.Value.Length;
            if (bytes > TableLimits.MaxPageBytes && records.Count > 0) { break; }
            records.Add(Fields.Whole(rows.Value, StreamRecord.Read));
        }

        return [.. records];
    }
}
