using System.CommandLine;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary>The options for the automatic splits of a keyspace, and how commands show them.</summary>
internal sealed class AutoSplitOptions
{
    public Option<string> Switch { get; } = new Option<string>("--auto-split")
    {
        Description = "Whether a sharded keyspace splits large and busy shards by itself. Default for a new sharded "
            + "keyspace that is not a cache: on.",
        HelpName = "on|off",
    }.AcceptOnlyFromAmong("on", "off");

    public Option<long> Bytes { get; } = new("--split-bytes")
    {
        Description = "Size on disk at which a shard is split. It turns --auto-split on. 0 means that size does not "
            + "count. Default: 2GiB.",
        HelpName = "size",
        CustomParser = Quantity.Bytes,
    };

    public Option<long> Rate { get; } = new("--split-bytes-per-second")
    {
        Description = "Rate of writes at which a shard is split, if it lasts for a minute. It turns --auto-split on. "
            + "0 means that load does not count. Default: 4MiB.",
        HelpName = "size",
        CustomParser = Quantity.Bytes,
    };

    /// <summary>The thresholds as a cell of a table; empty if automatic splits are off.</summary>
    public static string Cell(AutoSplitSettings? settings) => settings switch
    {
        null => "",
        { BytesPerSecond: 0 } => Table.Size(settings.Bytes),
        { Bytes: 0 } => $"{Table.Size(settings.BytesPerSecond)}/s",
        _ => $"{Table.Size(settings.Bytes)} or {Table.Size(settings.BytesPerSecond)}/s",
    };

    /// <summary>The same for programs; null if they are off.</summary>
    public static JsonObject? Json(AutoSplitSettings? settings) =>
        settings is null ? null : new() { ["bytes"] = settings.Bytes, ["bytesPerSecond"] = settings.BytesPerSecond };

    /// <summary>The values that were given; null if none was.</summary>
    /// <exception cref="CliException">A value is out of range, or the values contradict each other.</exception>
    public AutoSplitSettings? Parse(ParseResult parsed)
    {
        string? given = parsed.GetValue(Switch);
        var asked = new AutoSplitSettings { Off = given == "off" };
        if (Threshold(Bytes, SplitPolicy.MinBytes, "1MB") is { } bytes) { asked.Bytes = bytes; }
        if (Threshold(Rate, SplitPolicy.MinBytesPerSecond, "10KB") is { } rate) { asked.BytesPerSecond = rate; }
        if (asked is { HasBytes: true, Bytes: 0, HasBytesPerSecond: true, BytesPerSecond: 0 })
        {
            return new() { Off = true };
        }

        return given is null && asked.CalculateSize() == 0 ? null : asked;

        long? Threshold(Option<long> option, long min, string minText)
        {
            if (parsed.GetResult(option) is not { Implicit: false } typed) { return null; }
            long value = parsed.GetValue(option);
            string? problem = asked.Off ? $"{option.Name} cannot be used with --auto-split off"
                : value == 0 || value >= min ? null
                : $"{option.Name} is '{typed.Tokens[0].Value}'; it must be 0 (never) or at least {minText}";
            return problem is null ? value : throw new CliException(ExitCode.Usage, $"{problem}. Nothing was changed.");
        }
    }
}
