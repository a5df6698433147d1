using System.Collections.Immutable;
using Quorate.Admin;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Etcd.Door;
using Quorate.Rpc;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Doors;

/// <summary>What the etcd door is told, from what the operator said.</summary>
internal static class EtcdSettings
{
    /// <summary>Makes the door; there always is one.</summary>
    public static RpcServer Make(DoorStart start) =>
        new(Options(start), EtcdApi.With(Admin(start)), start.Host, start.Log);

    private static Administration Admin(DoorStart start) => AdminService.Describe(
        start.Dashboard.Survey,
        (location, isIncremental, stop) =>
            start.Backups.PrepareAsync(location, isIncremental, start.Node.Cluster, stop),
        start.Backups.Encrypts, start.Host, start.Peers);

    private static RpcServerOptions Options(DoorStart start)
    {
        ServerSettings settings = start.Settings;

        // Until the records of members say so.
        ImmutableDictionary<NodeId, MemberRecord> founders = start.Cluster.Founders.ToImmutableDictionary(m => new NodeId(m.Id));
        MemberUrls? Member(NodeId id) =>
            founders.TryGetValue(id, out MemberRecord? member) ? new MemberUrls(member.Name, member.PeerUrls, []) : null;

        return new RpcServerOptions
        {
            Node = start.Node,
            Kinds = start.Kinds,
            Shard = ShardId.First,
            Members = Member,
            QuorateVersion = BuildInfo.Version,
            ElectionTimeout = TimeSpan.FromMilliseconds(settings.ElectionMilliseconds),
            QuotaBytes = Math.Max(0, settings.QuotaBackendBytes),
            WatchProgressInterval = settings.WatchProgressInterval,
            MaxRequestBytes = settings.Door.MaxRequestBytes,
            MaxTxnOps = settings.Door.MaxTxnOps,
            Memory = start.Memory,
            Certificates = start.Certificates,
            Auth = new AuthOptions
            {
                TokenLife = TimeSpan.FromSeconds(settings.Door.AuthTokenSeconds),
                PasswordCost = settings.Door.BcryptCost,
                ProtectsMemberList = settings.Door.ProtectMemberList,
                SignedTokens = settings.Door.Jwt?.Open(),
            },
            MaxStreamsPerConnection = (int)Math.Min(settings.Door.MaxConcurrentStreams, int.MaxValue),
            KeepAliveInterval = settings.Door.KeepAliveInterval,
            KeepAliveTimeout = settings.Door.KeepAliveTimeout,
            RetentionTime = settings.Door.RetentionTime,
            RetentionRevisions = settings.Door.RetentionRevisions,
            HostWhitelist = settings.Door.HostWhitelist,
            Cors = settings.Door.Cors,
            Counters = start.Node.Counters,
            MeasuresCalls = settings.Door.Metrics == "extensive",
            Ports =
            [
                .. Ports(settings.ListenClientUrls, PortRole.Clients),
                .. settings.ReadListens.Select(static listen => DoorTable.Port(listen.Url, level: listen.Level)),
                .. DoorTable.Ports(settings, UrlScheme.Http),
                .. Ports(settings.Door.ListenClientHttpUrls, PortRole.Http),
                .. Ports(settings.Door.ListenMetricsUrls, PortRole.Pages),
            ],
        };
    }

    // localhost and 127.0.0.1 are one port.
    private static IEnumerable<DoorPort> Ports(ImmutableArray<ServerUrl> urls, PortRole role) =>
        urls.DistinctBy(static url => (url.BindAddress, url.IsTls)).Select(url => DoorTable.Port(url, role: role));
}
