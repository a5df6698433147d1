using Quorate.Core;

namespace Quorate.S3.Door.Upkeep;

/// <summary>What a standby member has of one erasure-coded chunk.</summary>
/// <param name="Number">Its number among the standby members, from 1.</param>
/// <param name="Fragment">The fragment in its file; null without a usable file.</param>
internal readonly record struct StandbyHolder(int Number, int? Fragment);

/// <summary>Spreads the fragments of a chunk over the standby members, without ever losing a distinct one.</summary>
internal static class StandbyFragments
{
    /// <summary>The fragment that a member prefers, and that it never gives up.</summary>
    public static int OwnOf(int number, int fragments) => (number - 1) % fragments;

    /// <summary>
    /// Numbers the holders of a volume, and returns them in order of id. Each keeps its number in the region, unless a
    /// lower one selects the same fragment and another fragment is free.
    /// </summary>
    public static IEnumerable<(NodeId Node, int Number)> Number(IEnumerable<MemberTraits> holders, int fragments)
    {
        MemberTraits[] all = [.. holders.Distinct().OrderBy(static one => one.StandbyNumber)];
        var free = new Queue<int>(
            Enumerable.Range(0, fragments).Except(all.Select(one => OwnOf(one.StandbyNumber, fragments))));
        HashSet<int> taken = [];
        List<(NodeId Node, int Number)> numbered = [];
        foreach (MemberTraits holder in all)
        {
            bool keeps = taken.Add(OwnOf(holder.StandbyNumber, fragments)) || free.Count == 0;
            numbered.Add((holder.Node, keeps ? holder.StandbyNumber : free.Dequeue() + 1));
        }

        return numbered.OrderBy(static one => one.Node);
    }

    /// <summary>The fragment that a member should have. It gives one up only to a member that will keep it.</summary>
    public static int Choose(StandbyHolder member, StandbyHolder[] all, int fragments)
    {
        int own = OwnOf(member.Number, fragments);
        if (member.Fragment is { } held && (held == own || !all.Any(other => other.Fragment == held
            && (other.Number < member.Number || OwnOf(other.Number, fragments) == held))))
        {
            return held;
        }

        return Enumerable.Range(0, fragments).Prepend(own)
            .FirstOrDefault(fragment => all.All(other => other.Fragment != fragment), own);
    }

    /// <summary>True if every member has the fragment that it should have.</summary>
    public static bool IsSettled(StandbyHolder[] all, int fragments) =>
        all.All(member => member.Fragment == Choose(member, all, fragments));
}
