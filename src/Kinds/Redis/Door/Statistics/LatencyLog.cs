using System.Globalization;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>LATENCY: what took longer than the operator finds right, second by second.</summary>
internal sealed class LatencyLog(TimeProvider clock)
{
    private const int MostSamples = 160; // As many as Redis keeps.

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Event> _events = new(StringComparer.Ordinal);
    private long _threshold; // Milliseconds; 0: nothing is noted.

    /// <summary>Takes the setting.</summary>
    public void Configure(string threshold) => Volatile.Write(ref _threshold, long.Parse(threshold, CultureInfo.InvariantCulture));

    /// <summary>A command took so long.</summary>
    public void Note(CommandSpec spec, long microseconds)
    {
        long threshold = Volatile.Read(ref _threshold);
        if (threshold <= 0 || microseconds < threshold * 1000) { return; }
        string name = (spec.Flags & CommandFlags.Fast) != 0 ? "fast-command" : "command";
        long now = clock.GetUtcNow().ToUnixTimeSeconds();
        int milliseconds = (int)Math.Min(int.MaxValue, microseconds / 1000);
        lock (_gate) { EventOf(name).Add(now, milliseconds); }
    }

    /// <summary>Merges the logs of the members, for a client's LATENCY command.</summary>
    public static async ValueTask<LatencyLog> GatherAsync(RedisSession session, Arguments words)
    {
        var parts = await session.Keyspace.Members.GatherAsync(session, words).ConfigureAwait(false);
        var merged = new LatencyLog(session.Keyspace.Scheduler);
        foreach (Sample sample in parts.SelectMany(ReadPart).OrderBy(static sample => sample.Time))
        {
            Event found = merged.EventOf(sample.Name);
            found.Add(sample.Time, sample.Milliseconds);
            found.Worst = Math.Max(found.Worst, sample.Worst);
        }

        return merged;
    }

    /// <summary>Writes this member's samples for <see cref="GatherAsync"/>.</summary>
    public void WritePart(ByteWriter to)
    {
        lock (_gate)
        {
            foreach ((string name, Event found) in _events)
            {
                foreach ((long time, int milliseconds) in found.Samples)
                {
                    to.Text(name);
                    to.VarInt(time);
                    to.VarUInt((ulong)milliseconds);
                    to.VarUInt((ulong)found.Worst);
                }
            }
        }
    }

    /// <summary>The events, each with its last sample and the worst of all.</summary>
    public List<(string Name, long Time, int Last, int Worst)> Latest()
    {
        lock (_gate) { return [.. _events.Select(static pair => (pair.Key, pair.Value.Samples[^1].Time, pair.Value.Samples[^1].Milliseconds, pair.Value.Worst))]; }
    }

    /// <summary>The samples of an event: the worst of each second.</summary>
    public (long Time, int Milliseconds)[] History(string name)
    {
        lock (_gate) { return _events.TryGetValue(name, out Event? found) ? [.. found.Samples] : []; }
    }

    /// <summary>Forgets some events, or all if none is named.</summary>
    /// <returns>How many there were.</returns>
    public int Reset(string[] names)
    {
        lock (_gate)
        {
            string[] gone = [.. _events.Keys.Where(name => names.Length == 0 || names.Contains(name))];
            foreach (string name in gone) { _events.Remove(name); }
            return gone.Length;
        }
    }

    private static List<Sample> ReadPart(ReadOnlyMemory<byte> part)
    {
        var samples = new List<Sample>();
        for (var reader = new ByteReader(part.Span); reader.Remaining > 0;)
        {
            samples.Add(
                new(reader.Text(), reader.VarInt(), reader.ReadCount(int.MaxValue), reader.ReadCount(int.MaxValue)));
        }

        return samples;
    }

    private Event EventOf(string name) => _events.GetValueOrDefault(name) ?? (_events[name] = new Event());

    private sealed record Sample(string Name, long Time, int Milliseconds, int Worst);

    private sealed class Event
    {
        public List<(long Time, int Milliseconds)> Samples { get; } = [];

        public int Worst { get; set; }

        public void Add(long time, int milliseconds)
        {
            Worst = Math.Max(Worst, milliseconds);
            if (Samples.Count > 0 && Samples[^1].Time == time) { Samples[^1] = (time, Math.Max(Samples[^1].Milliseconds, milliseconds)); }
            else
            {
                if (Samples.Count == MostSamples) { Samples.RemoveAt(0); }
                Samples.Add((time, milliseconds));
            }
        }
    }
}
