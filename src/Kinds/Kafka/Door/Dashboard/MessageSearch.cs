using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Kafka.Door.Client;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>
/// Reads one page of a topic's messages. The search stops after a bounded number of bytes and a bounded time. The
/// answer lists the ranges that are left as <c>next</c>, which the page sends back as <c>after</c> to continue.
/// </summary>
internal static class MessageSearch
{
    private const int DefaultLimit = 50;
    private const int MaxLimit = 100;
    private const int MaxPageBytes = 1024 * 1024; // Of all values of a page together.
    private const long MaxScanBytes = 64 * 1024 * 1024;

    private static readonly TimeSpan MaxScanTime = TimeSpan.FromSeconds(3);

    // A search holds one fetch and one decompressed batch. Both count against the budget without waiting for it.
    private static readonly SemaphoreSlim Searches = new(2);

    /// <summary>Answers the page.</summary>
    public static async Task<DashboardAnswer> ReadAsync(StreamCall call)
    {
        int limit = (int)(call.Question.Number("limit", min: 1, MaxLimit) ?? DefaultLimit);
        StreamPosition position = call.Question.Position() ?? StreamPosition.Latest;
        using HttpClient? registry = call.ConnectToRegistry?.Invoke();
        registry?.DefaultRequestHeaders.ConnectionClose = false;
        using RecordDecoder? decoder = registry is null ? null : new(call, registry, MaxPageBytes / limit);
        var format = new MessageFormat(call.Question.Text("filter"), MaxPageBytes / limit, decoder);
        StreamTopic topic = await call.Client.TopicAsync(call.Question.Required("topic"), makes: false, call.Stop)
            .ConfigureAwait(false);
        TailRanges? tail = call.Question.Flag("follow")
            ? await TailRanges.PlanAsync(call, topic, format).ConfigureAwait(false)
            : null;
        List<PartitionScan> scans = tail?.Scans ?? await PlanAsync(call, topic, position, format).ConfigureAwait(false);
        List<FoundMessage> page;
        await Searches.WaitAsync(call.Stop).ConfigureAwait(false);
        try
        {
            page = await SearchAsync(scans, limit, isBackward: tail is null && position == StreamPosition.Latest)
                .ConfigureAwait(false);
            if (decoder is not null) { await DecodeAsync(decoder, page).ConfigureAwait(false); }
        }
        finally
        {
            Searches.Release();
        }

        var answer = new JsonObject
        {
            ["messages"] = new JsonArray([.. page.Select(static message => message.Json)]),
            ["scanned"] = scans.Sum(static scan => scan.Scanned),
            ["skipped"] = scans.Sum(static scan => scan.Skipped),
        };
        if (decoder is { HasFailed: true }) { answer["hasUndecoded"] = true; }
        JsonNode[] left = [.. scans.Where(static scan => scan.From < scan.Until).Select(RangeOf)];
        if (tail is not null) { tail.AddTo(answer); }
        else if (left.Length > 0) { answer["next"] = new JsonArray(left); }
        if (scans.Find(static scan => scan.HiddenFrom is not null) is { HiddenFrom: { } offset } blocked)
        {
            answer["hidden"] = new JsonObject
            {
                ["partition"] = blocked.Partition.Number,
                ["from"] = offset.ToString(CultureInfo.InvariantCulture),
                ["partitions"] = scans.Count(static scan => scan.HiddenFrom is not null),
            };
        }

        return DashboardAnswer.Json(answer);
    }

    private static async Task DecodeAsync(RecordDecoder decoder, List<FoundMessage> page)
    {
        foreach (FoundMessage message in page)
        {
            await decoder.DecodeAsync(message.Json, "key").ConfigureAwait(false);
            await decoder.DecodeAsync(message.Json, "value").ConfigureAwait(false);
        }
    }

    // The offsets are strings because JavaScript rounds large numbers.
    private static JsonObject RangeOf(PartitionScan scan) => new()
    {
        ["partition"] = scan.Partition.Number,
        ["from"] = scan.From.ToString(CultureInfo.InvariantCulture),
        ["until"] = scan.Until.ToString(CultureInfo.InvariantCulture),
    };

    private static async Task<List<PartitionScan>> PlanAsync(
        StreamCall call, StreamTopic topic, StreamPosition position, MessageFormat format)
    {
        var after = new Dictionary<int, (long From, long Until)>();
        foreach (StreamQuestion range in call.Question.List("after"))
        {
            after[range.Partition() ?? 0] = (range.Number("from") ?? 0, range.Number("until") ?? 0);
        }

        StreamPartition[] partitions = Array.FindAll(
            topic.Partitions(call.Question.Partition()), one => after.Count == 0 || after.ContainsKey(one.Number));
        Dictionary<StreamPartition, (long Start, long Offset, long End)> resolved =
            await position.ResolveAsync(call.Client, partitions, call.Stop).ConfigureAwait(false);
        bool isBackward = position == StreamPosition.Latest;
        var scans = new List<PartitionScan>();
        foreach (StreamPartition partition in partitions)
        {
            (long start, long offset, long end) = resolved[partition];
            (long from, long until) = after.GetValueOrDefault(partition.Number, (isBackward ? start : offset, end));
            (from, until) = (Math.Max(from, start), Math.Min(until, end));
            if (from < until) { scans.Add(new(call, partition, format, isBackward) { From = from, Until = until }); }
        }

        return scans;
    }

    // Each partition gets an equal share of the bytes and the time that are left.
    private static async Task<List<FoundMessage>> SearchAsync(List<PartitionScan> scans, int limit, bool isBackward)
    {
        long begun = Stopwatch.GetTimestamp();
        long bytes = 0;
        var page = new List<FoundMessage>();
        for (int i = 0; i < scans.Count && bytes < MaxScanBytes; i++)
        {
            PartitionScan scan = scans[i];
            TimeSpan elapsed = Stopwatch.GetElapsedTime(begun);
            if (i > 0 && elapsed >= MaxScanTime) { break; }
            long maxBytes = (MaxScanBytes - bytes) / (scans.Count - i);
            TimeSpan end = elapsed + ((MaxScanTime - elapsed) / (scans.Count - i));
            List<FoundMessage> found = await scan
                .ReadAsync(limit, () => scan.Bytes < maxBytes && Stopwatch.GetElapsedTime(begun) < end)
                .ConfigureAwait(false);
            bytes += scan.Bytes;
            page = Merge(page, found, isBackward);
            foreach (FoundMessage dropped in page.Skip(limit)) { dropped.Scan.PutBack(dropped); }
            page = [.. page.Take(limit)];
        }

        return page;
    }

    // Merges by timestamp, but keeps the order within each partition, whose timestamps need not increase.
    private static List<FoundMessage> Merge(List<FoundMessage> left, List<FoundMessage> right, bool isBackward)
    {
        var merged = new List<FoundMessage>(left.Count + right.Count);
        (int l, int r) = (0, 0);
        while (l < left.Count && r < right.Count)
        {
            bool isRightFirst = isBackward ? right[r].Time > left[l].Time : right[r].Time < left[l].Time;
            merged.Add(isRightFirst ? right[r++] : left[l++]);
        }

        return [.. merged, .. left.Skip(l), .. right.Skip(r)];
    }
}
