using System.Text.Json.Nodes;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>What a client learned of a request.</summary>
internal enum CapOutcome
{
    Ok,
    Refused,

    /// <summary>It timed out or got a server error. Such a write may still take effect.</summary>
    Unknown,
}

/// <summary>A finished request.</summary>
/// <param name="Member">The member that it was sent to.</param>
/// <param name="Key">Its partition key.</param>
/// <param name="Tick">When it was due. A write stores this number.</param>
/// <param name="Sent">When it began.</param>
/// <param name="Ended">When it ended.</param>
/// <param name="Outcome">How it ended.</param>
internal sealed record CapRequest(
    string Member, string Key, int Tick, TimeSpan Sent, TimeSpan Ended, CapOutcome Outcome)
{
    public bool IsOk => Outcome == CapOutcome.Ok;

    /// <summary>For a stale read, how long before it the oldest write that it missed was acknowledged.</summary>
    public TimeSpan? Staleness { get; init; }
}

/// <summary>The requests to one keyspace, and their figures. Thread-safe.</summary>
internal sealed class CapHistory(CapPlan plan)
{
    private readonly Lock _lock = new();
    private readonly List<CapRequest> _writes = [];
    private readonly List<CapRequest> _reads = [];
    private TimeSpan _healed = TimeSpan.MaxValue;

    /// <summary>Answers after this time do not count as answers during the partition.</summary>
    public void NoteHealed(TimeSpan time)
    {
        lock (_lock) { _healed = time; }
    }

    public void AddWrite(CapRequest write)
    {
        lock (_lock) { _writes.Add(write); }
    }

    /// <summary>Adds a read, with the tick of the newest write that it returned, or -1 if it returned none.</summary>
    public void AddRead(CapRequest read, int newest)
    {
        lock (_lock)
        {
            TimeSpan? missed = _writes
                .Where(write => write.IsOk && write.Key == read.Key && write.Tick > newest && write.Ended < read.Sent)
                .Min(static write => (TimeSpan?)write.Ended);
            _reads.Add(read with { Staleness = read.IsOk ? read.Sent - missed : null });
        }
    }

    public List<CapRequest> Acknowledged()
    {
        lock (_lock) { return _writes.FindAll(static write => write.IsOk); }
    }

    /// <summary>Returns the timelines of the whole run, and the figures of the partition.</summary>
    public JsonObject ToJson()
    {
        lock (_lock)
        {
            var members = new JsonObject();
            foreach (string member in plan.Members)
            {
                members[member] = new JsonObject
                {
                    ["writes"] = Describe(_writes.FindAll(write => write.Member == member)),
                    ["reads"] = Describe(_reads.FindAll(read => read.Member == member)),
                };
            }

            return members;
        }
    }

    private static char MarkOf(CapRequest request) => request.Outcome switch
    {
        CapOutcome.Ok => request.Staleness is null ? 'o' : 's',
        CapOutcome.Refused => 'r',
        _ => 'u',
    };

    private JsonObject Describe(List<CapRequest> requests)
    {
        char[] marks = [.. Enumerable.Repeat(' ', plan.EndTick)];
        foreach (CapRequest request in requests) { marks[request.Tick] = MarkOf(request); }

        // A request of the partition's last second can be answered after its end, so it is not counted.
        List<CapRequest> counted = requests.FindAll(request =>
            request.Tick >= CapPlan.CutTick && request.Tick < plan.HealTick - CapPlan.TicksPerSecond);
        return new()
        {
            ["marks"] = new string(marks),
            ["sent"] = counted.Count,
            ["ok"] = counted.Count(request => request.IsOk && request.Ended < _healed),
            ["stale"] = counted.Count(static request => request.Staleness is not null),
            ["staleness"] = Math.Ceiling(counted.Max(static request => request.Staleness)?.TotalMilliseconds ?? 0),
        };
    }
}
