using System.CommandLine;
using Quorate.Cli;

namespace Quorate.Bench.Engine;

/// <summary><c>quorate bench engine</c>.</summary>
internal static class EngineBenchCommand
{
    /// <summary>Creates the verb.</summary>
    public static Command Create()
    {
        var workloads = new Argument<string>("workloads")
        {
            Description = $"One or more of {string.Join(", ", EngineWorkload.All.Select(static w => w.Name))}, "
                + "separated by commas. They run in order on the same data.",
        };
        var defaults = new EngineBenchPlan { Workloads = [] };
        var directory = new Option<string?>("--dir")
        {
            Description = "Data directory. Default: a temporary directory that is removed on exit.",
        };
        var sync = new Option<bool>("--sync")
        {
            Description = "Make each write wait for an fsync. By default, a write waits only until the operating "
                + "system has it.",
        };
        var threads = Number("--threads", "Number of threads. Each runs the whole workload.", defaults.Threads);
        var num = Number(
            "--num", "Number of distinct keys, and of operations per thread if no --duration is given.", defaults.Num);
        var keySize = Number("--key-size", "Key size.", defaults.KeyBytes);
        var valueSize = Number("--value-size", "Value size, such as 256 or 4KB.", defaults.ValueBytes);
        var streams = Number("--streams", "Number of streams that fillstreams writes to in turn.", defaults.Streams);
        var bulk = new Option<bool>("--bulk")
        {
            Description = "Store values of 256 bytes or more in separate files that compaction does not rewrite, as "
                + "stream batches are.",
        };
        var seconds = Number(
            "--duration",
            "Duration of each workload except fillseq and fillstreams. A plain number means seconds; 0 runs --num "
            + "operations.",
            defaults.Seconds);
        var seekNexts = Number(
            "--seek-nexts", "Number of records that seekrandom reads after each seek.", defaults.SeekNexts);
        var cache = Number("--cache-bytes", "Size of the block cache.", defaults.CacheBytes);
        var memTable = Number("--mem-table-bytes", "Size at which a memtable is flushed.", defaults.MemTableBytes);
        seconds.Aliases.Add("--seconds");
        (seconds.HelpName, seconds.CustomParser) = ("duration", Quantity.Seconds);
        (cache.HelpName, cache.CustomParser) = ("size", Quantity.Bytes);
        foreach (Option<int> size in (Option<int>[])[keySize, valueSize, memTable])
        {
            (size.HelpName, size.CustomParser) = ("size", Quantity.SmallBytes);
        }

        Option<string> format = Common.Format();
        var verb = new Verb(
            "engine",
            "Benchmark the storage engine alone. It runs in this process with its log, tables and compaction on real "
            + "files. Workloads and options have the same meaning as in RocksDB's db_bench.",
            "quorate bench engine fillrandom,overwrite,readrandom,seekrandom --num 1000000",
            "quorate bench engine fillrandom --sync --threads 64 --duration 10s --format json")
        {
            workloads, directory, sync, threads, num, keySize, valueSize, streams, bulk, seconds, seekNexts, cache, memTable, format,
        };
        verb.SetAction(parsed =>
        {
            var plan = new EngineBenchPlan
            {
                Workloads = Parse(parsed.GetValue(workloads)!),
                Directory = parsed.GetValue(directory),
                Sync = parsed.GetValue(sync),
                Threads = parsed.GetValue(threads),
                Num = parsed.GetValue(num),
                KeyBytes = parsed.GetValue(keySize),
                ValueBytes = parsed.GetValue(valueSize),
                Streams = parsed.GetValue(streams),
                Bulk = parsed.GetValue(bulk),
                Seconds = parsed.GetValue(seconds),
                SeekNexts = parsed.GetValue(seekNexts),
                CacheBytes = parsed.GetValue(cache),
                MemTableBytes = parsed.GetValue(memTable),
            };
            string[] problems = [.. plan.Problems()];
            if (problems.Length > 0) { throw new CliException(ExitCode.Usage, string.Join('\n', problems)); }
            TextWriter output = parsed.InvocationConfiguration.Output;
            bool isJson = Common.IsJson(parsed, format);
            var results = new List<EngineBenchResult>();
            EngineBenchRunner.Run(plan, result =>
            {
                results.Add(result);
                if (!isJson) { EngineBenchReport.Text(output, plan, result); }
            });
            if (isJson) { output.WriteLine(EngineBenchReport.Json(plan, results).ToJsonString()); }
            return (int)ExitCode.Ok;
        });
        return verb;
    }

    private static List<EngineWorkload> Parse(string names)
    {
        var chosen = new List<EngineWorkload>();
        foreach (string name in names.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            chosen.Add(EngineWorkload.All.FirstOrDefault(w => w.Name == name) ?? throw new CliException(
                ExitCode.Usage,
                $"'{name}' is not a workload; the workloads are "
                + $"{string.Join(", ", EngineWorkload.All.Select(static w => w.Name))}."));
        }

        return chosen;
    }

    private static Option<T> Number<T>(string name, string description, T standard)
        where T : struct => new(name) { Description = $"{description} Default: {standard}.", DefaultValueFactory = _ => standard };
}
