namespace Quorate.Redis.Machine;

/// <summary>
/// Runs a read of unknown size among the writes of a pipeline. Every replica runs it, and later entries wait for it, so
/// it has a small budget. A read that exceeds the budget leaves no trace, and the door answers it from a view.
/// </summary>
/// <remarks>
/// Replicas may notice the excess at different rows, but they reach the same verdict: the counts only grow, they are
/// checked again at the end, and every error and lock declines the read too.
/// </remarks>
internal sealed class RidingRead
{
    private readonly CommandRunner _runner;
    private readonly ReplyWriter _replies;
    private readonly Pacer _pacer;
    private readonly Action _checkBudget;
    private long _maxRows;
    private long _maxCost;

    /// <summary>Creates the budget of one batch, which each of its reads gets in full.</summary>
    public RidingRead(CommandRunner runner, ReplyWriter replies, Pacer pacer)
    {
        (_runner, _replies, _pacer) = (runner, replies, pacer);
        _checkBudget = () =>
        {
            if (IsOverBudget) { throw new AttemptTooLongException(); }
        };
    }

    private Dataset Data => _runner.Data;

    private bool IsOverBudget => _replies.IsOverfull || Data.Counts.Rows > _maxRows || Data.Cost > _maxCost;

    /// <summary>Runs a read, or declines it. Returns false if it must run again in steps.</summary>
    public bool TryRun(Arguments words, CommandSpec spec, out bool isDeclined)
    {
        (CommandRunner.Mark mark, int begin) = (_runner.Save(), _replies.Bytes.Length);
        (_maxRows, _maxCost) = (Data.Counts.Rows + Data.Budgets.RidingRows, Data.Cost + Data.Budgets.RidingBytes);
        Data.BeginUndo(isScope: false); // A read removes the expired keys that it meets.
        bool isComplete = TryComplete(words, spec);
        isDeclined = IsOverBudget || (isComplete && (_runner.IsLocked || _runner.ReplySize > _runner.ReplyRoom
            || _replies.Bytes.Written[begin..] is [(byte)'-', ..]));
        bool isKept = isComplete && !isDeclined;
        Data.EndUndo(isKept);
        if (isKept) { return true; }
        _runner.Restore(mark);
        _runner.IsLocked = false;
        _replies.Bytes.Truncate(begin);
        _replies.Allow(long.MaxValue);
        return isDeclined;
    }

    // Every replica keeps this reply, so that all of them read the same rows.
    private bool TryComplete(Arguments words, CommandSpec spec)
    {
        (bool, long, long?) before = (_runner.IsAwaited, _runner.MostReplyBytes, _runner.ReplyRoom);
        (_runner.IsAwaited, _runner.MostReplyBytes, _runner.ReplyRoom) = (true, Data.Budgets.RidingBytes, null);
        if (_pacer.CanDefer) { _pacer.BeginAttempt(Data); }
        _pacer.Watcher = _checkBudget;
        try
        {
            _runner.Run(words, spec, _replies);
            return true;
        }
        catch (AttemptTooLongException)
        {
            return false;
        }
        finally
        {
            _pacer.Watcher = null;
            if (_pacer.CanDefer) { _pacer.EndAttempt(); }
            (_runner.IsAwaited, _runner.MostReplyBytes, _runner.ReplyRoom) = before;
        }
    }
}
