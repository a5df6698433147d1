namespace Quorate.Conformance.Tests.Faults;

/// <summary>Runs an action when it is disposed for the first time. Thread-safe.</summary>
internal sealed class Undo(Action undo) : IDisposable
{
    private Action? _undo = undo;

    public void Dispose() => Interlocked.Exchange(ref _undo, null)?.Invoke();
}
