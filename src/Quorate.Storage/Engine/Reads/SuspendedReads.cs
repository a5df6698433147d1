namespace Quorate.Storage.Engine;

/// <summary>
/// Pins memtables while a long command of the state machine is paused (<see cref="StorageEngine.Suspend"/>). The
/// command may use a value that it has read until its next write, but a flush can finish during the pause and would
/// free the memtable that holds the value.
/// </summary>
internal sealed class SuspendedReads
{
    private readonly List<ReadState> _pinned = [];
    private ulong _sequence;

    /// <summary>
    /// Pins the state from which the command has read. Releases the previously pinned states if the command has written
    /// since the previous call.
    /// </summary>
    public void Pin(ReadState state, ulong sequence)
    {
        if (sequence != _sequence) { Release(); }
        _sequence = sequence;
        if (_pinned.Count > 0 && _pinned[^1] == state) { return; }
        state.Acquire();
        _pinned.Add(state);
    }

    /// <summary>Releases all states.</summary>
    public void Release()
    {
        foreach (ReadState state in _pinned) { state.Release(); }
        _pinned.Clear();
    }
}
