using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Cli;
using Quorate.Simulation;

namespace Quorate.Sim;

/// <summary><c>quorate sim</c>: whole clusters under seeded faults, simulated in this process. Asks no server.</summary>
internal static class SimCommand
{
    // One minute finds what a change broke badly, and nobody minds waiting for it.
    private const double DefaultMinutes = 1;

    /// <summary>Creates the verb.</summary>
    public static Command Create() => Create(Scenarios.All);

    /// <summary>Creates the verb over other scenarios, for tests of the verb.</summary>
    internal static Command Create(IReadOnlyList<Scenario> scenarios)
    {
        var seeds = new Option<string?>("--seeds")
        {
            Description = "Range of seeds to run: A..B, or A.. together with --minutes.",
            HelpName = "A..B",
        };
        var seed = new Option<ulong?>("--seed") { Description = "Run a single seed." };
        var minutes = new Option<double?>("--minutes")
        {
            Description = "Start no new run after this much real time. A plain number means minutes. Default: 1m if no "
                + "seeds are given.",
            HelpName = "duration",
            CustomParser = static given => Quantity.Minutes(given),
        };
        var scenario = new Option<string>("--scenario")
        {
            Description = $"Scenario to run; 'quorate sim list' describes them. Default: {scenarios[0].Name}.",
            HelpName = "name",
            DefaultValueFactory = _ => scenarios[0].Name,
        };
        var jobs = new Option<int?>("--jobs", "-j") { Description = "Number of parallel runs. Default: one per core." };
        var mostFailures = new Option<int>("--max-failures", "--failures")
        {
            Description = "Start no new run after this many failures. Default: 5.",
            DefaultValueFactory = _ => 5,
        };
        var report = new Option<string?>("--report")
        {
            Description = "Write the overall result and the result of each run to a JSON file.",
            HelpName = "file",
        };
        var trace = new Option<string?>("--trace")
        {
            Description = "Write every event of a single seed to a file, one per line.",
            HelpName = "file",
        };
        var history = new Option<string?>("--history")
        {
            Description = "Write the client history of a single seed to a file for 'quorate check'. Further workloads "
                + "get their own files next to it.",
            HelpName = "file",
        };
        var shrink = new Option<bool>("--shrink")
        {
            Description = "Minimize the first failing seed: fewer faults, clients, members and shards, and less time.",
        };
        var record = new Option<string?>("--record")
        {
            Description = "Add the runs to a results file and regenerate the reliability report.",
            HelpName = "file",
        };
        var steps = new Option<string?>("--steps")
        {
            Description = "Replay a run exported from the lab, event by event. With --seeds, run the same steps under "
                + "other seeds.",
            HelpName = "file",
        };
        Option<string> format = Common.Format();
        var cuts = new SimCutOptions();
        var verb = new Verb(
            "sim",
            "Test whole clusters in a deterministic simulator with fault injection. The same seed always produces the "
            + "same run. Exit code 0 if all guarantees held, 12 if one was violated or the runs tested nothing.",
            "quorate sim", "quorate sim --seeds 1..200", "quorate sim --minutes 10 --seeds 1000..", "quorate sim --seed 17 --trace trace.txt",
            "quorate sim --seeds 1..200 --shrink", "quorate sim --steps run.json", "quorate sim list")
        {
            seeds, seed, minutes, scenario, jobs, mostFailures, shrink, steps,
        };
        verb.AddGroup("Output options", trace, history, report, record, format);
        cuts.AddTo(verb);
        verb.Add(List(scenarios));
        verb.Add(Diff());
        verb.Add(ReportCommand.Create());
        verb.SetAction(parsed =>
        {
            Scenario chosen = scenarios.FirstOrDefault(s => s.Name == parsed.GetValue(scenario)) ?? throw new CliException(
                ExitCode.Usage, $"--scenario is '{parsed.GetValue(scenario)}'; it must be one of {string.Join(", ", scenarios.Select(s => s.Name))}.");
            double? limit = parsed.GetValue(minutes);
            if (parsed.GetValue(steps) is { } file)
            {
                Option? strange = ((Option[])[minutes, scenario, mostFailures, shrink, history, report, record]).FirstOrDefault(option => parsed.GetResult(option) is { Implicit: false });
                if (strange is not null)
                {
                    throw new CliException(
                        ExitCode.Usage,
                        $"{Common.TypedName(parsed, strange)} cannot be combined with --steps, which accepts only "
                        + "--seed, --seeds, --jobs, --trace and --format.");
                }

                var replay = new StepsReplay(file);
                SeedRange others = parsed.GetValue(seeds) is null && parsed.GetValue(seed) is null ? replay.OwnSeed : Range(parsed.GetValue(seeds), parsed.GetValue(seed), ref limit);
                OnlyForOne("--trace", parsed.GetValue(trace), others);
                return (int)replay.Run(
                    others, Within("--jobs", parsed.GetValue(jobs) ?? Environment.ProcessorCount, 1, 256), parsed.GetValue(trace), Common.IsJson(parsed, format), parsed.InvocationConfiguration.Output);
            }

            SeedRange range = Range(parsed.GetValue(seeds), parsed.GetValue(seed), ref limit);
            OnlyForOne("--trace", parsed.GetValue(trace), range);
            OnlyForOne("--history", parsed.GetValue(history), range);
            SimCuts cut = cuts.Read(parsed);
            if (!cut.IsEmpty && parsed.GetValue(record) is not null)
            {
                throw new CliException(ExitCode.Usage, $"--record counts whole runs only, and {cut} restricts them.");
            }

            var request = new SimRequest
            {
                Scenario = chosen,
                Seeds = range,
                Cuts = cut,
                Jobs = Within("--jobs", parsed.GetValue(jobs) ?? Environment.ProcessorCount, 1, 256),
                Within = limit is { } given ? TimeSpan.FromMinutes(given) : null,
                MostFailures = Within(
                    Common.TypedName(parsed, mostFailures), parsed.GetValue(mostFailures), 1, int.MaxValue),
                Shrink = parsed.GetValue(shrink),
                Trace = parsed.GetValue(trace),
                History = parsed.GetValue(history),
                Report = parsed.GetValue(report),
                Record = parsed.GetValue(record),
                IsJson = Common.IsJson(parsed, format),
            };
            return (int)SimSession.Run(request, parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        });
        return verb;
    }

    private static Verb List(IReadOnlyList<Scenario> scenarios)
    {
        Option<string> format = Common.Format();
        var list = new Verb(
            "list", "List the scenarios, and the faults that --without accepts.", "quorate sim list",
            "quorate sim list --format json")
        {
            format,
        };
        list.SetAction(parsed =>
        {
            TextWriter output = parsed.InvocationConfiguration.Output;
            if (Common.IsJson(parsed, format))
            {
                output.WriteLine(new JsonObject
                {
                    ["scenarios"] = new JsonArray([.. scenarios.Select(s => new JsonObject { ["name"] = s.Name, ["about"] = s.About })]),
                    ["faults"] = new JsonArray([.. SimFault.Names.Select(f => (JsonNode?)f)]),
                }.ToJsonString());
                return (int)ExitCode.Ok;
            }

            output.WriteLine("scenarios");
            foreach (Scenario scenario in scenarios) { output.WriteLine($"  {scenario.Name,-12} {scenario.About}"); }
            output.WriteLine("faults");
            foreach (string fault in SimFault.Names) { output.WriteLine($"  {fault}"); }
            return (int)ExitCode.Ok;
        });
        return list;
    }

    private static Verb Diff()
    {
        var a = new Argument<string>("a") { Description = "The first trace file." };
        var b = new Argument<string>("b") { Description = "The second trace file." };
        var diff = new Verb(
            "diff",
            "Compare two traces and print the first event that differs. Exit code 0 if they are equal, 1 if they "
            + "differ.",
            "quorate sim --seed 17 --trace a.txt", "quorate sim diff a.txt b.txt")
        {
            a, b,
        };
        diff.SetAction(parsed => (int)(TraceDiff.Write(parsed.InvocationConfiguration.Output, parsed.GetValue(a)!, parsed.GetValue(b)!) ? ExitCode.Ok : ExitCode.Failed));
        return diff;
    }

    private static void OnlyForOne(string option, string? file, SeedRange range)
    {
        if (file is not null && range.Count != 1)
        {
            throw new CliException(ExitCode.Usage, $"{option} needs a single seed; give --seed N.");
        }
    }

    private static SeedRange Range(string? seeds, ulong? seed, ref double? minutes)
    {
        if (minutes is not (null or (> 0 and <= 10_000)))
        {
            throw new CliException(ExitCode.Usage, string.Create(CultureInfo.InvariantCulture, $"--minutes is {minutes}; it must be more than 0 and at most 10000."));
        }

        if (seeds is not null && seed is not null)
        {
            throw new CliException(ExitCode.Usage, "Give only one of --seed and --seeds.");
        }

        if (seed is { } one) { return new(one, one); }
        SeedRange range = seeds is null ? new(1, null) : SeedRange.Parse(seeds);
        if (seeds is null) { minutes ??= DefaultMinutes; }
        if (range.Last is null && minutes is null)
        {
            throw new CliException(ExitCode.Usage, $"--seeds is '{seeds}', which has no end; give --minutes too.");
        }

        return range;
    }

    private static int Within(string option, int value, int least, int most) => value >= least && value <= most
        ? value
        : throw new CliException(ExitCode.Usage, $"{option} is {value}; it must be at least {least}" + (most == int.MaxValue ? "." : $" and at most {most}."));
}
