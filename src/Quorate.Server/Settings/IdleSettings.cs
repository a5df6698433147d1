using Quorate.Doors.Host;

namespace Quorate.Settings;

/// <summary>Finds settings that have no effect, because of their value or of other settings.</summary>
internal static class IdleSettings
{
    /// <summary>One warning for each.</summary>
    public static IEnumerable<string> Warnings(ServerSettings settings)
    {
        foreach ((SettingKey[] keys, bool isIdle, string reason) in Rules(settings))
        {
            foreach (SettingKey key in keys.Where(key => isIdle && settings.WrittenAs.ContainsKey(key.Flag)))
            {
                yield return $"{settings.Written(key)} has no effect {reason}.";
            }
        }
    }

    private static (SettingKey[] Keys, bool IsIdle, string Reason)[] Rules(ServerSettings settings)
    {
        DoorSettings door = settings.Door;
        bool clientTls = settings.ListenClientUrls.Concat(settings.OtherUrls.SelectMany(static other => other.Urls))
            .Any(static url => url.IsTls);
        bool makesCertificates = settings.ClientTls is { Auto: true, HasFiles: false }
            || settings.PeerTls is { Auto: true, HasFiles: false };
        string Without(SettingKey key) => $"without {settings.Written(key)}";
        return
        [
            ([SettingKeys.QuotaBackendBytes], settings.QuotaBackendBytes < 0,
                "when it is negative. There is no quota, as with 0"),
            ([SettingKeys.QuotaBackendBytes],
                settings.QuotaBackendBytes > 0 && settings.KeyspaceListens.Any(static port => !IsEtcd(port)),
                "on keyspaces of other kinds. It limits only etcd keyspaces"),
            ([SettingKeys.KeyspaceAdvertise], settings.KeyspaceAdvertises.Any(IsEtcd),
                "on http:// and https:// listeners. It applies to Kafka and Redis listeners"),
            ([SettingKeys.CompactHashCheckTime], !settings.CompactHashCheck, Without(SettingKeys.CompactHashCheck)),
            ([SettingKeys.AutoCompactionMode], door.RetentionTime == TimeSpan.Zero && door.RetentionRevisions == 0,
                Without(SettingKeys.AutoCompactionRetention)),
            ([SettingKeys.AdminActions], door.AdminActions && door.ListenAdminUrls.IsEmpty,
                Without(SettingKeys.ListenAdminUrls)),
            ([SettingKeys.AuthTokenTtl], door.Jwt is not null,
                $"on JSON Web Tokens. Set ttl= in {settings.Written(SettingKeys.AuthToken)}"),
            ([SettingKeys.KeepAliveTimeout], door.KeepAliveInterval == TimeSpan.Zero,
                $"while {settings.Written(SettingKeys.KeepAliveInterval)} is 0"),
            ([SettingKeys.TraceAddress, SettingKeys.TraceServiceName, SettingKeys.TraceInstanceId,
                SettingKeys.TraceSamplingRate], !settings.Traces.IsOn, Without(SettingKeys.EnableTraces)),
            ([SettingKeys.SelfSignedCertValidity], !makesCertificates, Without(SettingKeys.AutoTls)),
            ([SettingKeys.TlsMinVersion, SettingKeys.TlsMaxVersion, SettingKeys.CipherSuites],
                !clientTls && !settings.UsesPeerTls, "while no URL uses TLS"),
        ];
    }

    private static bool IsEtcd(KeyspaceListen port) => port.Url.Scheme == UrlScheme.Http;
}
