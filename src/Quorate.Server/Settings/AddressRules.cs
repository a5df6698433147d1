using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Settings;

/// <summary>What is wrong, or worth a word, in the addresses that a server listens on and tells others. Looks at nothing but the settings.</summary>
internal static class AddressRules
{
    /// <summary>What is wrong, in the operator's words.</summary>
    public static IEnumerable<string> Problems(ServerSettings settings)
    {
        var taken = new List<(SettingKey Key, ServerUrl Url)>();
        foreach ((SettingKey key, ServerUrl url) in settings.Listeners)
        {
            if (url.BindAddress is null)
            {
                yield return $"{settings.Written(key)} has '{url}', but a server cannot listen on a host name. "
                    + "Use localhost, an IP address of this machine, or 0.0.0.0 for all interfaces.";
            }

            if (!url.IsLoopback && !url.IsTls && !settings.AllowPlaintext)
            {
                yield return $"{settings.Written(key)} has '{url}', which other machines can reach without "
                    + $"encryption. Use {url.Scheme.Tls}:// with a certificate, or add --allow-plaintext if you trust "
                    + "the network.";
            }

            if (taken.FirstOrDefault(t => Excludes(t, (key, url))) is { Key: { } other } first)
            {
                yield return $"{settings.Written(key)} has '{url}', whose port is also used by "
                    + $"{settings.Written(other)} ('{first.Url}'). Give each listener its own port.";
            }

            taken.Add((key, url));
        }

        if (settings.ListenPeerUrls.Select(u => u.IsTls).Distinct().Count() > 1)
        {
            yield return $"{settings.Written(SettingKeys.ListenPeerUrls)} mixes http:// and https://. "
                + "Use the same scheme for all peer addresses.";
        }

        (SettingKey Key, ImmutableArray<ServerUrl> Urls, ImmutableArray<ServerUrl> Listen)[] advertised =
        [
            (SettingKeys.AdvertiseClientUrls, settings.AdvertiseClientUrls, settings.ListenClientUrls),
            (SettingKeys.AdvertisePeerUrls, settings.AdvertisePeerUrls, settings.ListenPeerUrls),
            (SettingKeys.InitialCluster, [.. settings.InitialCluster.Where(m => m.Name != settings.Name).Select(m => m.PeerUrl)], []),
        ];
        foreach ((SettingKey key, ImmutableArray<ServerUrl> urls, ImmutableArray<ServerUrl> listen) in advertised)
        {
            foreach (ServerUrl url in urls.Where(u => u.IsWildcard))
            {
                yield return $"{settings.Written(key)} has '{url}', but {url.Host} is valid only for listening. "
                    + $"Use an address at which others can reach {(listen.IsEmpty ? "that" : "this")} machine.";
            }

            if (urls.FirstOrDefault(u => u.Port == 0) is { } open && !listen.Any(u => u.Port == 0))
            {
                yield return $"{settings.Written(key)} has '{open}', but port 0 is valid only for listening. "
                    + "Use the port on which the member listens.";
            }
        }
    }

    /// <summary>What the operator should know and may want so: what others are told if nobody has said what to tell them.</summary>
    public static IEnumerable<string> Warnings(ServerSettings settings)
    {
        if (settings.WrittenAs.ContainsKey(SettingKeys.AdvertiseClientUrls.Flag) || settings.ListenClientUrls.FirstOrDefault(u => u.IsWildcard) is not { } listen) { yield break; }
        yield return $"This member advertises {string.Join(", ", settings.AdvertiseClientUrls)} to clients, because "
            + $"{settings.Written(SettingKeys.ListenClientUrls)} has {listen}. "
            + "If clients reach this machine at another address, set --advertise-client-urls.";
    }

    // One setting may name an address twice, as localhost and 127.0.0.1: it is listened on once.
    private static bool Excludes((SettingKey Key, ServerUrl Url) a, (SettingKey Key, ServerUrl Url) b) =>
        a.Url.BindAddress is { Port: > 0 } one && b.Url.BindAddress is { } other && one.Port == other.Port
        && !(a.Key == b.Key && a.Key != SettingKeys.KeyspaceListen && one.Equals(other) && a.Url.IsTls == b.Url.IsTls)
        && (one.Address.Equals(other.Address) || Covers(one.Address, other.Address) || Covers(other.Address, one.Address));

    // [::] hears IPv4 too.
    private static bool Covers(IPAddress wildcard, IPAddress address) =>
        wildcard.Equals(IPAddress.IPv6Any) || (wildcard.Equals(IPAddress.Any) && address.AddressFamily == AddressFamily.InterNetwork);
}
