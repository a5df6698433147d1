using System.Collections.Immutable;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using static Quorate.FrontDoors.Etcd.Protos.MemberPort.Types;

namespace Quorate.Doors;

/// <summary>Describes a server's ports for the list of what anonymous clients can use.</summary>
internal static class MemberPorts
{
    /// <summary>Every address that the server listens on.</summary>
    public static ImmutableArray<MemberPort> Of(ServerSettings settings) =>
        [.. settings.Listeners.Select(listener => Describe(settings, listener.Key, listener.Url))];

    private static MemberPort Describe(ServerSettings settings, SettingKey key, ServerUrl url)
    {
        string keyspace = settings.KeyspaceListens.FirstOrDefault(listen => listen.Url == url)?.Keyspace ?? "";
        (Role role, string title) = key == SettingKeys.ListenPeerUrls ? (Role.Peer, "peer")
            : key == SettingKeys.ListenMetricsUrls ? (Role.Metrics, "metrics")
            : key == SettingKeys.ListenAdminUrls ? (Role.Dashboard, "dashboard")
            : key == SettingKeys.ListenClientHttpUrls ? (Role.Client, "HTTP")
            : key == SettingKeys.ReadListen ? (Role.Client, "read")
            : (Role.Client, DoorTable.Kinds.Find(url.Scheme)?.Title ?? (keyspace.Length > 0 ? "keyspace" : "client"));
        TlsSettings tls = role == Role.Peer ? settings.PeerTls : settings.ClientTls;
        return new MemberPort
        {
            Role = role,
            Title = title,
            Url = url.Text,
            Flag = "--" + key.Flag,
            Keyspace = keyspace,
            TlsScheme = url.Scheme.Tls,
            Loopback = url.IsLoopback,
            Tls = url.IsTls,
            RequiresCertificate = url.IsTls && tls.AsksCallers,
        };
    }
}
