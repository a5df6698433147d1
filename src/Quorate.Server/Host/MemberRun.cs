using System.Collections.Immutable;

namespace Quorate.Host;

/// <summary>
/// One start of a member. The member counts its starts in its data directory and its peers remember the latest, so a
/// directory whose last run is not the one that the peers know is a copy that has been left behind.
/// </summary>
/// <param name="Number">Grows with each start.</param>
/// <param name="Token">A random number that distinguishes two copies that have counted equally far.</param>
/// <param name="PeerUrls">The peer URLs of the member during this run.</param>
internal sealed record MemberRun(ulong Number, ulong Token, ImmutableArray<string> PeerUrls)
{
    /// <summary>No run is on record.</summary>
    public static readonly MemberRun None = new(0, 0, []);

    /// <summary>True if a directory whose last run is <paramref name="own"/> has not seen this run.</summary>
    public bool Supersedes(MemberRun own) => Number > own.Number || (Number == own.Number && Token != own.Token);
}
