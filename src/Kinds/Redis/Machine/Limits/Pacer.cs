using System.Runtime.ExceptionServices;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Measures the work of commands, and interrupts those that take long. The measure may differ between replicas, because
/// it only decides when the node gets to do other things.
/// </summary>
/// <remarks>
/// A switch to a fiber costs more than most commands. So a command that may be long first runs as an attempt on the
/// node's own thread, under an undo log. If it exceeds a step, it is undone and runs again in steps.
/// </remarks>
/// <param name="pause">Ends a step.</param>
internal sealed class Pacer(Action<ICommandSteps> pause)
{
    private const int InlineSteps = 32; // Short commands may do this much between two turns of the node.
    private const int ComparisonsPerUnit = 16;

    private ICommandSteps? _steps;
    private Dataset? _attempted;
    private long _work;
    private long _stopAt = long.MaxValue;

    /// <summary>True while commands run on the node's own thread and could be deferred.</summary>
    public bool CanDefer { get; private set; }

    /// <summary>True if the node has waited long enough for short commands.</summary>
    public bool IsSpent => _work > InlineSteps * _steps!.WorkPerStep;

    /// <summary>Is called whenever work is counted, and may throw.</summary>
    public Action? Watcher { get; set; }

    /// <summary>Begins a command of the log.</summary>
    public void Begin(ICommandSteps? steps) => (_steps, CanDefer, _stopAt) = (steps, steps is not null, long.MaxValue);

    /// <summary>Notes that the node has had its turn.</summary>
    public void Yielded() => _work = 0;

    /// <summary>From now on, too much work under an undo log throws <see cref="AttemptTooLongException"/>.</summary>
    public void BeginAttempt(Dataset data) => (_attempted, _stopAt) = (data, _work + (2 * _steps!.WorkPerStep));

    /// <summary>Ends the attempt.</summary>
    public void EndAttempt() => (_attempted, _stopAt) = (null, long.MaxValue);

    /// <summary>Has the host run the rest of the command in steps.</summary>
    public void Defer(Action rest) => _steps!.Defer(() =>
    {
        (CanDefer, _work, _stopAt) = (false, 0, _steps.WorkPerStep);
        try
        {
            rest();
        }
        finally
        {
            _stopAt = long.MaxValue;
        }
    });

    /// <summary>Counts work that is about to be done; see <see cref="ICommandSteps.WorkPerStep"/>.</summary>
    public void Spend(long units)
    {
        Watcher?.Invoke();
        _work += units;
        if (_work > _stopAt) { Interrupt(); }
    }

    /// <summary>Sorts a list, and counts the comparisons.</summary>
    public static void Sort<T>(Pacer? pacer, Span<T> items, Comparison<T> comparison)
    {
        long count = 0;
        try
        {
            items.Sort((left, right) =>
            {
                if (++count % ComparisonsPerUnit == 0) { pacer?.Spend(1); }
                return comparison(left, right);
            });
        }
        catch (InvalidOperationException wrapper) when (wrapper.InnerException is { } interruption)
        {
            ExceptionDispatchInfo.Throw(interruption);
        }
    }

    private void Interrupt()
    {
        if (_attempted is null)
        {
            _work = 0;
            pause(_steps!);
        }
        else if (_attempted.Undo is not null) { throw new AttemptTooLongException(); }
    }
}

/// <summary>A command takes too long for the node's own thread. It is undone, and runs again in steps.</summary>
internal sealed class AttemptTooLongException : Exception;
