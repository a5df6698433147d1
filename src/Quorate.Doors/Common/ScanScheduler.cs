using System.Diagnostics.CodeAnalysis;
using Quorate.Core;

namespace Quorate.Doors.Common;

/// <summary>
/// Lets reads that walk through much of the store take turns, step by step, on half of the processors: whoever asks for little never waits behind
/// them, and of several long ones none waits for the end of another. Any thread.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A SemaphoreSlim whose wait handle nobody asks for holds nothing to release.")]
public sealed class ScanScheduler
{
    // Some thousand small records, a millisecond if they are in memory. What ends within it asks for no turn.
    private const long StepBytes = 256 * 1024;

    private readonly SemaphoreSlim _turns = new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <summary>Runs a read of bounded length, such as a page of a listing, in one turn.</summary>
    public async ValueTask<T> RunOnceAsync<T>(Func<T> read, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(read);
        await _turns.WaitAsync(stop).ConfigureAwait(false);
        try { return read(); }
        finally { _turns.Release(); }
    }

    /// <summary>Runs a walk to its end.</summary>
    /// <param name="view">What it reads.</param>
    /// <param name="step">Goes on for so many bytes of the view. True: it has ended.</param>
    /// <param name="stop">Nobody waits for it any more.</param>
    public async ValueTask RunAsync(IReadView view, Func<IStoreReader, long, bool> step, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(step);
        bool hasEnded = step(view, StepBytes);
        while (!hasEnded)
        {
            await _turns.WaitAsync(stop).ConfigureAwait(false);
            try
            {
                hasEnded = step(view, StepBytes);
            }
            finally
            {
                _turns.Release();
            }
        }
    }
}
