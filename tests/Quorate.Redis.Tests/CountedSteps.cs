using Quorate.Core;

namespace Quorate.Redis.Tests;

/// <summary>Runs the rest of a deferred command without a fiber, and counts its pauses.</summary>
internal sealed class CountedSteps(int stepWork) : ICommandSteps
{
    private Action? _rest;

    public int WorkPerStep => stepWork;

    public int Deferred { get; private set; }

    public int Pauses { get; set; }

    public bool NeededMemory { get; private set; }

    public void Defer(Action rest) => (_rest, Deferred) = (rest, Deferred + 1);

    public void Pause(bool needsMemory) => (Pauses, NeededMemory) = (Pauses + 1, NeededMemory || needsMemory);

    public void RunRest()
    {
        Action? rest = _rest;
        _rest = null;
        rest?.Invoke();
    }
}
