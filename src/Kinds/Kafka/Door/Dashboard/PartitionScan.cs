using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Partitions;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>A record that has passed the filter.</summary>
/// <param name="Scan">The scan that found it.</param>
/// <param name="Offset">Its offset.</param>
/// <param name="Time">Its timestamp; -1 if it has none.</param>
/// <param name="Json">What the page gets.</param>
internal sealed record FoundMessage(PartitionScan Scan, long Offset, long Time, JsonObject Json);

/// <summary>Searches a range of offsets in one partition from either end, and shrinks the range as it goes.</summary>
/// <param name="call">The request.</param>
/// <param name="partition">The partition.</param>
/// <param name="format">Filters and formats the records.</param>
/// <param name="isBackward">True to search from the end of the range.</param>
internal sealed class PartitionScan(StreamCall call, StreamPartition partition, MessageFormat format, bool isBackward)
{
    /// <summary>A batch that decompresses to more than this is skipped.</summary>
    public const int MaxBatchBytes = 16 * 1024 * 1024;

    private const int FetchBytes = 256 * 1024;
    private const int MaxWindowBytes = 4 * 1024 * 1024;
    private const int WindowFactor = 4;

    // A fetch from compacted history can need several passes before it finds a record.
    private static readonly TimeSpan ChangesWait = TimeSpan.FromSeconds(2);

    /// <summary>The partition.</summary>
    public StreamPartition Partition => partition;

    /// <summary>The first offset that is left to search.</summary>
    public required long From { get; set; }

    /// <summary>The offset after the last one that is left to search.</summary>
    public required long Until { get; set; }

    /// <summary>The bytes that were fetched or decompressed.</summary>
    public long Bytes { get; private set; }

    /// <summary>The records that were compared with the filter.</summary>
    public long Scanned { get; private set; }

    /// <summary>The records in batches that were too large, or could not be decompressed.</summary>
    public long Skipped { get; private set; }

    /// <summary>The offset from which an open transaction hid the records at the last fetch, or null.</summary>
    public long? HiddenFrom { get; private set; }

    /// <summary>The offset at which a fetch has returned nothing, or null.</summary>
    public long? EmptyAt { get; private set; }

    /// <summary>Returns up to <paramref name="limit"/> matches in the order of the search.</summary>
    /// <param name="limit">The maximum number of matches.</param>
    /// <param name="mayContinue">Asked after each step. The first step is always taken, so the range shrinks.</param>
    public async Task<List<FoundMessage>> ReadAsync(int limit, Func<bool> mayContinue)
    {
        var found = new List<FoundMessage>();
        long window = limit;
        do
        {
            if (isBackward) { window = await ReadBackwardAsync(found, limit, window).ConfigureAwait(false); }
            else { From = await FetchAsync(From, found, limit).ConfigureAwait(false); }
        }
        while (From < Until && found.Count < limit && mayContinue());
        return found;
    }

    /// <summary>Returns a match, and all that was searched after it, to the range.</summary>
    public void PutBack(FoundMessage message)
    {
        if (isBackward) { Until = Math.Max(Until, message.Offset + 1); }
        else { From = Math.Min(From, message.Offset); }
    }

    // Kafka reads only forward, so this reads the last offsets of the range as a window and returns the next window's
    // size. Windows grow over gaps and rare matches, and shrink when their records are large.
    private async Task<long> ReadBackwardAsync(List<FoundMessage> found, int limit, long window)
    {
        while (true)
        {
            window = Math.Min(window, Until - From);
            (long bytes, long scanned, long skipped) = (Bytes, Scanned, Skipped);
            int wanted = limit - found.Count;
            var matches = new List<FoundMessage>();
            long next = Until - window;
            while (next < Until && Bytes - bytes < MaxWindowBytes)
            {
                next = await FetchAsync(next, matches, wanted).ConfigureAwait(false);
            }

            if (next >= Until)
            {
                Until = matches.Count == wanted ? matches[0].Offset : Until - window;
                matches.Reverse();
                found.AddRange(matches);
                return Bytes - bytes < MaxWindowBytes / WindowFactor ? window * WindowFactor : window;
            }

            (Scanned, Skipped, window) = (scanned, skipped, Math.Max(1, window / WindowFactor));
        }
    }

    // Keeps the first or the last matches, up to the limit, and returns the offset at which the search continues.
    private async Task<long> FetchAsync(long offset, List<FoundMessage> matches, int limit)
    {
        Fetched fetched = (await call.Client.FetchAsync(
            new Dictionary<StreamPartition, long> { [partition] = offset }, FetchBytes,
            partition.IsChanges ? ChangesWait : TimeSpan.Zero, call.Stop, isBrowsing: true)
            .ConfigureAwait(false))[partition];
        HiddenFrom = fetched.HiddenFrom;

        // The bytes are released before the next fetch, whose response may have to wait for the same budget.
        call.Memory.Add(fetched.Bytes);
        try { return await SearchBatchesAsync(fetched, offset, matches, limit).ConfigureAwait(false); }
        finally { call.Memory.Add(-fetched.Bytes); }
    }

    private async Task<long> SearchBatchesAsync(Fetched fetched, long offset, List<FoundMessage> matches, int limit)
    {
        long start = Bytes;
        Bytes += fetched.Bytes;
        foreach ((BatchHeader header, ReadOnlyMemory<byte> batch) in fetched.Batches)
        {
            if (header.FirstOffset >= Until) { break; }
            await SearchAsync(header, batch[BatchHeader.Bytes..], offset, matches, limit).ConfigureAwait(false);
            if (!isBackward && matches.Count == limit) { return matches[^1].Offset + 1; }

            // Compressed batches can expand a thousandfold.
            if (Bytes - start >= MaxWindowBytes) { return Math.Max(offset, header.FirstOffset + header.LastDelta) + 1; }
        }

        // An empty response means that the rest was compacted away, or belongs to an open transaction.
        if (fetched.Next > offset) { return fetched.Next; }
        EmptyAt = offset;
        return Until;
    }

    private async Task SearchAsync(
        BatchHeader header, ReadOnlyMemory<byte> records, long from, List<FoundMessage> matches, int limit)
    {
        int unpackedBytes = 0;
        if ((header.Attributes & BatchAttributes.Codec) != 0)
        {
            var unpacked = new ByteWriter();
            StreamError error = RecordCodec.Unpack(header.Codec, records, unpacked, MaxBatchBytes);
            Bytes += error == StreamError.None ? unpacked.Length : MaxBatchBytes;
            Skipped += error == StreamError.None ? 0 : header.Count;
            records = error == StreamError.None ? unpacked.WrittenMemory : default;
            unpackedBytes = unpacked.Capacity;
        }

        call.Memory.Add(unpackedBytes);
        try
        {
            await format.PrepareAsync(header, records.Span).ConfigureAwait(false);
            SearchRecords(header, records.Span, from, matches, limit);
        }
        finally { call.Memory.Add(-unpackedBytes); }
    }

    private void SearchRecords(
        BatchHeader header, ReadOnlySpan<byte> records, long from, List<FoundMessage> matches, int limit)
    {
        var walk = new RecordWalk(header, records);
        while ((isBackward || matches.Count < limit) && walk.Next() && walk.Offset < Until)
        {
            if (walk.Offset < from) { continue; }
            Scanned++;
            if (!format.Matches(walk.Record)) { continue; }
            var json = new JsonObject { ["partition"] = partition.Number, ["offset"] = walk.Offset };
            if (walk.Time >= 0) { json["time"] = walk.Time; }
            format.AddFields(json, walk.Record);
            if (matches.Count == limit) { matches.RemoveAt(0); }
            matches.Add(new FoundMessage(this, walk.Offset, walk.Time, json));
        }
    }
}
