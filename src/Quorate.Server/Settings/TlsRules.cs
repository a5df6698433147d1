using System.Collections.Immutable;

namespace Quorate.Settings;

/// <summary>What is wrong, or worth a word, in the settings of TLS. Looks at nothing but the settings.</summary>
internal static class TlsRules
{
    /// <summary>What is wrong, in the operator's words.</summary>
    public static IEnumerable<string> Problems(ServerSettings settings) =>
    [
        .. SideProblems(settings, settings.ClientTls, TlsSettingKeys.Client, settings.ListenClientUrls),
        .. SideProblems(settings, settings.PeerTls, TlsSettingKeys.Peer, settings.PeerUrls),
        .. PeerProblems(settings),
        .. VersionProblems(settings),
    ];

    /// <summary>What the operator should know and may want so.</summary>
    public static IEnumerable<string> Warnings(ServerSettings settings)
    {
        foreach ((TlsSettings tls, TlsSettingKeys keys, ImmutableArray<ServerUrl> urls) in new[]
        {
            (settings.ClientTls, TlsSettingKeys.Client, settings.ListenClientUrls), (settings.PeerTls, TlsSettingKeys.Peer, settings.ListenPeerUrls),
        })
        {
            if (tls.HasFiles && tls.Auto)
            {
                yield return $"{settings.Written(keys.Auto)} has no effect, because "
                    + $"{settings.Written(keys.CertFile)} is set.";
            }

            if (tls.HasFiles || tls.Auto || tls.RequiresClientCertificate)
            {
                foreach (ServerUrl url in urls.Where(u => !u.IsTls))
                {
                    yield return Unencrypted(settings.Written(keys.Listen), url);
                }
            }
        }

        bool protectsClients = settings.ClientTls.HasFiles || settings.ClientTls.Auto
            || settings.ClientTls.RequiresClientCertificate;
        (SettingKey Key, ServerUrl Url)[] own =
        [
            .. settings.ReadListens.Select(static r => (SettingKeys.ReadListen, r.Url)),
            .. settings.KeyspacePorts.Select(static k => (k.Key, k.Url)),
        ];
        foreach ((SettingKey key, ServerUrl open) in own.Where(port => protectsClients && !port.Url.IsTls))
        {
            yield return Unencrypted(settings.Written(key), open);
        }

        if (settings.UsesPeerTls && settings.PeerTls is { Auto: true, HasFiles: false })
        {
            yield return $"{settings.Written(SettingKeys.PeerAutoTls)} encrypts peer connections but does not "
                + "authenticate them. Anyone who can reach the peer port can act as a member.";
        }
        else if (settings.UsesPeerTls && !settings.PeerTls.RequiresClientCertificate)
        {
            yield return "Incoming peer connections are not authenticated. To require certificates, set "
                + $"{settings.Written(SettingKeys.PeerClientCertAuth)} and --peer-trusted-ca-file.";
        }
    }

    /// <summary>Returns the error for a TLS address of a server that has no certificate.</summary>
    public static string NoCertificate(ServerSettings settings, SettingKey key, ServerUrl url, TlsSettingKeys keys) =>
        $"{settings.Written(key)} has '{url}', but there is no certificate. Set {settings.Written(keys.CertFile)} and "
        + $"{settings.Written(keys.KeyFile)} ('quorate cert' creates the files), or {settings.Written(keys.Auto)}.";

    private static string Unencrypted(string name, ServerUrl url) =>
        $"{name} has {url}, which is not encrypted and requires no certificates, although TLS is configured. "
        + $"To use TLS there, change the scheme to {url.Scheme.Tls}://.";

    private static IEnumerable<string> SideProblems(
        ServerSettings settings, TlsSettings tls, TlsSettingKeys keys, ImmutableArray<ServerUrl> urls)
    {
        string cert = settings.Written(keys.CertFile);
        string key = settings.Written(keys.KeyFile);
        string ca = settings.Written(keys.TrustedCaFile);
        if (tls.CertFile.Length > 0 != tls.KeyFile.Length > 0)
        {
            (string given, string missing) = tls.KeyFile.Length == 0 ? (cert, key) : (key, cert);
            yield return $"{given} is set without {missing}. Set both.";
        }
        else if (!tls.HasFiles && !tls.Auto && urls.FirstOrDefault(u => u.IsTls) is { } url)
        {
            bool isOfMember = !settings.Listeners.Any(listener => listener.Url == url)
                && settings.WrittenAs.ContainsKey(SettingKeys.InitialCluster.Flag);
            yield return NoCertificate(settings, isOfMember ? SettingKeys.InitialCluster : keys.Listen, url, keys);
        }

        if (tls.CallerCertFile.Length > 0 != tls.CallerKeyFile.Length > 0)
        {
            (SettingKey given, SettingKey missing) = tls.CallerKeyFile.Length == 0 ? (keys.CallerCertFile!, keys.CallerKeyFile!) : (keys.CallerKeyFile!, keys.CallerCertFile!);
            yield return $"{settings.Written(given)} is set without {settings.Written(missing)}. Set both.";
        }
        else if (tls.CallerCertFile.Length > 0 && !tls.HasFiles)
        {
            yield return $"{settings.Written(keys.CallerCertFile!)} is set without {cert}. Set both, because "
                + "incoming connections also need a certificate.";
        }

        if (tls.CertAuth && tls.TrustedCaFile.Length == 0)
        {
            yield return $"{settings.Written(keys.CertAuth)} is set without {ca}. Set both, because the server never "
                + "uses the system's certificate authorities.";
        }

        // What limits whose certificates are taken would be silence if nobody is asked for one.
        (SettingKey? Key, bool IsGiven)[] limits =
            [(keys.CrlFile, tls.CrlFile.Length > 0), (keys.AllowedCn, !tls.AllowedNames.IsEmpty), (keys.AllowedHostname, !tls.AllowedHostnames.IsEmpty)];
        foreach ((SettingKey? limit, bool _) in limits.Where(l => l.IsGiven && !tls.RequiresClientCertificate))
        {
            yield return $"{settings.Written(limit!)} is set, but connections need no certificate. Set {ca} too.";
        }

        if (!tls.AllowedNames.IsEmpty && !tls.AllowedHostnames.IsEmpty)
        {
            yield return $"{settings.Written(keys.AllowedCn!)} and {settings.Written(keys.AllowedHostname)} "
                + "cannot be combined. Remove one.";
        }
    }

    private static IEnumerable<string> PeerProblems(ServerSettings settings)
    {
        if (settings.UsesPeerTls && settings.InitialCluster.Length > 1 && settings.PeerTls is { HasFiles: true, TrustedCaFile: "" })
        {
            yield return $"{settings.Written(SettingKeys.PeerCertFile)} is set without "
                + $"{settings.Written(SettingKeys.PeerTrustedCaFile)}. Set both, so that this member can verify "
                + "the certificates of the others.";
        }

        // Others would call this member in another way than it listens.
        if (settings.AdvertisePeerUrls.FirstOrDefault(u => settings.ListenPeerUrls.All(l => l.IsTls != u.IsTls)) is { } url && !settings.ListenPeerUrls.IsEmpty)
        {
            yield return $"{settings.Written(SettingKeys.AdvertisePeerUrls)} has {url}, " +
                $"but {settings.Written(SettingKeys.ListenPeerUrls)} is {settings.ListenPeerUrls[0]}. " +
                "Use http:// for both or https:// for both.";
        }
    }

    private static IEnumerable<string> VersionProblems(ServerSettings settings)
    {
        string min = settings.Written(SettingKeys.TlsMinVersion);
        string max = settings.Written(SettingKeys.TlsMaxVersion);
        if (settings is { TlsMinVersion: "TLS1.3", TlsMaxVersion: "TLS1.2" })
        {
            yield return $"{min} is TLS1.3, which is above {max} (TLS1.2). Change one of them.";
        }

        string suites = settings.Written(SettingKeys.CipherSuites);
        foreach (string name in settings.CipherSuites.Where(s => TlsNames.Suite(s) is null))
        {
            yield return $"{suites} has '{name}', which is not a cipher suite of TLS 1.2. "
                + "Use IANA names such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256.";
        }

        if (!settings.CipherSuites.IsEmpty && settings.TlsMinVersion == "TLS1.3")
        {
            yield return $"{suites} is set, but {min} is TLS1.3, whose suites are not configurable. Remove one.";
        }
    }
}
