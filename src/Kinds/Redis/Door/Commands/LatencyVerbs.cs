using System.Globalization;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>LATENCY: where time goes.</summary>
internal static class LatencyVerbs
{
    private const int GraphRows = 4;

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("latency|doctor", Merged(Advise)),
        ("latency|graph", Merged(Draw)),
        ("latency|histogram", DistributeAsync),
        ("latency|history", Merged(static (log, words, reply) =>
        {
            (long Time, int Milliseconds)[] samples = log.History(Encoding.Latin1.GetString(words[2]));
            reply.Array(samples.Length);
            foreach ((long time, int milliseconds) in samples)
            {
                reply.Array(2);
                reply.Integer(time);
                reply.Integer(milliseconds);
            }
        })),
        ("latency|latest", Merged(static (log, _, reply) =>
        {
            List<(string Name, long Time, int Last, int Worst)> events = log.Latest();
            reply.Array(events.Count);
            foreach ((string name, long time, int last, int worst) in events)
            {
                reply.Array(4);
                reply.Bulk(name);
                reply.Integer(time);
                reply.Integer(last);
                reply.Integer(worst);
            }
        })),
        ("latency|reset", Merged(static (log, words, reply) => reply.Integer(log.Reset(EventsOf(words))))),
    ];

    /// <summary>The events that LATENCY RESET names.</summary>
    public static string[] EventsOf(Arguments words) =>
        [.. Enumerable.Range(2, words.Count - 2).Select(i => Encoding.Latin1.GetString(words[i]))];

    private static DoorVerb Merged(Action<LatencyLog, Arguments, ReplyWriter> answer) =>
        async (session, words, reply) =>
            answer(await LatencyLog.GatherAsync(session, words).ConfigureAwait(false), words, reply);

    private static void Advise(LatencyLog log, Arguments words, ReplyWriter reply)
    {
        var text = new StringBuilder();
        foreach ((string name, _, int last, int worst) in log.Latest())
        {
            text.Append(CultureInfo.InvariantCulture, $"{name}: {log.History(name).Length} spikes, last {last} ms, worst {worst} ms\n");
        }

        if (text.Length == 0)
        {
            text.Append(
                "No latency spike was recorded. Set the threshold with CONFIG SET latency-monitor-threshold "
                + "<milliseconds>.\n");
        }
        else
        {
            text.Append(
                "Each write waits for an fsync on a quorum of members. Check the disk with quorate doctor, and list "
                + "slow commands with SLOWLOG GET.\n");
        }

        reply.Verbatim("txt"u8, Encoding.ASCII.GetBytes(text.ToString()));
    }

    // A column for each sample, as high as it was long.
    private static void Draw(LatencyLog log, Arguments words, ReplyWriter reply)
    {
        string name = Encoding.Latin1.GetString(words[2]);
        (long Time, int Milliseconds)[] samples = log.History(name);
        if (samples.Length == 0)
        {
            reply.Error($"ERR No samples available for event '{name}'");
            return;
        }

        int high = Math.Max(1, samples.Max(static sample => sample.Milliseconds));
        int low = samples.Min(static sample => sample.Milliseconds);
        var text = new StringBuilder().Append(CultureInfo.InvariantCulture, $"{name} - high {high} ms, low {low} ms (all time high {high} ms)\n");
        text.Append('-', 80).Append('\n');
        for (int row = GraphRows; row > 0; row--)
        {
            foreach ((_, int milliseconds) in samples) { text.Append((long)milliseconds * GraphRows >= (long)high * (row - 1) + 1 ? '#' : ' '); }
            text.Append('\n');
        }

        reply.Verbatim("txt"u8, Encoding.Latin1.GetBytes(text.ToString()));
    }

    private static async ValueTask DistributeAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        IEnumerable<CommandSpec> asked = words.Count == 2
            ? CommandTable.WithSubcommands
            : Enumerable.Range(2, words.Count - 2).Select(i => CommandTable.Find(words[i])).OfType<CommandSpec>().SelectMany(static spec => spec.Subcommands.Values.Append(spec));
        ClusterFigures figures = await ClusterFigures.GatherAsync(session, words).ConfigureAwait(false);
        CommandCount[] counts =
            [.. asked.Select(figures.Commands.GetValueOrDefault).OfType<CommandCount>().Where(static c => c.Calls > 0)];
        reply.Map(counts.Length);
        foreach (CommandCount count in counts)
        {
            reply.Bulk(count.Call);
            reply.Map(2);
            reply.Bulk("calls"u8);
            reply.Integer(count.Calls);
            reply.Bulk("histogram_usec"u8);
            (long Most, long Calls)[] steps = count.Distribution();
            reply.Map(steps.Length);
            foreach ((long most, long calls) in steps)
            {
                reply.Integer(most);
                reply.Integer(calls);
            }
        }
    }
}
