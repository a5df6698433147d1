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
