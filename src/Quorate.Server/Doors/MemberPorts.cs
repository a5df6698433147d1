using System.Collections.Immutable;
using Quorate.Doors.Aws;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using static Quorate.FrontDoors.Etcd.Protos.MemberPort.Types;

namespace Quorate.Doors;

/// <summary>Describes a server's ports for the list of what anonymous clients can use.</summary>
internal static class MemberPorts
{
    /// <summary>Every address that the server listens on, once for each of its keyspaces.</summary>
    public static ImmutableArray<MemberPort> Of(ServerSettings settings) =>
    [
        .. from listener in settings.Listeners
           from listen in settings.KeyspaceListens.Where(one => one.Url == listener.Url).DefaultIfEmpty()
           select Describe(settings, listener.Key, listener.Url, listen?.Keyspace ?? ""),
    ];

    private static MemberPort Describe(ServerSettings settings, SettingKey key, ServerUrl url, string keyspace)
    {
        (Purpose purpose, string title) = key == SettingKeys.ListenPeerUrls ? (Purpose.Peer, "peer")
            : key == SettingKeys.ListenMetricsUrls ? (Purpose.Metrics, "metrics")
            : key == SettingKeys.ListenAdminUrls ? (Purpose.Dashboard, "console")
            : key == SettingKeys.ListenClientHttpUrls ? (Purpose.Client, "HTTP")
            : key == SettingKeys.ReadListen ? (Purpose.Client, "read")
            : keyspace.Length == 0 ? (Purpose.Client, "client")
            : url.Scheme == AwsDoor.Scheme ? (Purpose.Client, $"AWS ({keyspace})")
            : url.Scheme == DoorTable.RegistryScheme ? (Purpose.Client, "schema registry")
            : (Purpose.Client, DoorTable.Kinds.Find(url.Scheme)?.Title ?? "keyspace");
        TlsSettings tls = purpose == Purpose.Peer ? settings.PeerTls : settings.ClientTls;
        return new MemberPort
        {
            Purpose = purpose,
            Title = title,
            Url = url.Text,
            Flag = "--" + key.Flag,
            Keyspace = keyspace,
            TlsScheme = url.Scheme.Tls,
            Loopback = url.IsLoopback,
            Tls = url.IsTls,
            RequiresCertificate = url.IsTls && tls.RequiresClientCertificate,
        };
    }
}
