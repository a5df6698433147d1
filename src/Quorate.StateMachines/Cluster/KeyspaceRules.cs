using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>What a keyspace must satisfy whatever the state is.</summary>
public static class KeyspaceRules
{
    /// <summary>The keyspace that every cluster has: the first shard. Nobody creates or deletes it.</summary>
    public const string DefaultName = "default";

    /// <summary>Longest name, as a label of the DNS.</summary>
    public const int MaxNameLength = 63;

    /// <summary>Most keyspaces beside the default one; each group of one that is spread counts. Our own choice: each costs some memory on every node that holds it, also while it sleeps.</summary>
    public const int MaxKeyspaces = 10_000;

    /// <summary>The same as long as not all members know <see cref="FeatureLevel.ManyKeyspaces"/>.</summary>
    public const int MaxKeyspacesBefore = 1_000;

    /// <summary>Most copies that can be asked for. Our own choice: each write waits for the majority, and seven survive the loss of three.</summary>
    public const int MostCopies = 7;

    /// <summary>True of 1, 3, 5 and 7: one more than that survives no more failures. And of 0: all members.</summary>
    public static bool IsNumberOfCopies(int copies) => copies is 0 or 1 or 3 or 5 or MostCopies;

    /// <summary>
    /// True for 1 to <see cref="MaxNameLength"/> of a-z, 0-9, dot, dash and underscore, a letter or digit first: good in a URL's path,
    /// a header and a certificate as it is, and no two names differ by case alone.
    /// </summary>
    public static bool IsName(ReadOnlySpan<char> name)
    {
        if (name.Length is 0 or > MaxNameLength || !IsLetterOrDigit(name[0])) { return false; }
        foreach (char c in name)
        {
            if (!IsLetterOrDigit(c) && c is not ('.' or '-' or '_')) { return false; }
        }

        return true;
    }

    /// <summary>True if the ranges are at least two, and cover all slots in order.</summary>
    public static bool CoverAllSlots(IReadOnlyList<SlotRange> ranges)
    {
        ArgumentNullException.ThrowIfNull(ranges);
        int next = 0;
        foreach (SlotRange slots in ranges)
        {
            // Slot 0 alone stands for a keyspace that is not sharded.
            if (slots.First != next || slots.Last < next || slots.Last is < 1 or >= SlotRange.Count) { return false; }
            next = slots.Last + 1;
        }

        return ranges.Count > 1 && next == SlotRange.Count;
    }

    /// <summary>True for the regions of 1 to 7 sites: either all are empty, or all are different names.</summary>
    public static bool AreSiteRegions(IReadOnlyList<string> regions)
    {
        ArgumentNullException.ThrowIfNull(regions);
        return regions.Count is >= 1 and <= KeyspaceSite.MaxCount
            && (regions.All(string.IsNullOrEmpty) || regions.Where(IsRegion).Distinct().Count() == regions.Count);

        static bool IsRegion(string name) => name.Length is > 0 and <= MaxNameLength
            && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
    }

    private static bool IsLetterOrDigit(char c) => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c);
}
