namespace Quorate.Storage.Engine;

/// <summary>
/// Keeps the memory of values valid while the owner's command is suspended. The owner may use a value that it has read
/// until its next write, but a flush can end in between and release the memtable that holds the value.
/// </summary>
internal sealed class SuspendedReads
{
    private readonly List<ReadState> _held = [];
    private ulong _sequence;

    /// <summary>Holds the state from which the owner has read in its last step.</summary>
    public void Hold(ReadState state, ulong sequence)
    {
        if (sequence != _sequence) { Release(); }
        _sequence = sequence;
        if (_held.Count > 0 && _held[^1] == state) { return; }
        state.Acquire();
        _held.Add(state);
    }

    /// <summary>Releases all states.</summary>
    public void Release()
    {
        foreach (ReadState state in _held) { state.Release(); }
        _held.Clear();
    }
}
