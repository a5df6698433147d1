namespace Quorate.Storage.Engine;

/// <summary>
/// The target size of each level. The largest level, normally the bottom, determines the targets of the other levels.
/// The targets grow from the base level, which receives the output of level 0, by a common factor of at most ten. The
/// levels between 0 and the base are unused.
/// </summary>
/// <remarks>
/// With fixed targets, a new bottom level may be smaller than the level above it, and most deleted or overwritten data
/// then stays on disk (Dong et al., "Optimizing Space Amplification in RocksDB", CIDR 2017).
/// </remarks>
internal sealed class LevelTargets
{
    private const int MaxFactor = 10;

    private readonly Int128[] _targets = new Int128[TableSet.LevelCount];

    /// <summary>Computes the targets.</summary>
    /// <param name="largestBytes">The size of the largest level.</param>
    /// <param name="baseBytes">
    /// The target size of the base level. If the store is smaller than this, the bottom level is the base level.
    /// </param>
    public LevelTargets(long largestBytes, long baseBytes)
    {
        Base = TableSet.BottomLevel;
        for (Int128 size = largestBytes; size > baseBytes && Base > 1; size /= MaxFactor) { Base--; }
        Int128 factor = FactorOf(largestBytes, baseBytes, TableSet.BottomLevel - Base);
        Int128 target = baseBytes;
        for (int level = Base; level < TableSet.BottomLevel; level++)
        {
            _targets[level] = target;
            target = target * factor / 1000;
        }
    }

    // The level into which level 0 is compacted, unless a higher level still has files.
    public int Base { get; }

    // The target size of a level above the bottom; 0 for an unused level.
    public Int128 TargetOf(int level) => _targets[level];

    // The growth factor between levels, in thousandths. Integer arithmetic gives the same result on every machine.
    private static Int128 FactorOf(long largest, long baseBytes, int steps)
    {
        Int128 low = 1000;
        Int128 high = MaxFactor * 1000;
        while (low < high)
        {
            Int128 middle = (low + high + 1) / 2;
            Int128 size = baseBytes;
            for (int i = 0; i < steps; i++) { size = size * middle / 1000; }
            if (size <= largest) { low = middle; }
            else { high = middle - 1; }
        }

        return low;
    }
}
