using System.CommandLine;
using System.Globalization;
using Quorate.Cli;
using Quorate.Simulation;

namespace Quorate.Sim;

/// <summary>The options that leave something out of every run; <see cref="SimCuts.ToString"/> writes them.</summary>
internal sealed class SimCutOptions
{
    private readonly Option<string?> _without = new("--without")
    {
        Description = "Comma-separated faults to disable. 'quorate sim list' lists them.",
        HelpName = "faults",
    };

    private readonly Option<string?> _withoutWorkload = new("--without-workload")
    {
        Description = "Comma-separated workloads to disable.",
        HelpName = "workloads",
    };

    private readonly Option<double?> _span = new("--span")
    {
        Description = "Maximum simulated time with faults. A plain number means seconds.",
        HelpName = "duration",
        CustomParser = static given => Quantity.Seconds(given),
    };

    private readonly Option<int?> _clients = new("--clients") { Description = "Maximum clients per workload." };
    private readonly Option<int?> _keys = new("--keys") { Description = "Maximum keys per workload." };
    private readonly Option<int?> _nodes = new("--members", "--nodes") { Description = "Maximum number of members." };
    private readonly Option<int?> _shards = new("--shards") { Description = "Maximum number of shards." };
    private readonly Option<int?> _spares = new("--spares") { Description = "Maximum number of spare members." };

    /// <summary>Adds the options to a verb.</summary>
    public void AddTo(Verb verb) => verb.AddGroup(
        "Options that restrict each run", _without, _withoutWorkload, _span, _clients, _keys, _nodes, _shards, _spares);

    /// <summary>Reads them.</summary>
    /// <exception cref="CliException">One is wrong.</exception>
    public SimCuts Read(ParseResult parsed)
    {
        string[] without = Names(parsed.GetValue(_without));
        if (without.FirstOrDefault(name => !SimFault.Names.Contains(name)) is { } unknown)
        {
            throw new CliException(
                ExitCode.Usage,
                $"--without names '{unknown}', which is not a fault; the faults are "
                + $"{string.Join(", ", SimFault.Names)}.");
        }

        double? seconds = parsed.GetValue(_span);
        if (seconds is <= 0 or > 86_400 or double.NaN)
        {
            throw new CliException(ExitCode.Usage, string.Create(CultureInfo.InvariantCulture, $"--span is {seconds}; it must be more than 0 and at most 86400 seconds."));
        }

        return new()
        {
            Without = [.. without],
            WithoutWorkloads = [.. Names(parsed.GetValue(_withoutWorkload))],
            Span = seconds is { } span ? TimeSpan.FromMicroseconds(Math.Round(span * 1e6)) : null,
            Clients = Count(parsed, _clients, 1),
            Keys = Count(parsed, _keys, 1),
            Nodes = Count(parsed, _nodes, 1),
            Shards = Count(parsed, _shards, 1),
            Spares = Count(parsed, _spares, 0),
        };
    }

    private static string[] Names(string? text) => text?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static int? Count(ParseResult parsed, Option<int?> option, int least) => parsed.GetValue(option) is not { } count || count >= least
        ? parsed.GetValue(option)
        : throw new CliException(
            ExitCode.Usage, $"{Common.TypedName(parsed, option)} is {count}; it must be at least {least}.");
}
