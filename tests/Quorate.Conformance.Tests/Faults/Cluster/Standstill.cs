using System.Diagnostics;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>
/// Lets one fault hold all others still, so that it can demand service which they could rightly prevent. Thread-safe.
/// </summary>
internal sealed class Standstill
{
    // The longest fault lasts 20 s.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(25);

    private readonly Lock _lock = new();
    private readonly List<FaultRun> _runs = [];
    private TaskCompletionSource? _end; // Set from the request for a standstill until its end.
    private bool _keepsSteadyFaults;

    /// <summary>The number of faults that have begun and not ended.</summary>
    public int Running
    {
        get { lock (_lock) { return _runs.Count; } }
    }

    /// <summary>Runs a fault once. It does not begin during a standstill.</summary>
    public async Task RunAsync(bool isSteady, Func<FaultRun, Task> fault)
    {
        var run = new FaultRun(isSteady);
        await PassAsync(waits: static () => true, then: () => _runs.Add(run));
        try
        {
            await fault(run);
        }
        finally
        {
            lock (_lock) { _runs.Remove(run); }
        }
    }

    /// <summary>
    /// Waits for a time in which the fault changes nothing. A standstill extends it for a steady fault.
    /// </summary>
    public async Task HoldAsync(FaultRun run, Task time)
    {
        lock (_lock) { run.IsHolding = true; }
        await time;
        await PassAsync(waits: () => run.IsSteady && _keepsSteadyFaults, then: () => run.IsHolding = false);
    }

    /// <summary>Waits until no other fault changes anything, and keeps it so until the result is disposed.</summary>
    /// <param name="own">The fault that asks.</param>
    /// <param name="keepsSteadyFaults">True if steady faults stay in force, and false if they must end too.</param>
    /// <returns>Null if another fault has asked first, or does not come to rest.</returns>
    public async Task<IDisposable?> TryBeginAsync(FaultRun own, bool keepsSteadyFaults)
    {
        lock (_lock)
        {
            if (_end is not null) { return null; }
            (_end, _keepsSteadyFaults) = (new(TaskCreationOptions.RunContinuationsAsynchronously), keepsSteadyFaults);
        }

        for (var watch = Stopwatch.StartNew(); watch.Elapsed < Patience; await RealTime.PassAsync(20))
        {
            lock (_lock)
            {
                if (_runs.All(run => run == own || (keepsSteadyFaults && run is { IsSteady: true, IsHolding: true })))
                {
                    return new Undo(End);
                }
            }
        }

        End();
        return null;
    }

    private void End()
    {
        lock (_lock)
        {
            _end!.SetResult();
            _end = null;
        }
    }

    private async Task PassAsync(Func<bool> waits, Action then)
    {
        while (true)
        {
            Task end;
            lock (_lock)
            {
                if (_end is null || !waits())
                {
                    then();
                    return;
                }

                end = _end.Task;
            }

            await end;
        }
    }
}

/// <summary>One run of a fault, from its first wait until it has healed.</summary>
internal sealed class FaultRun(bool isSteady)
{
    /// <inheritdoc cref="RealFault.IsSteady"/>
    public bool IsSteady => isSteady;

    public bool IsHolding { get; set; }
}
