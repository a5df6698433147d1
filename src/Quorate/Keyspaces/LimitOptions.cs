using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Keyspaces;

/// <summary>The options for the limits and the weight of a keyspace, and how commands show them.</summary>
internal sealed class LimitOptions
{
    /// <summary>The titles of <see cref="Cells"/>.</summary>
    public static string[] Titles => ["MAX-CONNECTIONS", "MAX-REQUESTS/S", "MAX-BYTES/S", "WEIGHT"];

    public Option<int> Connections { get; } = new("--max-connections")
    {
        Description = "Maximum number of client connections to the keyspace on each member. 0 means no limit.",
        HelpName = "number",
    };

    public Option<int> Requests { get; } = new("--max-requests-per-second")
    {
        Description = "Rate of requests on each member above which clients are throttled. 0 means no limit.",
        HelpName = "number",
    };

    public Option<long> Bytes { get; } = new("--max-bytes-per-second")
    {
        Description = "Bytes received and sent per second on each member, such as 50MB, above which clients are "
            + "throttled. 0 means no limit.",
        HelpName = "size",
        CustomParser = Quantity.Bytes,
    };

    public Option<int> Weight { get; } = new("--weight")
    {
        Description = "The keyspace's share of a busy member relative to other keyspaces, from 1 to "
            + $"{KeyspaceLimits.MaxWeight}. Default for a new keyspace: {KeyspaceLimits.DefaultWeight}.",
        HelpName = "number",
    };

    /// <summary>Limits as cells of a table.</summary>
    public static string[] Cells(KeyspaceLimits limits) =>
    [
        Cell(limits.Connections), Cell(limits.RequestsPerSecond),
        limits.BytesPerSecond == 0 ? "-" : Table.Size(limits.BytesPerSecond), Cell(limits.Weight),
    ];

    /// <summary>Limits for programs; 0 means no limit.</summary>
    public static JsonObject Json(KeyspaceLimits limits) => new()
    {
        ["connections"] = limits.Connections,
        ["requestsPerSecond"] = limits.RequestsPerSecond,
        ["bytesPerSecond"] = limits.BytesPerSecond,
        ["weight"] = limits.Weight,
    };

    /// <summary>The values that were given; null if none was.</summary>
    /// <exception cref="CliException">A value is out of range.</exception>
    public LimitSettings? Parse(ParseResult parsed)
    {
        var asked = new LimitSettings();
        const string Count = "0 (no limit) or more";
        if (Given(parsed, Connections, static value => value >= 0, Count) is { } open) { asked.Connections = open; }
        if (Given(parsed, Requests, static value => value >= 0, Count) is { } rate) { asked.RequestsPerSecond = rate; }
        long? bytes = Given(
            parsed, Bytes, static value => value is >= 0 and <= KeyspaceLimits.MaxBytesPerSecond,
            "from 0 (no limit) to 1TiB");
        if (bytes is not null) { asked.BytesPerSecond = bytes.Value; }
        int? weight = Given(
            parsed, Weight, static value => value is >= 1 and <= KeyspaceLimits.MaxWeight,
            $"from 1 to {KeyspaceLimits.MaxWeight}");
        if (weight is not null) { asked.Weight = weight.Value; }
        return asked.CalculateSize() == 0 ? null : asked;
    }

    private static T? Given<T>(ParseResult parsed, Option<T> option, Func<T, bool> isValid, string range)
        where T : struct
    {
        if (parsed.GetResult(option) is not { Implicit: false } given) { return null; }
        T value = parsed.GetValue(option);
        return isValid(value) ? value : throw new CliException(
            ExitCode.Usage, $"{option.Name} is '{given.Tokens[0].Value}'; it must be {range}. Nothing was changed.");
    }

    private static string Cell(int value) => value == 0 ? "-" : value.ToString(CultureInfo.InvariantCulture);
}
