namespace Quorate.Settings;

/// <summary>What is wrong with the members that a server is told of. Looks at nothing but the settings.</summary>
internal static class ClusterRules
{
    /// <summary>The maximum number of members in <c>--initial-cluster</c>.</summary>
    public const int MaxFounders = 9;

    /// <summary>What is wrong, in the operator's words.</summary>
    public static IEnumerable<string> Problems(ServerSettings settings)
    {
        string cluster = settings.Written(SettingKeys.InitialCluster);

        // A founder that returns as a standby member still has the list in its settings, and can only join.
        if (!settings.Join.IsEmpty && !settings.Standby
            && settings.WrittenAs.ContainsKey(SettingKeys.InitialCluster.Flag))
        {
            yield return $"{settings.Written(SettingKeys.Join)} and {cluster} cannot be combined. "
                + "Use the first to join a running cluster, or the second to found one.";
        }

        if (settings.Standby && settings.Join.IsEmpty)
        {
            yield return $"{settings.Written(SettingKeys.Standby)} needs --join, because a standby member joins a "
                + "running cluster. Add --join with the client URL of a member.";
        }

        foreach (string problem in StatefulSetProblems(settings)) { yield return problem; }
        foreach (IGrouping<string, InitialMember> same in settings.InitialCluster.GroupBy(m => m.PeerUrl.Text).Where(g => g.Count() > 1))
        {
            yield return $"{cluster} assigns {same.Key} to {string.Join(" and ", same.Select(m => m.Name))}. "
                + "List each peer address once.";
        }

        if (settings.InitialCluster.IsEmpty) { yield break; } // It could not be read: that was said already.
        string[] own = [.. settings.InitialCluster.Where(m => m.Name == settings.Name).Select(m => m.PeerUrl.Text).Order(StringComparer.Ordinal)];
        string[] advertised = [.. settings.AdvertisePeerUrls.Select(u => u.Text).Distinct().Order(StringComparer.Ordinal)];
        // What a joining member is to be told is printed by etcdctl, with URLs that may have changed since; a founder's id is made of all its URLs.
        bool agree = settings.InitialClusterState == "existing" ? advertised.Length == 0 || own.Contains(settings.AdvertisePeerUrls[0].Text) : own.SequenceEqual(advertised);
        if (own.Length == 0)
        {
            yield return $"{settings.Written(SettingKeys.Name)} is '{settings.Name}', which is not in {cluster}. "
                + $"Use one of {string.Join(", ", settings.InitialCluster.Select(m => m.Name).Distinct())}.";
        }
        else if (advertised.Length > 0 && !agree)
        {
            SettingKey source = settings.WrittenAs.ContainsKey(SettingKeys.AdvertisePeerUrls.Flag)
                ? SettingKeys.AdvertisePeerUrls
                : SettingKeys.ListenPeerUrls;
            yield return $"{settings.Written(source)} gives this member the address {string.Join(',', advertised)}, "
                + $"but {cluster} has {string.Join(',', own.Select(url => $"{settings.Name}={url}"))}. Make them "
                + "equal, or set --initial-advertise-peer-urls to the address at which peers reach this member.";
        }

        if (settings.InitialCluster.Select(m => m.Name).Distinct().Count() is > MaxFounders and var members)
        {
            yield return $"{cluster} has {members} members, but the maximum is {MaxFounders}. "
                + "Start with 3 or 5 members.";
        }
    }

    private static IEnumerable<string> StatefulSetProblems(ServerSettings settings)
    {
        string replicas = settings.Written(SettingKeys.StatefulSetReplicas);
        if (settings.StatefulSetReplicas == 0)
        {
            if (settings.StatefulSetFormerReplicas == 0) { yield break; }
            yield return $"{settings.Written(SettingKeys.StatefulSetFormerReplicas)} needs {replicas}.";
            yield break;
        }

        foreach (SettingKey key in (SettingKey[])[SettingKeys.InitialCluster, SettingKeys.Join])
        {
            if (!settings.WrittenAs.ContainsKey(key.Flag)) { continue; }
            yield return $"{replicas} and {settings.Written(key)} cannot be combined. "
                + "The pods of a StatefulSet find each other by their names, so remove the second.";
        }

        if (settings.AdvertisePeerUrls is [var own, ..] && PodAddresses.Of(own) is null)
        {
            yield return $"{replicas} needs the pod's DNS name in {settings.Written(SettingKeys.AdvertisePeerUrls)}, "
                + $"for example {PodAddresses.Example}.";
        }

        if (settings.PeerTls is { Auto: true, HasFiles: false })
        {
            yield return $"{replicas} and {settings.Written(SettingKeys.PeerAutoTls)} cannot be combined. "
                + "Give the pods a certificate from one certificate authority.";
        }
    }
}
