using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The figures of INFO that count clients and their commands, added up over the members.</summary>
internal sealed class ClusterFigures
{
    private readonly Dictionary<string, long> _sums = new(StringComparer.Ordinal);

    /// <summary>The sum of a figure, by its name in INFO.</summary>
    public long this[string name] => _sums.GetValueOrDefault(name);

    /// <summary>The calls of each command that was used.</summary>
    public Dictionary<CommandSpec, CommandCount> Commands { get; } = [];

    /// <summary>The lines of the section Errorstats, in order.</summary>
    public IEnumerable<KeyValuePair<string, long>> Errors => _sums
        .Where(static sum => sum.Key.StartsWith("errorstat_", StringComparison.Ordinal))
        .OrderBy(static sum => sum.Key, StringComparer.Ordinal);

    /// <summary>Collects the figures for a client's INFO or LATENCY HISTOGRAM.</summary>
    public static async ValueTask<ClusterFigures> GatherAsync(RedisSession session, Arguments words)
    {
        var figures = new ClusterFigures();
        var parts = await session.Keyspace.Members.GatherAsync(session, words).ConfigureAwait(false);
        foreach (ReadOnlyMemory<byte> part in parts) { figures.Add(part.Span); }
        return figures;
    }

    /// <summary>Writes this member's figures. They go by name, so that members of two releases can differ.</summary>
    public static void WritePart(RedisKeyspace keyspace, ByteWriter to)
    {
        RedisCounters counters = keyspace.Counters;
        (int clients, int keys, int readers, int prefixes) = keyspace.Tracking.Counts;
        (string Name, long Value)[] figures =
        [
            ("connected_clients", keyspace.Sessions.Count),
            ("blocked_clients", keyspace.Blocked.Count + keyspace.Pause.Waiting),
            ("pubsub_clients", keyspace.Sessions.Values.Count(static session => session.IsSubscribed)),
            ("watching_clients", keyspace.Sessions.Values.Count(static session => session.Transaction.Watched > 0)),
            ("total_blocking_keys", keyspace.Blocked.KeyCount),
            ("tracking_clients", clients),
            ("tracking_total_keys", keys),
            ("tracking_total_items", readers),
            ("tracking_total_prefixes", prefixes),
            ("total_connections_received", counters.Connections),
            ("rejected_connections", counters.Rejections),
            ("total_commands_processed", counters.Commands),
            ("instantaneous_ops_per_sec", counters.Rate()),
            ("total_net_input_bytes", counters.NetworkBytes.Input),
            ("total_net_output_bytes", counters.NetworkBytes.Output),
            ("keyspace_hits", counters.Looks.Found),
            ("keyspace_misses", counters.Looks.Missed),
            ("total_error_replies", counters.Errors),
            .. counters.ByError.Select(static error => ("errorstat_" + error.Key, error.Value)),
        ];
        to.VarUInt((ulong)figures.Length);
        foreach ((string name, long value) in figures)
        {
            to.Text(name);
            to.VarInt(value);
        }

        foreach (CommandSpec spec in CommandTable.WithSubcommands)
        {
            if (counters[spec].Calls + counters[spec].Rejected == 0) { continue; }
            to.Text(spec.Name);
            counters[spec].WritePart(to);
        }
    }

    private void Add(ReadOnlySpan<byte> part)
    {
        var reader = new ByteReader(part);
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--)
        {
            string name = reader.Text();
            _sums[name] = this[name] + reader.VarInt();
        }

        while (reader.Remaining > 0)
        {
            string name = reader.Text();
            if (CommandTable.WithSubcommands.FirstOrDefault(known => known.Name == name) is not { } spec) { return; }
            if (!Commands.TryGetValue(spec, out CommandCount? count)) { Commands[spec] = count = new(spec); }
            count.AddPart(ref reader);
        }
    }
}
