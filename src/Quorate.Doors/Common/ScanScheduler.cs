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

    private ScanScheduler? Shared { get; init; }

    /// <summary>Runs a read of bounded length, such as a page of a listing, in one turn.</summary>
    public async ValueTask<T> RunOnceAsync<T>(Func<T> read, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(read);
        await _turns.WaitAsync(stop).ConfigureAwait(false);
        try { return Shared is null ? read() : await Shared.RunOnceAsync(read, stop).ConfigureAwait(false); }
        finally { _turns.Release(); }
    }

    /// <summary>Runs a walk to its end.</summary>
    /// <param name="view">What it reads.</param>
    /// <param name="step">Goes on for so many bytes of the view. True: it has ended.</param>
    /// <param name="stop">Nobody waits for it any more.</param>
    public async ValueTask RunAsync(IReadView view, Func<IStoreReader, long, bool> step, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(step);
        if (!step(view, StepBytes)) { await ContinueAsync(view, step, stop).ConfigureAwait(false); }
    }

    /// <summary>Returns a scheduler for one keyspace, of whose reads only a few at a time queue at this one.</summary>
    internal ScanScheduler ForKeyspace() => new() { Shared = this };

    private async ValueTask ContinueAsync(IReadView view, Func<IStoreReader, long, bool> step, CancellationToken stop)
    {
        Func<bool> next = () => step(view, StepBytes);
        for (bool hasEnded = false; !hasEnded;) { hasEnded = await RunOnceAsync(next, stop).ConfigureAwait(false); }
    }
}
