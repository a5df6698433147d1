using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>More members than copies, with real processes and the clients that people have.</summary>
/// <remarks>
/// For longer: <c>QUORATE_FAULT_MINUTES=10 dotnet test -c Release tests/Quorate.Conformance.Tests --filter Clients_notice_nothing_while_members_come_and_go</c>. <c>QUORATE_FAULT_SEED</c>
/// chooses what operators do, and <c>QUORATE_FAULT_KEEP</c> keeps the histories.
/// </remarks>
[Trait("Category", "Long")]
[ExpectsErrors("outage")]
public sealed class SevenNodesTests(ITestOutputHelper output)
{
    private const int LeastAnswers = 50; // Of each kind of clients: below that they saw too little.

    // Goal: clients of members that hold nothing hear of nothing while those that do are added, killed, emptied and removed: no error that a single node would not give (killed, it leaves
    // a write open), nothing lost that was acknowledged, every answer linearizable.
    [Fact]
    public async Task Clients_notice_nothing_while_members_come_and_go()
    {
        TimeSpan length = FaultTests.Variable("MINUTES") is { } minutes ? TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture)) : TimeSpan.Zero;
        int seed = FaultTests.Variable("SEED") is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : length == TimeSpan.Zero ? 1 : Random.Shared.Next(1_000_000);
        string directory = Directory.CreateTempSubdirectory("quorate-seven-").FullName;
        using var journal = new Journal(directory, new JsonObject { ["seed"] = seed });
        IReadOnlyList<long> kills;
        using (var cluster = new SevenNodes(Path.Combine(directory, "data"), FaultRound.Settings(seed)))
        {
            try
            {
                await cluster.PlaceAsync();
                kills = await RunAsync(cluster, journal, directory, seed, length);
            }
            finally
            {
                cluster.SaveLogs(directory);
                journal.Dispose(); // The last lines are on their way to the files.
            }
        }

        string[] problems = [.. Directory.GetFiles(directory, "*.jsonl").Order(StringComparer.Ordinal).SelectMany(history => Judge(history, kills))];
        Assert.True(problems.Length == 0, $"seed {seed}, histories and logs are in {directory}; {problems.Length} problems:\n{string.Join('\n', problems.Take(20))}");
        if (FaultTests.Variable("KEEP") is null) { Directory.Delete(directory, recursive: true); }
    }

    private async Task<IReadOnlyList<long>> RunAsync(SevenNodes cluster, Journal journal, string directory, int seed, TimeSpan length)
    {
        var clients = new List<IClients>();
        try
        {
            clients.Add(new StoreClients(journal, cluster.Doors, seed));
            clients.Add(new WatchClients(journal, directory, cluster.Doors[0], cluster.Doors[1]));
            clients.Add(new RedisClients(journal, directory, cluster.Doors));
            clients.Add(new KcatClients(journal, directory, cluster.Doors));
            if (length > TimeSpan.Zero) { clients.Add(new PatroniClients(directory, cluster.Doors)); } // It takes ten seconds to begin, and PatroniTests has it in every run.
            var operators = new Operators(cluster, journal, seed);
            var watch = Stopwatch.StartNew();
            await operators.RunAsync(() => watch.Elapsed >= length && (!clients.Exists(static one => one.Answers < LeastAnswers) || watch.Elapsed > length + Eventually.Deadline));
            foreach (IClients one in clients) { await one.FinishAsync(); }
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {seed}: {journal.Clock.Micros / 1_000_000} s, {operators.Kills.Count} killed"));
            return operators.Kills;
        }
        finally
        {
            clients.ForEach(static one => one.Dispose());
        }
    }

    private IEnumerable<string> Judge(string path, IReadOnlyList<long> kills)
    {
        Tool.Result verdict = Tool.Run(ServerProcess.Binary, ["check", path], seconds: 600);
        output.WriteLine($"{Path.GetFileName(path)}: {verdict.Output.Split('\n')[0]}");
        if (verdict.ExitCode != 0) { yield return $"{path}: {verdict.Output}{verdict.Error}"; }
        using FileStream file = File.OpenRead(path);
        History history = HistoryReader.Read(file);
        int answers = history.Operations.Count(static operation => operation.Outcome == HistoryOutcome.Ok);
        if (answers < LeastAnswers) { yield return $"{path}: only {answers} answers"; }
        foreach (string complaint in Complaints.Of(history, kills)) { yield return $"{Path.GetFileName(path)}: {complaint}"; }
    }
}
