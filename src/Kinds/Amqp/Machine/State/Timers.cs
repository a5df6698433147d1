using System.Buffers.Binary;

namespace Quorate.Amqp.Machine;

/// <summary>Does the work that is due, within the budget of one step.</summary>
internal static class Timers
{
    /// <summary>A timer can come in every tick, so it does less than a command and leaves time for commands.</summary>
    private const int RowsPerTimer = 1000;

    public static void Run(QueueState state, long due)
    {
        // A leader may send a timer for a deadline that was canceled. That must not change the state.
        if (state.IsFifthRelease && !HasWork(state, due)) { return; }
        int floor = state.Budget - RowsPerTimer;
        if (due > state.Head.Due) { state.Change(state.Head).Due = due; }
        state.Sessions.EndDueLeases(due);
        while (state.Budget > floor && state.Agenda.Take(state.Store, due) is { Count: > 0 } timers)
        {
            foreach ((byte kind, byte[] what) in timers)
            {
                // Large messages can use up the budget before the timers that were taken together have run.
                if (state.Budget-- > 0) { Fire(state, (TimerKind)kind, what); }
                else { state.Agenda.Add(state.Store, due, kind, what); }
            }
        }

        state.Budget = RowsPerTimer;
        state.Sweeps.Continue();
        state.Dispatcher.Run();
    }

    private static bool HasWork(QueueState state, long due) =>
        state.Sweeps.IsBusy || state.Sessions.NextDeadline <= due || state.Agenda.HasTimer(state.Store, due);

    private static void Fire(QueueState state, TimerKind kind, byte[] what)
    {
        long Number(int index) => BinaryPrimitives.ReadInt64BigEndian(what.AsSpan(8 * index));

        switch (kind)
        {
            case TimerKind.MessageExpiry:
                state.Backlog.Expire(Number(0), Number(1));
                break;
            case TimerKind.Delay:
                state.Backlog.EndDelay(Number(0), Number(1));
                break;
            case TimerKind.Deadline:
                state.Dispatcher.EndDeadline(new(Number(0), Number(1), Number(2), 0));
                break;
            case TimerKind.QueueExpiry:
                state.Topology.ExpireQueue(Number(0));
                break;
            case TimerKind.Memo:
                Memos.Expire(state, what);
                break;
            case TimerKind.Move:
                MoveTasks.Continue(state, Number(0), Number(1));
                break;
            case TimerKind.Retention:
                state.Backlog.Shorten(Number(0), Number(1));
                break;
            case TimerKind.Dispatch:
                if (state.Topology.Queue(Number(0)) is { } queue) { state.Dispatcher.Mark(queue); }
                break;
        }
    }
}
