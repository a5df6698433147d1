using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Settings of a server that may have run before. What describes the birth of a cluster (its members, token and state) counts only while
/// the data directory is empty, as in etcd: from then on the directory says who this member is, and nothing that is wrong with them is a problem.
/// </summary>
internal static class MemberSettings
{
    private static readonly ImmutableArray<SettingKey> OfBirth =
        [SettingKeys.InitialCluster, SettingKeys.InitialClusterToken, SettingKeys.InitialClusterState];

    /// <summary>Builds them as <see cref="SettingsBuilder.Build"/> does.</summary>
    /// <param name="defaults">Of the verb.</param>
    /// <param name="problems">Gets everything that is wrong.</param>
    /// <param name="sources">The strongest first.</param>
    public static ServerSettings Build(SettingsDefaults defaults, List<string> problems, params ImmutableArray<IEnumerable<RawSetting>> sources)
    {
        var atBirth = new List<string>();
        ServerSettings settings = SettingsBuilder.Build(defaults, atBirth, [.. sources]);
        if (PlacesOf(settings).FirstOrDefault(place => HoldsMember(place, isOwn: place == settings.DataDir)) is not { } directory)
        {
            // A settings file keeps the way in which its member first entered. A stronger source may name the other
            // way into a running cluster, but never turns a join into the founding of a second cluster.
            (int join, int list) = (RankOf(SettingKeys.Join), RankOf(SettingKeys.InitialCluster));
            if (!settings.Join.IsEmpty && !settings.Standby && list < sources.Length
                && (join < list || (list < join && settings.InitialClusterState == "existing")))
            {
                SettingKey weaker = join < list ? SettingKeys.InitialCluster : SettingKeys.Join;
                return SettingsBuilder.Build(
                    defaults, problems, [.. sources.Select(source => source.Where(raw => raw.Key != weaker))]);
            }

            problems.AddRange(atBirth);
            return settings;
        }

        RawSetting exists = new(SettingKeys.InitialClusterState, "existing", settings.Written(SettingKeys.DataDir));
        ServerSettings without = SettingsBuilder.Build(defaults, problems, [[exists], .. sources.Select(static source => source.Where(static raw => !OfBirth.Contains(raw.Key)))]);

        // The list still tells where others may be found, though not by TLS if this member has none; and whom it trusts there is judged as ever.
        bool hasTls = settings.PeerTls.HasFiles || settings.PeerTls.Auto;
        settings = (atBirth.Count == 0 ? settings : without) with
        {
            DataDir = directory,
            InitialCluster = [.. settings.InitialCluster.Where(m => hasTls || !m.PeerUrl.IsTls)],
            WrittenAs = settings.WrittenAs,
            Values = settings.Values.SetItem(SettingKeys.DataDir.Flag, directory),
        };
        problems.AddRange([.. TlsRules.Problems(settings).Except(problems)]);
        return settings;

        int RankOf(SettingKey key) => sources.TakeWhile(source => source.All(raw => raw.Key != key)).Count();
    }

    // If no directory is named, the verb's own is looked at first, and then that of the other verb: what one has made, the other finds.
    private static ImmutableArray<string> PlacesOf(ServerSettings settings) =>
        settings.WrittenAs.ContainsKey(SettingKeys.DataDir.Flag)
            ? [settings.DataDir]
            : [settings.DataDir, settings.Name + SettingsDefaults.Start.DataDirSuffix, settings.Name + SettingsDefaults.Etcd.DataDirSuffix];

    private static bool HoldsMember(string directory, bool isOwn)
    {
        try
        {
            return Directory.Exists(directory) && NodeCore.OwnerOf(new RealFileSystem(directory)) is not null;
        }
        catch (Exception e) when (e is CorruptFileException or IOException or UnauthorizedAccessException)
        {
            return isOwn; // Somebody's: the start says what is wrong with it. What another verb would use is no matter of this one.
        }
    }
}
