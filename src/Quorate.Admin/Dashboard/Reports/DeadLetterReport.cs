using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;

namespace Quorate.Admin.Dashboard.Reports;

/// <summary>
/// Reports the dead letters of a member's shards, and adds up such reports. It counts in the background, because a
/// report must not wait for thousands of queues. One thread at a time.
/// </summary>
internal sealed class DeadLetterReport
{
    /// <summary>The name of its field in a node.</summary>
    public const string Field = "deadLetters";

    private const int MaxShards = 100;
    private const long Interval = 3000; // ms
    private const long MaxAge = 30_000; // ms

    private Task<DeadLetterCount[]>? _counting;
    private DeadLetterCount[] _counts = [];
    private long _begun;

    /// <summary>The number of dead letters in each keyspace that has some, and the page that lists them.</summary>
    public static IEnumerable<(string Keyspace, long Count, string Page)> Sum(IReadOnlyList<SeenNode> nodes) => nodes
        .SelectMany(static node => node.Now["node"].Object(Field))
        .DistinctBy(static shard => shard.Key) // During an election, two members may report a shard.
        .GroupBy(static shard => shard.Value.Text("keyspace"), static shard => shard.Value)
        .Select(static all => (all.Key, all.Sum(static one => (long)one.Number("count")), all.First().Text("page")));

    /// <summary>The latest counts, by shard number.</summary>
    /// <param name="doors">The member's doors.</param>
    /// <param name="now">A time in milliseconds.</param>
    public JsonObject Make(IReadOnlyList<IFrontDoor> doors, long now)
    {
        if (_counting is not { IsCompleted: false })
        {
            _counts = _counting is { IsCompletedSuccessfully: true } && now - _begun < MaxAge ? _counting.Result : [];
            if (_counting is null || now - _begun >= Interval) { (_counting, _begun) = (Task.Run(Count), now); }
        }

        return new(_counts.Select(static one => KeyValuePair.Create(
            one.Shard.Value.ToString(null, null),
            (JsonNode?)new JsonObject { ["keyspace"] = one.Keyspace, ["count"] = one.Count, ["page"] = one.Page })));

        DeadLetterCount[] Count()
        {
            try
            {
                return
                [
                    .. doors.OfType<IDeadLetterDoor>().SelectMany(static door => door.CountDeadLetters())
                        .Where(static one => one.Count > 0).OrderByDescending(static one => one.Count).Take(MaxShards),
                ];
            }
            catch (Exception e) when (e is IOException or ObjectDisposedException)
            {
                return []; // The member is stopping, or its health checks report the disk.
            }
        }
    }
}
