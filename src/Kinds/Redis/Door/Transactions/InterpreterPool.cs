using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Keeps a few Lua interpreters for drafts, so that their scripts stay compiled. Thread-safe.</summary>
internal sealed class InterpreterPool
{
    private const int MaxKept = 4;

    private readonly Stack<DraftScripts> _idle = [];

    /// <summary>Returns an interpreter that no other draft uses.</summary>
    public DraftScripts Rent()
    {
        lock (_idle) { return _idle.TryPop(out DraftScripts? scripts) ? scripts : new(); }
    }

    /// <summary>Takes it back.</summary>
    public void Return(DraftScripts scripts)
    {
        lock (_idle)
        {
            if (_idle.Count < MaxKept) { _idle.Push(scripts); }
        }
    }
}
