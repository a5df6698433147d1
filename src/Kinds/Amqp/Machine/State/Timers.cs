using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Does the work that is due, within the budget of one step.</summary>
internal static class Timers
{
    public static void Run(QueueState state, long due)
    {
        // A leader may send a timer for a deadline that was canceled. That must not change the state.
        if (state.Has(FeatureLevel.TimerLines) && !HasWork(state, due)) { return; }
        int floor = state.Budget - state.Budgets.RowsPerTimer;
        if (due > state.Head.Due) { state.Change(state.Head).Due = due; }
        state.Sessions.SuspendRestored();

        // A change of the keyspace's own users is no step of this machine, and a timer can deliver messages.
        if (state.Has(FeatureLevel.IndirectRights)) { state.Sessions.FollowUsers(state.Users, mayPublish: true); }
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

        RunLines(state);
        state.Budget = state.Budgets.RowsPerTimer;
        state.Sweeps.Continue();
        state.Dispatcher.Run();
    }

    /// <summary>Does some overdue work of one line. Returns come first, because their messages are older.</summary>
    public static void RunTurn(QueueState state, long line, int rows)
    {
        if (state.Holdings.IsReturning(line)) { state.Sweeps.ContinueFirst(); }
        else { state.Lines.Fire(line, floor: state.Budget - rows); }
    }

    public static void Fire(QueueState state, TimerKind kind, byte[] what)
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
            case TimerKind.DeadLetters:
                SortedSet<long> stuck = [.. Enumerable.Range(2, (what.Length / 8) - 2).Select(Number)];
                DeadLetterLine.Continue(state, Number(0), Number(1), stuck);
                break;
            case TimerKind.DefaultTimeout:
                DefaultTimeouts.Check(state, Number(0));
                break;
            case TimerKind.Purging:
                state.Sweeps.ContinuePurge(Number(0), Number(1));
                break;
            case TimerKind.Policies: PolicyWalk.Continue(state, what[sizeof(long)..]); break;
            case TimerKind.Dispatch:
                if (state.Topology.Queue(Number(0)) is { } queue) { state.Dispatcher.Mark(queue); }
                break;
        }
    }

    private static bool HasWork(QueueState state, long due) =>
        state.Sweeps.IsBusy || state.Sessions.NextDeadline <= due || state.HasTimer(state.Store, due);

    // The lines take turns, which grow with each round. A row tells the next timer whose turn was the last.
    private static void RunLines(QueueState state)
    {
        byte[] key = Rows.Key(RowKind.TimerTurn);
        bool resumes = state.Store.TryGet(key, out ReadOnlySpan<byte> value);
        long last = resumes ? Rows.Decode(value, static (ref from) => from.VarInt()) : long.MinValue;
        state.Budget = state.Budgets.RowsPerCommand;
        (int floor, int rows) = (state.Budget - state.Budgets.RowsPerTimer, state.Budgets.RowsPerTurn);
        while (state.Lines.NextDue(last) is { } line)
        {
            if (state.Budget <= floor)
            {
                ByteWriter turn = state.Scratch;
                turn.VarInt(last);
                state.Store.Put(key, turn.Written);
                return;
            }

            rows = Math.Min(line <= last ? 4 * rows : rows, state.Budget - floor);
            RunTurn(state, line, rows);
            last = line;
        }

        if (resumes) { state.Store.Delete(key); }
    }
}
