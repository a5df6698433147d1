using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Transfers;

/// <summary>Starts and stops the lab's transfers. Each start begins a new run, with new accounts and counts.</summary>
/// <param name="cluster">The members.</param>
/// <param name="console">The routes of their consoles.</param>
internal sealed class TransferLab(DevCluster cluster, ImmutableArray<DashboardRoute> console)
    : ILabPart, IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly SemaphoreSlim _turn = new(1, 1);
    private CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;
    private volatile TransferRun? _run;

    /// <inheritdoc/>
    public ImmutableArray<DashboardRoute> Routes => [new("lab/transfers", ChangeAsync) { IsAction = true }];

    /// <inheritdoc/>
    public void AddTo(JsonObject scene)
    {
        if (_run?.ToJson() is not { } json) { return; }
        if (_running.Exception?.InnerException is { } failure) { json["problem"] = failure.Message; }
        scene["transfers"] = json;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
        _turn.Dispose();
        _http.Dispose();
    }

    private async ValueTask<DashboardAnswer> ChangeAsync(DashboardRequest request)
    {
        if (!request.Body.TryGetProperty("on", out JsonElement on)
            || on.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "'on' must be true or false.");
        }

        await _turn.WaitAsync(request.Stop);
        try
        {
            if (!on.GetBoolean()) { _run?.Finish(); }
            else if (_run is not { IsOn: true }) { await StartAsync(); }
            return DashboardAnswer.Done(on.GetBoolean() ? "transfers started" : "transfers stopped");
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task StartAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
        _stop = new();
        _run = new(cluster.Nodes, new(_http, console, _stop.Token), _stop.Token);
        _running = Task.Run(_run.RunAsync, CancellationToken.None);
    }
}
