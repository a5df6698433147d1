using System.Globalization;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using Quorate.Benchmarks;
using Quorate.Simulation.Figures;

// Measures hot parts alone. In this process: BenchmarkDotNet would otherwise build a project of its own for each benchmark.
//   dotnet run -c Release --project bench/Quorate.Benchmarks -- --filter '*MemTable*'    BenchmarkDotNet's own options
//   dotnet run -c Release --project bench/Quorate.Benchmarks -- allocations              bytes allocated per hot request, door to door
//   dotnet run -c Release --project bench/Quorate.Benchmarks -- allocations types        the same, and what they are
//   dotnet run -c Release --project bench/Quorate.Benchmarks -- scale 10 30 100          puts a second of so many simulated machines
//   dotnet run --project bench/Quorate.Benchmarks -- smoke                               everything once, as CI does: says what is broken
switch (args)
{
    case ["smoke"]: return await Smoke.RunAsync();
    case ["allocations", .. var rest] when rest is [] or ["types"]:
        using (AllocatedTypes? types = rest is [] ? null : new AllocatedTypes())
        {
            foreach (DoorAllocations found in await DoorAllocations.MeasureAsync(requests: 200_000, types)) { Tell(found); }
        }

        return 0;
    case ["scale", .. var machines]:
        Console.WriteLine("| machines | shards | puts /s | per machine | p50, p99 ms |");
        Console.WriteLine("| --- | --- | --- | --- | --- |");
        foreach (ScalePoint point in machines.Select(static count => ScaleCurve.Measure(int.Parse(count, CultureInfo.InvariantCulture))))
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"| {point.Machines} | {point.Groups} | {point.PutsPerSecond:#,0} | {point.PutsPerSecond / point.Machines:#,0} | {point.MedianMillis:0.00}, {point.P99Millis:0.00} |"));
        }

        return 0;
    default:
        IConfig config = ManualConfig.Create(DefaultConfig.Instance)
            .WithArtifactsPath("artifacts/benchmarks")
            .AddJob(Job.ShortRun.WithToolchain(InProcessEmitToolchain.Instance))
            .AddDiagnoser(MemoryDiagnoser.Default);
        return BenchmarkSwitcher.FromAssembly(typeof(Smoke).Assembly).Run(args, config).Any(s => s.HasCriticalValidationErrors) ? 1 : 0;
}

static void Tell(DoorAllocations found)
{
    Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture, $"{found.Operation,-20} {found.BytesPerRequest,10:#,0} bytes per request, {found.Collections} collections"));
    foreach ((string type, double share) in found.Types) { Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"    {share,6:0.0%}  {type}")); }
}
