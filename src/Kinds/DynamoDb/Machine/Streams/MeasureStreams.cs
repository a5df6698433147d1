using Quorate.Core;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Tables;

namespace Quorate.DynamoDb.Machine.Streams;

/// <summary>Estimates the bytes of a shard's stream records from a sample. It needs feature level 26.</summary>
public sealed record MeasureStreams : TableRead
{
    private const int Samples = 64;

    internal override ReadCode Code => ReadCode.MeasureStreams;

    /// <inheritdoc/>
    public override ReadResult Run(IStoreReader view, bool respectsLocks = true)
    {
        List<(long Stream, long After, long Last)> ranges = [];
        foreach (long id in TableQueries.All(view).Select(static table => table.Stream?.Id).OfType<long>().Distinct())
        {
            StreamHead head = StreamHead.Find(view, id);
            ranges.AddRange(head.Segments.Select(segment => (id, head.HorizonOf(segment), segment.Last)));
        }

        (long stride, long bytes) = (1 + (ranges.Sum(static range => range.Last - range.After) / Samples), 0);
        foreach ((long stream, long after, long last) in ranges)
        {
            for (long number = last; number > after; number -= stride)
            {
                view.TryGet(StreamRecord.Row(stream, number), out ReadOnlySpan<byte> record);
                bytes += record.Length * Math.Min(stride, number - after);
            }
        }

        return new(ReplyStatus.Ok) { Bytes = bytes };
    }

    internal override void WriteFields(ByteWriter to)
    {
    }
}
