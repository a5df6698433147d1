using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>Keeps Lua interpreters for drafts. They share their compiled scripts. Thread-safe.</summary>
internal sealed class InterpreterPool
{
    private const int MaxKept = 16;

    private readonly Stack<DraftScripts> _idle = [];
    private readonly CompiledScripts _compiled = new();

    private readonly ConcurrentExclusiveSchedulerPair _readers =
        new(TaskScheduler.Default, maxConcurrencyLevel: Math.Max(1, Environment.ProcessorCount / 4));

    /// <summary>Runs the script of a user who only reads. All such scripts share a quarter of the processors.</summary>
    public Task RunForReaderAsync(Action script) => Task.Factory.StartNew(
        script, CancellationToken.None, TaskCreationOptions.RunContinuationsAsynchronously,
        _readers.ConcurrentScheduler);

    /// <summary>Returns an interpreter that no other draft uses.</summary>
    public DraftScripts Rent()
    {
        lock (_idle) { return _idle.TryPop(out DraftScripts? scripts) ? scripts : new(_compiled); }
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
