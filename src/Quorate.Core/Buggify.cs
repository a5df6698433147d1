namespace Quorate.Core;

/// <summary>
/// Fault injection that makes rare but legal behaviour common in simulations, such as a full queue, a batch with a
/// single entry or a delayed send. A call site must inject only behaviour that could also occur in production.
/// Production has no instance of this class, so no call site injects a fault there.
/// </summary>
/// <remarks>
/// As in FoundationDB's BUGGIFY, a quarter of the call sites are enabled in each run, and an enabled call site injects
/// its fault on a quarter of its calls. If all call sites were always enabled, their faults would mask each other.
/// </remarks>
/// <param name="runSeed">
/// The seed that selects the enabled call sites. All nodes of a cluster use the same seed.
/// </param>
/// <param name="random">Decides on which calls an enabled call site injects its fault.</param>
public sealed class Buggify(ulong runSeed, Prng random)
{
    private bool _isDisabled;

    /// <summary>Disables all call sites, so that injected faults are not mistaken for a failure to recover.</summary>
    public void Disable() => _isDisabled = true;

    /// <summary>True if the call site should take its rare path now.</summary>
    /// <param name="site">The name of the call site, in kebab-case.</param>
    public bool Fires(string site)
    {
        if (_isDisabled) { return false; }
        ulong hash = runSeed;
        foreach (char c in site) { hash = unchecked((hash ^ c) * 1099511628211); }
        return new Prng(hash).Chance(1, 4) && random.Chance(1, 4);
    }
}
