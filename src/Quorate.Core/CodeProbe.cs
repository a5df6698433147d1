namespace Quorate.Core;

/// <summary>
/// Counts how often a rare code path runs, so that the simulator can report the paths that it never reached. Each
/// project declares its probes as static fields of a class named <c>Probes</c>, where the simulator finds them.
/// </summary>
/// <remarks>
/// <see cref="Hit"/> may be called from any thread. The counter is not atomic, so concurrent increments may be lost.
/// That is harmless, because the simulator only needs to know whether a path ran at all.
/// </remarks>
/// <param name="name">A description in the form "component: what happened".</param>
public sealed class CodeProbe(string name)
{
    /// <summary>The description of the code path.</summary>
    public string Name => name;

    /// <summary>The approximate number of hits in this process.</summary>
    public long Hits { get; private set; }

    /// <summary>Records that the code path ran.</summary>
    public void Hit() => Hits++;
}
