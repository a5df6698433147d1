namespace Quorate.Backup;

/// <summary>
/// Chooses the packs that a backup no longer refers to, although it needs some of their rows. It copies those rows
/// again. This bounds the open files and the dead rows of a restore.
/// </summary>
internal static class PackRetirement
{
    private const int MaxLargeGenerations = 64;
    private const int MergedAtOnce = 4;
    private const int MinSmallBytes = 1024;

    /// <summary>Returns the packs of the last backup that the next one may use.</summary>
    public static IEnumerable<Pack> Keep(IReadOnlyCollection<Pack> packs)
    {
        long live = packs.Sum(static pack => pack.LiveBytes);
        long smallBytes = Math.Max(MinSmallBytes, live / 256);
        long budget = 5 * smallBytes;
        List<(ulong Id, long Bytes)> generations =
        [
            .. packs.GroupBy(static pack => pack.Generation)
                .Select(static group => (group.Key, Bytes: group.Sum(static pack => pack.LiveBytes)))
                .OrderBy(static one => one.Bytes),
        ];
        int small = generations.Count(one => one.Bytes < smallBytes);

        // The two smallest large generations have at most a 32nd of the rows.
        List<(ulong Id, long Bytes)> merged = generations.Count - small > MaxLargeGenerations
            ? generations[small..(small + 2)]
            : generations[..CountSimilar(generations[..small], budget)];
        budget -= merged.Sum(static one => one.Bytes);

        // The sparsest packs go while over a third of all bytes are dead. From a half on, the budget does not count.
        var kept = new Queue<Pack>(packs.Where(pack => !merged.Exists(one => one.Id == pack.Generation))
            .OrderBy(static pack => (double)pack.LiveBytes / pack.Bytes));
        for (long dead = kept.Sum(static pack => pack.Bytes - pack.LiveBytes); dead > (budget > 0 ? live / 2 : live);)
        {
            Pack sparse = kept.Dequeue();
            (dead, budget) = (dead - sparse.Bytes + sparse.LiveBytes, budget - sparse.LiveBytes);
        }

        return kept.OrderBy(static pack => pack.Number);
    }

    // A merge triples the generation of each row, so a row is copied only a few times before its generation is large.
    private static int CountSimilar(List<(ulong Id, long Bytes)> ascending, long budget)
    {
        (int count, long sum) = (0, 0);
        foreach ((int index, (_, long bytes)) in ascending.Index())
        {
            sum += bytes;
            if (index + 1 >= MergedAtOnce && sum >= 3 * bytes && sum <= budget) { count = index + 1; }
        }

        return count;
    }
}
