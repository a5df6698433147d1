using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>Finishes the overdue work of a queue before a command sees the queue, or tells it to wait.</summary>
internal sealed class CatchUp(QueueState state)
{
    // The commands of a log entry share a budget, so that many waiting clients do not make one entry long.
    private const int CommandsPerEntry = 4;

    private ulong _entry;
    private int _leftInEntry;
    private int _left;

    /// <summary>False if no queue is behind. It only saves work, and may be true on one replica alone.</summary>
    public bool MayBeNeeded =>
        state.Has(FeatureLevel.QueueCatchUp) && (state.Holdings.HasReturns || state.Lines.Next <= state.Head.Due);

    public void Begin(ulong entry)
    {
        if (entry != _entry) { (_entry, _leftInEntry) = (entry, CommandsPerEntry * state.Budgets.RowsPerCatchUp); }
        _left = Math.Min(_leftInEntry, state.Budgets.RowsPerCatchUp);
    }

    /// <summary>True if a queue or an exchange has due timers, or if messages are returning to it.</summary>
    public bool IsBehind(long line) => state.Holdings.IsReturning(line) || state.Lines.IsDue(line);

    /// <summary>Does some of the overdue work, which may delete a queue. Returns true if none is left.</summary>
    public bool TryFinish(long line)
    {
        while (IsBehind(line))
        {
            if (_left <= 0) { return false; }
            int before = state.Budget;
            Timers.RunTurn(state, line, _left);
            state.Dispatcher.Run();
            int spent = state.Dispatcher.IsExhausted ? _left : before - state.Budget;
            (_left, _leftInEntry) = (_left - spent, _leftInEntry - spent);
        }

        return true;
    }

    /// <summary>The same, before the use of a receipt, which cannot find a dead letter that is on its way.</summary>
    public bool TryFinishForReceipt(LiveQueue queue) => TryFinish(queue.Id)
        && (!queue.Settings.IsSqs || queue.Counts.Dying == 0 || TryFinish(TimerLines.SideOf(queue.Id)));

    /// <summary>The same, for those queues of a message in which its fate depends on their other messages.</summary>
    public bool TryFinishTargets(scoped in Message message)
    {
        if (state.Publisher.Check(message, mayBePartial: true).Outcome != Outcome.Done) { return true; }
        bool expiresAtOnce = Publisher.TtlOf(message.Properties) == 0;
        return state.Publisher.Router.Targets
            .FindAll(target => target is LiveQueue queue && (expiresAtOnce || queue.Settings.PublishDependsOnBacklog))
            .TrueForAll(queue => TryFinish(queue.Id));
    }
}
