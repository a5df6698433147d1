using Quorate.Simulation;

namespace Quorate.Redis.Simulation;

/// <summary>An atomic call of a client, on numbered keys that are written once and never deleted.</summary>
/// <param name="commands">Its commands. The last one has its reply.</param>
internal sealed class OrderedCall(params string[][] commands)
{
    public string[][] Commands => commands;

    /// <summary>The keys that it creates.</summary>
    public int[] Writes { get; init; } = [];

    /// <summary>Fills <see cref="Reads"/> or <see cref="Count"/> from its reply.</summary>
    public Action<OrderedCall, object?>? Parse { get; init; }

    /// <summary>The call before it in its pipeline.</summary>
    public OrderedCall? Previous { get; set; }

    public long SentAt { get; set; }

    /// <summary>When its client had the result; the maximum value if it had none.</summary>
    public long AnsweredAt { get; set; } = long.MaxValue;

    /// <summary>The keys that it has found or not found, all at one moment.</summary>
    public List<(int Key, bool Exists)> Reads { get; } = [];

    /// <summary>The number of all keys, if it has counted them.</summary>
    public long? Count { get; set; }

    public override string ToString() =>
        $"[{string.Join("; ", commands.Select(static words => string.Join(' ', words)))}] sent at {SentAt} us";
}

/// <summary>
/// The model of one Redis: each call takes effect at one moment between its request and its reply, after the calls
/// before it in its pipeline. The keys that a call has seen give its order with their writers, so no search is needed.
/// </summary>
internal static class OneRedisModel
{
    /// <summary>Throws unless such moments exist.</summary>
    /// <param name="calls">All calls.</param>
    /// <param name="stored">The keys that exist in the end.</param>
    public static void Check(List<OrderedCall> calls, HashSet<int> stored)
    {
        var writers = new Dictionary<int, OrderedCall>();
        Dictionary<OrderedCall, List<OrderedCall>> before = calls.ToDictionary(
            static call => call, static call => call.Previous is { } previous ? [previous] : new List<OrderedCall>());
        foreach (OrderedCall call in calls.Where(call => call.Writes.Any(stored.Contains)))
        {
            if (!call.Writes.All(stored.Contains)) { throw Illegal($"{call} is partly applied"); }
            foreach (int key in call.Writes) { writers[key] = call; }
        }

        foreach (OrderedCall call in calls)
        {
            foreach ((int key, bool exists) in call.Reads)
            {
                OrderedCall? writer = writers.GetValueOrDefault(key);
                if (writer is null && exists) { throw Illegal($"{call} has found the key {key}, which is lost"); }
                if (writer is null || writer == call) { continue; }
                if (exists) { before[call].Add(writer); }
                else { before[writer].Add(call); }
            }

            if (call.Count is { } count) { CheckCount(call, count, writers); }
        }

        // For each call, the one that was sent last of itself and all that precede it. Null while it is being visited.
        var latest = new Dictionary<OrderedCall, OrderedCall?>();
        foreach (OrderedCall call in calls) { Visit(call); }

        OrderedCall Visit(OrderedCall call)
        {
            if (!latest.TryAdd(call, null))
            {
                return latest[call] ?? throw Illegal($"{call} comes both before and after another call");
            }

            OrderedCall last = before[call].Select(Visit).Append(call).MaxBy(static one => one.SentAt)!;
            if (last.SentAt > call.AnsweredAt) { throw Illegal($"{call} was answered before {last}, but follows it"); }
            return latest[call] = last;
        }
    }

    private static void CheckCount(OrderedCall call, long count, Dictionary<int, OrderedCall> writers)
    {
        int least = writers.Values.Count(writer => Precedes(writer, call));
        int most = writers.Values.Count(writer => !Precedes(call, writer));
        if (count < least || count > most) { throw Illegal($"{call} has counted {count}, not {least} to {most}"); }
    }

    private static bool Precedes(OrderedCall one, OrderedCall other) =>
        one.AnsweredAt < other.SentAt || (other.Previous is { } before && (before == one || Precedes(one, before)));

    private static SimulationException Illegal(string why) => new(SimCheck.Histories, $"unlike in one Redis, {why}");
}
