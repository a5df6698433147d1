namespace Quorate.Core;

/// <summary>
/// Fault injection that makes rare but legal behaviour common in simulations, such as a full queue, a batch of one or a
/// delayed send. A call site must inject only behaviour that could also occur in production. Production has no instance
/// of this class, so no site fires there.
/// </summary>
/// <remarks>
/// As in FoundationDB's BUGGIFY, a quarter of the sites are enabled in each run, and an enabled site fires on a quarter
/// of its calls. If all sites were always enabled, each would mask the effects of the others.
/// </remarks>
/// <param name="runSeed">The seed that selects the enabled sites. It is the same on all nodes of a cluster.</param>
/// <param name="random">Decides when an enabled site fires.</param>
public sealed class Buggify(ulong runSeed, Prng random)
{
    private bool _isDisabled;

    /// <summary>Disables all sites, so that injected faults are not mistaken for a failure to recover.</summary>
    public void Disable() => _isDisabled = true;

    /// <summary>True if the call site should take its rare path now.</summary>
    /// <param name="site">The name of the site, in kebab-case.</param>
    public bool Fires(string site)
    {
        if (_isDisabled) { return false; }
        ulong hash = runSeed;
        foreach (char c in site) { hash = unchecked((hash ^ c) * 1099511628211); }
        return new Prng(hash).Chance(1, 4) && random.Chance(1, 4);
    }
}
