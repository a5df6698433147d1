namespace Quorate.Core;

/// <summary>
/// Counts how often a rare code path runs, so that the simulator can report the paths that it never reached. Each
/// project declares its probes as static fields of a class <c>Probes</c>, where the simulator finds them.
/// </summary>
/// <remarks>
/// Any thread may call <see cref="Hit"/>. The counter is not atomic, so concurrent hits may count as one. That is
/// harmless, because what matters is whether a path ran at all.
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
