using System.Collections.Immutable;
using System.Net;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Host;

/// <summary>
/// What the settings say of this member: its name, and where peers reach it. The file "told" in the data directory has what they said when the cluster was last
/// told. So a change of the settings is news, an address that <c>member update</c> has set since then stays, and the directory knows whose it is.
/// </summary>
/// <param name="Name">The member's name.</param>
/// <param name="PeerUrls">Empty: the settings do not say it.</param>
/// <param name="IsGiven">They say where in so many words; else it follows from where this member listens.</param>
internal sealed record SelfDescription(string Name, ImmutableArray<string> PeerUrls, bool IsGiven)
{
    private const string FileName = "told";
    private const string Given = "given";

    /// <summary>What the settings say.</summary>
    public static SelfDescription Of(ServerSettings settings)
    {
        bool isGiven = settings.WrittenAs.ContainsKey(SettingKeys.AdvertisePeerUrls.Flag);
        if (isGiven || !settings.ListenPeerUrls.Any(IsWildcard)) { return new(settings.Name, [.. settings.AdvertisePeerUrls.Select(static url => url.Text)], isGiven); }

        // Who listens everywhere has not said where; the list of members may have.
        bool hasList = settings.WrittenAs.ContainsKey(SettingKeys.InitialCluster.Flag);
        return new(settings.Name, [.. settings.InitialCluster.Where(m => hasList && m.Name == settings.Name).Select(static m => m.PeerUrl.Text)], hasList);
    }

    /// <summary>What was told last; null if that is not known.</summary>
    public static SelfDescription? ReadTold(string dataDirectory)
    {
        try
        {
            return File.ReadAllLines(Path.Combine(dataDirectory, FileName)) is [var name, var how, .. var urls] ? new(name, [.. urls], how == Given) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Notes that this was told after that. If a crash undoes it, the cluster's own record is compared with instead.</summary>
    public void WriteTold(string dataDirectory, SelfDescription? before)
    {
        // Settings that have fallen silent take nothing back.
        SelfDescription told = !IsGiven && before is { IsGiven: true } ? before with { Name = Name } : this;
        if (told.Equals(before)) { return; }
        string path = Path.Combine(dataDirectory, FileName);
        try
        {
            File.WriteAllLines(path + ".tmp", [told.Name, told.IsGiven ? Given : "default", .. told.PeerUrls]);
            File.Move(path + ".tmp", path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // As after a crash. A full disk must not keep a member from being ready.
        }
    }

    /// <summary>True if the cluster is to be told where this member is.</summary>
    /// <param name="told">What was told last.</param>
    /// <param name="record">What the cluster knows of this member.</param>
    /// <param name="token">The cluster's, from which the ids of founders come.</param>
    public bool IsNews(SelfDescription? told, MemberRecord record, string token)
    {
        if (PeerUrls.IsEmpty || record.PeerUrls.SequenceEqual(PeerUrls)) { return false; }
        if (record.PeerUrls.IsEmpty) { return true; }
        if (told is not null) { return !told.PeerUrls.SequenceEqual(PeerUrls) && (IsGiven || !told.IsGiven); }

        // Not known: the first release told nothing, and what a member's settings said had no effect once it had joined. But a founder's always agreed with where it was.
        return PeerUrls.Except(record.PeerUrls).Any() && ClusterIdentity.MemberId(record.PeerUrls, token).Value == record.Id;
    }

    /// <inheritdoc/>
    public bool Equals(SelfDescription? other) =>
        other is not null && Name == other.Name && IsGiven == other.IsGiven && PeerUrls.SequenceEqual(other.PeerUrls);

    /// <inheritdoc/>
    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);

    private static bool IsWildcard(ServerUrl url) => url.BindAddress is { Address: var address } && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));
}
