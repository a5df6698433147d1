namespace Quorate.Checking.Checkers;

/// <summary>
/// Pairs each request event of a history with its completion event. A process is one logical client, as in Jepsen. A
/// process has at most one operation in flight, and must not send another request after an operation of unknown
/// outcome.
/// </summary>
internal sealed class OperationPairing
{
    private readonly Dictionary<int, ProcessState> _processes = [];

    /// <summary>Consumes a client's next event.</summary>
    /// <param name="next">The event.</param>
    /// <param name="index">The index for a new operation.</param>
    /// <returns>The new operation, or null if the event completes an existing operation.</returns>
    /// <exception cref="HistoryException">The event is inconsistent with the earlier events of its process.</exception>
    public HistoryOperation? Add(HistoryEvent next, int index)
    {
        if (!_processes.TryGetValue(next.Process, out ProcessState? process)) { _processes.Add(next.Process, process = new ProcessState()); }
        if (next.Time < process.LastEventTime)
        {
            throw new HistoryException(
                next.Line,
                $"process {next.Process} goes back in time, from {process.LastEventTime} to {next.Time}; its lines must be in order, on one clock.");
        }

        process.LastEventTime = next.Time;
        return next.Type == HistoryEventType.Invoke ? Begin(process, next, index) : Complete(process, next);
    }

    private static HistoryOperation Begin(ProcessState process, HistoryEvent next, int index)
    {
        if (process.InFlight is { } inFlight)
        {
            throw new HistoryException(
                next.Line,
                $"process {next.Process} asks {next.Function} while its {inFlight.Function}{LineSuffix(inFlight.Invoke)} has no answer; give every "
                + "concurrent client a process number of its own.");
        }

        if (process.IsRetired)
        {
            throw new HistoryException(
                next.Line,
                $"process {next.Process} asks again after an operation of unknown outcome, which may still be under way; "
                + "a client that goes on after \"info\" must take a new process number.");
        }

        return process.InFlight = new HistoryOperation(index, next);
    }

    private static HistoryOperation? Complete(ProcessState process, HistoryEvent next)
    {
        HistoryOperation inFlight = process.InFlight ?? throw new HistoryException(
            next.Line, $"process {next.Process} hears of {next.Function}, but asked for nothing: there is no \"invoke\" before this line.");
        if (inFlight.Function != next.Function || (next.Key is not null && inFlight.Key != next.Key))
        {
            throw new HistoryException(
                next.Line,
                $"process {next.Process} hears of {Describe(next)}, but asked for {Describe(inFlight.Invoke)}{LineSuffix(inFlight.Invoke)}; \"f\" and \"key\" must be the same.");
        }

        inFlight.Completion = next;
        process.InFlight = null;
        process.IsRetired = next.Type == HistoryEventType.Info;
        return null;
    }

    private static string Describe(HistoryEvent e) => e.Key is null ? e.Function : $"{e.Function} of {e.Key}";

    private static string LineSuffix(HistoryEvent e) => e.Line > 0 ? $" of line {e.Line}" : "";

    private sealed class ProcessState
    {
        public HistoryOperation? InFlight { get; set; }

        /// <summary>True after an operation of unknown outcome. The process number must not be used again.</summary>
        public bool IsRetired { get; set; }

        public long LastEventTime { get; set; }
    }
}
