using System.Text.Json.Nodes;
using Quorate.Client.Calls;
using Quorate.Lab;
using Quorate.Lab.Lessons.Trials;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>One comparison: the same load on both keyspaces before, during and after one partition.</summary>
internal sealed class CapRun(CapPlan plan, ProcessLab lab, CapSide consistent, CapSide available)
{
    private static readonly TimeSpan MaxElection = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxCleanup = TimeSpan.FromSeconds(10);

    private volatile string _phase = "preparing";
    private volatile string? _error;

    public bool IsOver => _phase == "over";

    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            await TryAsync(CompareAsync(stop));
            using var late = new CancellationTokenSource(MaxCleanup);
            await TryAsync(CapKeyspaces.DeleteAsync(lab.LoadUrls, late.Token));
        }
        finally
        {
            _phase = "over";
        }
    }

    public JsonObject ToJson()
    {
        var json = new JsonObject
        {
            ["phase"] = _phase,
            ["isolate"] = plan.Isolated,
            ["write"] = plan.Write,
            ["read"] = plan.Read,
            ["seconds"] = plan.Seconds,
            ["cut"] = CapPlan.CutTick,
            ["healed"] = plan.HealTick,
            ["consistent"] = consistent.ToJson(),
            ["available"] = available.ToJson(),
        };
        if (_error is { } error) { json["error"] = error; }
        return json;
    }

    private async Task CompareAsync(CancellationToken stop)
    {
        await lab.DoAsync(new(LabActions.Mend));
        await Trial.SettledAsync(lab.LoadUrls, MaxElection, stop);
        await CapKeyspaces.CreateAsync(lab.LoadUrls, plan, stop);
        await BothAsync(static side => side.PrepareAsync());
        int steps = lab.Steps.Count;
        await LoadAsync(stop);
        await BothAsync(static side => side.AuditAsync());
        if (lab.Steps.Count != steps + 2) { _error = "Another action of the lab disturbed the measurement."; }
    }

    // Requests leave on schedule, so both keyspaces get the same ones however slowly they answer.
    private async Task LoadAsync(CancellationToken stop)
    {
        using var timer = new PeriodicTimer(CapPlan.Tick);
        List<Task> pending = [];
        await SendAsync("before", 0, CapPlan.CutTick);
        await lab.DoAsync(new(LabActions.Isolate, Node: plan.Isolated));
        try
        {
            await SendAsync("partitioned", CapPlan.CutTick, plan.HealTick);
            pending.Add(BothAsync(static side => side.TimeConvergenceAsync()));
        }
        finally
        {
            await lab.DoAsync(new(LabActions.MendNode, Node: plan.Isolated));
        }

        await SendAsync("healed", plan.HealTick, plan.EndTick);
        await Task.WhenAll(pending);

        async Task SendAsync(string phase, int from, int to)
        {
            _phase = phase;
            foreach (int tick in Enumerable.Range(from, to - from))
            {
                pending.Add(BothAsync(side => side.SendAsync(tick)));
                await timer.WaitForNextTickAsync(stop);
            }
        }
    }

    private Task BothAsync(Func<CapSide, Task> run) => Task.WhenAll(run(consistent), run(available));

    private async Task TryAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (Exception e) when (e is RpcFailure or TimeoutException or OperationCanceledException)
        {
            _error ??= e.Message;
        }
    }
}
