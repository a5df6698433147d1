using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

// Takes the commands out of a batch that cannot run within it. The session runs them afterwards (ReturnedCommands).
internal sealed partial class BatchRunner
{
    private CommandBatch? _returned;
    private int _unrun; // The declined command and all behind it.

    /// <summary>Returns the commands at the end of the last batch that have not run, or null.</summary>
    public CommandBatch? TakeReturned()
    {
        (CommandBatch? returned, _returned) = (_returned, null);
        return returned;
    }

    // A step has only a copy of its commands, so the whole batch returns them when the step has ended.
    private void ReturnDeclined(int unrun)
    {
        _unrun = _isStep ? unrun : 0;
        if (!_isStep) { ReturnLast(unrun); }
    }

    // Only the machine stops at a pop that finds nothing. A view or a draft would go on to the later commands.
    private bool TryReturnBlockingPops()
    {
        if (!HasBlockingPops) { return false; }
        HasBlockingPops = false;
        bool isQueued = false;
        for (int left = Batch.Count; left > 0; left--)
        {
            CommandSpec spec = _specs[^left];
            isQueued = spec.Name == "multi" || (isQueued && spec.Name != "exec");
            if (isQueued || !spec.IsPoll || (spec.Flags & CommandFlags.Blocking) == 0) { continue; }
            ReturnLast(left);
            return true;
        }

        return false;
    }

    private void ReturnLast(int count)
    {
        CommandBatch last = Batch.TakeLast(count);
        _returned?.ForEach(last.Add);
        _returned = last;
        _specs.RemoveRange(_specs.Count - count, count);
    }
}
