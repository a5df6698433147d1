using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Kafka.Door.Changes;
using Quorate.Kafka.Door.Client;

namespace Quorate.Kafka.Door.Dashboard;

/// <summary>
/// Chooses what one request of a live tail reads. The page keeps the offsets and sends them with each request, so the
/// server has no state that a restart or a change of leader could lose.
/// </summary>
/// <param name="scans">A forward scan for each partition, which may be empty.</param>
/// <param name="passed">The offsets that the tail has passed over.</param>
internal sealed class TailRanges(List<PartitionScan> scans, long passed)
{
    /// <summary>A new tail begins with about this many of the newest messages.</summary>
    public const int FirstMessages = 20;

    /// <summary>A tail without a filter falls at most this many messages behind. A page keeps as many.</summary>
    public const int MaxBacklog = 500;

    /// <summary>The scans that have something to read.</summary>
    public List<PartitionScan> Scans { get; } = scans.FindAll(static scan => scan.From < scan.Until);

    /// <summary>Plans a request.</summary>
    public static async Task<TailRanges> PlanAsync(StreamCall call, StreamTopic topic, MessageFormat format)
    {
        var after = new Dictionary<int, long>();
        foreach (StreamQuestion range in call.Question.List("after"))
        {
            after[range.Partition() ?? 0] = range.Number("from") ?? 0;
        }

        var scans = new List<PartitionScan>();
        long passed = 0;
        foreach ((StreamPartition partition, (long start, _, long end)) in await StreamPosition.Latest
            .ResolveAsync(call.Client, topic.Partitions(call.Question.Partition()), call.Stop).ConfigureAwait(false))
        {
            // End offsets are linearizable, so an offset beyond the end belongs to a deleted topic of the same name.
            long from = after.TryGetValue(partition.Number, out long next) && next <= end ? next : start;
            passed += Math.Max(0, partition.Between(from, start));
            scans.Add(new(call, partition, format, isBackward: false) { From = Math.Max(from, start), Until = end });
        }

        if (after.Count == 0) { Shorten(scans, FirstMessages); }
        else if (call.Question.Text("filter") is null) { passed += Shorten(scans, MaxBacklog); }
        return new(scans, passed);
    }

    /// <summary>Adds the offsets at which the next request continues, once the scans have run.</summary>
    public void AddTo(JsonObject answer)
    {
        answer["next"] = new JsonArray([.. scans.Select(static scan => new JsonObject
        {
            ["partition"] = scan.Partition.Number,
            ["from"] = NextOf(scan).ToString(CultureInfo.InvariantCulture),
        })]);
        answer["passed"] = passed;
        answer["behind"] = scans.Where(static scan => scan.From < scan.Until).Sum(BacklogOf);
    }

    // A search gives up where a fetch is empty. A tail must come back, because an open transaction may commit there.
    private static long NextOf(PartitionScan scan) =>
        Math.Min(Math.Min(scan.From, scan.Until), scan.EmptyAt ?? long.MaxValue);

    private static long BacklogOf(PartitionScan scan) => scan.Partition.Between(scan.From, scan.Until);

    // Keeps the newest messages, and returns the number of the others. A quiet partition leaves its share to the rest.
    private static long Shorten(List<PartitionScan> scans, long total)
    {
        long dropped = 0;
        int left = scans.Count;
        foreach (PartitionScan scan in scans.OrderBy(BacklogOf).ToList())
        {
            (long backlog, long share) = (BacklogOf(scan), Math.Max(1, total / left--));
            total -= Math.Min(backlog, share);
            if (backlog <= share) { continue; }
            dropped += backlog - share;
            scan.From = scan.Partition.IsChanges
                ? ChangeOffset.Of(ChangeOffset.RevisionOf(scan.Until) - share, 0)
                : scan.Until - share;
        }

        return dropped;
    }
}
