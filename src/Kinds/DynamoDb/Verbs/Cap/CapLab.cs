using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.DynamoDb.Machine;
using Quorate.Lab;
using Quorate.Lab.Processes;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>The lab's comparison of a consistent and an available keyspace. It runs one at a time.</summary>
internal sealed class CapLab(DevCluster cluster, ProcessLab lab) : ILabPart, IAsyncDisposable
{
    private const int KeptRuns = 10;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly List<(int Number, CapRun Run)> _runs = [];
    private Task _running = Task.CompletedTask;

    public static LabExperiment Experiment { get; } = new(
        DynamoDbKind.Machine.Name, [CapKeyspaces.Consistent, CapKeyspaces.Available],
        static (members, faults) => new CapLab(members, faults));

    public ImmutableArray<DashboardRoute> Routes =>
        [new("lab/cap", request => new(Start(request))) { IsAction = true }];

    public void AddTo(JsonObject scene)
    {
        var runs = new JsonObject();
        lock (_lock)
        {
            foreach ((int number, CapRun run) in _runs) { runs[$"{number}"] = run.ToJson(); }
        }

        scene["cap"] = runs;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _http.Dispose();
        _stop.Dispose();
    }

    private static DashboardAnswer Conflict(string why) => DashboardAnswer.Refuse(StatusCodes.Status409Conflict, why);

    private DashboardAnswer Start(DashboardRequest request)
    {
        if (lab.Nodes.Length < 3) { return Conflict("The comparison needs 'quorate dev' with three members or more."); }
        if (lab.CannotDo(LabActions.Isolate) is { } reason) { return Conflict(reason); }
        if (CapPlan.Parse(request.Body, lab.Nodes) is not { } plan)
        {
            return DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest,
                $"'isolate' must name a member, 'write' and 'read' must be 1 to {lab.Nodes.Length}, "
                + $"and 'seconds' must be 1 to {CapPlan.MaxSeconds}.");
        }

        lock (_lock)
        {
            if (_runs is [.., { Run.IsOver: false }]) { return Conflict("A comparison is running. Wait for its end."); }
            var run = new CapRun(plan, lab, Side(plan, CapKeyspaces.Consistent), Side(plan, CapKeyspaces.Available));
            _runs.Add((_runs.LastOrDefault().Number + 1, run));
            if (_runs.Count > KeptRuns) { _runs.RemoveAt(0); }
            _running = Task.Run(() => run.RunAsync(_stop.Token));
            return DashboardAnswer.Done($"comparison {_runs[^1].Number} started");
        }
    }

    private CapSide Side(CapPlan plan, string keyspace) => new(
        plan, keyspace == CapKeyspaces.Available,
        [.. cluster.Nodes.Select(node => new CapClient(_http, node.Name, node.UrlOf(keyspace), _stop.Token))],
        _stop.Token);
}
