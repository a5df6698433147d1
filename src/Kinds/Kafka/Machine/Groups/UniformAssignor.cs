using System.Collections.Immutable;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// Balances partitions among members. With equal subscriptions, the members' counts differ by one at most, and the
/// fewest possible partitions move. With unequal ones, a bounded number of passes improves the balance.
/// </summary>
internal static class UniformAssignor
{
    private const int Nobody = -1;
    private const int MaxPasses = 10;

    /// <summary>Returns the index of the owner of each partition of each topic.</summary>
    public static int[][] Assign(SubscribedTopic[] topics, ImmutableArray<GroupPartition>[] previous)
    {
        int[][] owners = [.. topics.Select(static topic => Enumerable.Repeat(Nobody, topic.Partitions).ToArray())];
        if (topics.Length == 0) { return owners; }
        List<(int Index, int Topic)>[] kept = StillValid(topics, previous);
        bool areEqual = Array.TrueForAll(topics, topic => topic.Subscribers.SequenceEqual(topics[0].Subscribers));
        if (areEqual) { TrimToShares(kept, topics[0].Subscribers, topics.Sum(static topic => topic.Partitions)); }
        int[] loads = [.. kept.Select(static partitions => partitions.Count)];
        for (int member = 0; member < kept.Length; member++)
        {
            foreach ((int index, int topic) in kept[member]) { owners[topic][index] = member; }
        }

        // Topics with few subscribers leave little choice, so they go first.
        int[] order = [.. Enumerable.Range(0, topics.Length).OrderBy(topic => topics[topic].Subscribers.Count)];
        foreach (int topic in order) { Fill(topics[topic].Subscribers, owners[topic], loads); }
        bool mayImprove = !areEqual;
        for (int pass = 0; pass < MaxPasses && mayImprove; pass++)
        {
            mayImprove = false;
            foreach (int topic in order) { mayImprove |= Level(topics[topic].Subscribers, owners[topic], loads); }
        }

        return owners;
    }

    private static List<(int Index, int Topic)>[] StillValid(
        SubscribedTopic[] topics, ImmutableArray<GroupPartition>[] previous)
    {
        Dictionary<(string, uint), int> known =
            Enumerable.Range(0, topics.Length).ToDictionary(topic => (topics[topic].Name, topics[topic].Id));
        var kept = new List<(int Index, int Topic)>[previous.Length];
        for (int member = 0; member < kept.Length; member++)
        {
            kept[member] = [];
            foreach ((string name, uint id, int index) in previous[member])
            {
                if (known.TryGetValue((name, id), out int topic) && index >= 0 && index < topics[topic].Partitions
                    && topics[topic].Subscribers.BinarySearch(member) >= 0)
                {
                    kept[member].Add((index, topic));
                }
            }
        }

        return kept;
    }

    // A member gives up its highest indexes, so that it loses a part of each topic instead of whole topics.
    private static void TrimToShares(List<(int Index, int Topic)>[] kept, List<int> members, int partitions)
    {
        (int share, int extra) = Math.DivRem(partitions, members.Count);
        foreach (int member in members.Where(member => kept[member].Count > share))
        {
            int count = extra-- > 0 ? share + 1 : share;
            kept[member].Sort();
            kept[member].RemoveRange(count, kept[member].Count - count);
        }
    }

    private static void Fill(List<int> subscribers, int[] owners, int[] loads)
    {
        if (!owners.Contains(Nobody)) { return; }
        SortedSet<(int Load, int Member)> byLoad = [.. subscribers.Select(member => (loads[member], member))];
        for (int index = 0; index < owners.Length; index++)
        {
            if (owners[index] != Nobody) { continue; }
            owners[index] = byLoad.Min.Member;
            AddLoad(byLoad, loads, owners[index], 1);
        }
    }

    // Moves partitions of one topic from its busiest owners to its least busy subscribers.
    private static bool Level(List<int> subscribers, int[] owners, int[] loads)
    {
        if (owners.Max(member => loads[member]) - subscribers.Min(member => loads[member]) < 2) { return false; }
        Dictionary<int, Stack<int>> owned = Enumerable.Range(0, owners.Length).GroupBy(index => owners[index])
            .ToDictionary(static each => each.Key, static each => new Stack<int>(each));
        SortedSet<(int Load, int Member)> byLoad = [.. subscribers.Select(member => (loads[member], member))];
        while (byLoad.Max.Load - byLoad.Min.Load >= 2)
        {
            (int from, int to) = (byLoad.Max.Member, byLoad.Min.Member);
            if (!owned.TryGetValue(from, out Stack<int>? indexes) || !indexes.TryPop(out int index))
            {
                byLoad.Remove(byLoad.Max);
                continue;
            }

            owners[index] = to;
            AddLoad(byLoad, loads, from, -1);
            AddLoad(byLoad, loads, to, 1);
        }

        return true;
    }

    private static void AddLoad(SortedSet<(int Load, int Member)> byLoad, int[] loads, int member, int change)
    {
        byLoad.Remove((loads[member], member));
        loads[member] += change;
        byLoad.Add((loads[member], member));
    }
}
