using System.Collections.Frozen;
using System.Collections.Immutable;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.FrontDoors.Etcd;

/// <summary>One unary RPC: where it is, over gRPC and over JSON, and what serves it.</summary>
/// <param name="Path"><c>/package.Service/Method</c>.</param>
/// <param name="JsonPath">The gateway's path; null if it has none.</param>
/// <param name="Access">Who may call it.</param>
/// <param name="Parser">Reads the request.</param>
/// <param name="Handler">Serves it; takes the message that <paramref name="Parser"/> made.</param>
internal sealed record EtcdRpc(
    string Path,
    string? JsonPath,
    EtcdAccess Access,
    MessageParser Parser,
    Func<EtcdService, IMessage, EtcdCall, ValueTask<EtcdResult>> Handler)
{
    /// <summary>The request's type, for reading JSON. It is slow to build, so a start must not use it.</summary>
    public MessageDescriptor RequestType => Parser.ParseFrom(ByteString.Empty).Descriptor;

    /// <summary>An older path of the gateway that is served too; null if there is none.</summary>
    public string? OldJsonPath { get; init; }

    /// <summary>Which of its requests take the direct path; see <see cref="DirectRequests"/>.</summary>
    public DirectForm Direct { get; init; }

    /// <summary>Who may send that request, if some may be sent by more than <see cref="Access"/> says.</summary>
    public Func<IMessage, EtcdAccess>? AccessOf { get; init; }

    /// <summary>True if it is served without a quorum, and so accepts a password in place of a token.</summary>
    public bool NeedsNoQuorum { get; init; }

    /// <summary>True if it changes nothing, so that a member may send it to another one again.</summary>
    public bool OnlyReads { get; init; }

    /// <summary>True if it concerns the member that is called, so that it is never forwarded.</summary>
    public bool IsOfOneMember { get; init; }
}

/// <summary>One RPC with a stream of responses, and perhaps of requests.</summary>
/// <param name="Path"><c>/package.Service/Method</c>.</param>
/// <param name="JsonPath">The gateway's path; null if it has none.</param>
/// <param name="Access">Who may call it.</param>
/// <param name="Parser">Reads a request.</param>
/// <param name="Handler">Serves it until it returns: null if all went well. Half-close by the caller does not stop it, the call's token does.</param>
internal sealed record EtcdStreamRpc(
    string Path,
    string? JsonPath,
    EtcdAccess Access,
    MessageParser Parser,
    Func<EtcdService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> Handler)
{
    /// <inheritdoc cref="EtcdRpc.RequestType"/>
    public MessageDescriptor RequestType => Parser.ParseFrom(ByteString.Empty).Descriptor;

    /// <summary>True if a call with <c>hasleader</c> may begin during an election.</summary>
    public bool BeginsInElection { get; init; }

    /// <summary>True if a learner serves it.</summary>
    public bool AllowedOnLearner { get; init; }

    /// <inheritdoc cref="EtcdRpc.NeedsNoQuorum"/>
    public bool NeedsNoQuorum { get; init; }

    /// <inheritdoc cref="EtcdRpc.IsOfOneMember"/>
    public bool IsOfOneMember { get; init; }

    /// <summary>True if a member may send it again. What most streams begin ends with them.</summary>
    public bool IsRepeatable { get; init; } = true;

    /// <summary>Makes of a response the message that it stands for, if it was encoded beforehand.</summary>
    public Func<IMessage, IMessage> Decoded { get; init; } = static response => response;
}

/// <summary>The RPCs that <see cref="EtcdService"/> serves itself. To add one, add a line and a method.</summary>
internal static class EtcdRpcs
{
    /// <summary>By which backups are made.</summary>
    public const string Snapshot = "/etcdserverpb.Maintenance/Snapshot";

    public static readonly ImmutableArray<EtcdRpc> Calls =
    [
        Unary("/etcdserverpb.KV/Range", "/v3/kv/range", EtcdAccess.ByRequest, RangeRequest.Parser,
            static (s, r, c) => s.Range(r, c)) with { Direct = DirectForm.Range, OnlyReads = true },
        Unary("/etcdserverpb.KV/Put", "/v3/kv/put", EtcdAccess.ByRequest, PutRequest.Parser, static (s, r, c) => s.Put(r, c)) with
        {
            Direct = DirectForm.Put,
        },
        Unary("/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", EtcdAccess.ByRequest, DeleteRangeRequest.Parser,
            static (s, r, c) => s.DeleteRange(r, c)),
        Unary("/etcdserverpb.KV/Txn", "/v3/kv/txn", EtcdAccess.ByRequest, TxnRequest.Parser, static (s, r, c) => s.Txn(r, c)) with
        {
            Direct = DirectForm.Txn,
        },
        Unary("/etcdserverpb.KV/Compact", "/v3/kv/compaction", EtcdAccess.ByRequest, CompactionRequest.Parser,
            static (s, r, c) => s.Compact(r, c)),
        Unary("/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", EtcdAccess.ByRequest, LeaseGrantRequest.Parser,
            static (s, r, c) => s.LeaseGrant(r, c)),
        Unary("/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke", EtcdAccess.ByRequest, LeaseRevokeRequest.Parser,
            static (s, r, c) => s.LeaseRevoke(r, c)) with { OldJsonPath = "/v3/kv/lease/revoke" },
        Unary("/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive", EtcdAccess.ByRequest,
            LeaseTimeToLiveRequest.Parser, static (s, r, c) => s.LeaseTimeToLive(r, c)) with
        {
            OldJsonPath = "/v3/kv/lease/timetolive",
            OnlyReads = true,
        },
        Unary("/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", EtcdAccess.ByRequest, LeaseLeasesRequest.Parser,
            static (s, r, c) => s.LeaseLeases(r, c)) with { OldJsonPath = "/v3/kv/lease/leases", OnlyReads = true },
        Unary("/v3lockpb.Lock/Lock", "/v3/lock/lock", EtcdAccess.ByRequest, LockRequest.Parser, static (s, r, c) => s.Lock(r, c)),
        Unary("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", EtcdAccess.ByRequest, UnlockRequest.Parser, static (s, r, c) => s.Unlock(r, c)),
        Unary("/v3electionpb.Election/Campaign", "/v3/election/campaign", EtcdAccess.ByRequest, CampaignRequest.Parser,
            static (s, r, c) => s.Campaign(r, c)),
        Unary("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", EtcdAccess.ByRequest, ProclaimRequest.Parser,
            static (s, r, c) => s.Proclaim(r, c)),
        Unary("/v3electionpb.Election/Leader", "/v3/election/leader", EtcdAccess.ByRequest, LeaderRequest.Parser,
            static (s, r, c) => s.Leader(r, c)) with { OnlyReads = true },
        Unary("/v3electionpb.Election/Resign", "/v3/election/resign", EtcdAccess.ByRequest, ResignRequest.Parser, static (s, r, c) => s.Resign(r, c)),
        Unary("/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", EtcdAccess.AnyUser, StatusRequest.Parser,
            static (s, r, c) => s.Status(r, c)) with { NeedsNoQuorum = true, IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", EtcdAccess.Root, AlarmRequest.Parser,
            static (s, r, c) => s.Alarm(r, c)) with
        {
            AccessOf = static request =>
                ((AlarmRequest)request).Action == AlarmRequest.Types.AlarmAction.Get ? EtcdAccess.AnyUser : EtcdAccess.Root,
        },
        Unary("/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment", EtcdAccess.Root,
            DefragmentRequest.Parser, static (s, r, c) => s.Defragment(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash", EtcdAccess.Root, HashRequest.Parser,
            static (s, r, c) => s.Hash(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv", EtcdAccess.Root, HashKVRequest.Parser,
            static (s, r, c) => s.HashKV(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade", EtcdAccess.Root, DowngradeRequest.Parser,
            static (s, r, c) => s.Downgrade(r, c)),
        Unary("/grpc.health.v1.Health/Check", null, EtcdAccess.Everyone, HealthCheckRequest.Parser,
            static (s, r, c) => s.HealthCheck(r, c)) with { IsOfOneMember = true },
        Unary("/grpc.health.v1.Health/List", null, EtcdAccess.Everyone, HealthListRequest.Parser,
            static (s, r, c) => s.HealthList(r, c)) with { IsOfOneMember = true },
    ];

    public static readonly ImmutableArray<EtcdStreamRpc> Streams =
    [
        Stream("/etcdserverpb.KV/RangeStream", null, EtcdAccess.ByRequest, RangeRequest.Parser, static (s, stream, c) => s.RangeStream(stream, c)),
        Stream("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", EtcdAccess.ByRequest, LeaseKeepAliveRequest.Parser,
            static (s, stream, c) => s.LeaseKeepAlive(stream, c)),
        Stream("/v3electionpb.Election/Observe", "/v3/election/observe", EtcdAccess.ByRequest, LeaderRequest.Parser,
            static (s, stream, c) => s.Observe(stream, c)),
        Stream("/etcdserverpb.Watch/Watch", "/v3/watch", EtcdAccess.ByRequest, WatchRequest.Parser, static (s, stream, c) => s.Watch(stream, c)) with
        {
            BeginsInElection = true,
            Decoded = static response => WatchResponse.Parser.ParseFrom(response.ToByteString()),
        },
        Stream("/grpc.health.v1.Health/Watch", null, EtcdAccess.Everyone, HealthCheckRequest.Parser,
            static (s, stream, c) => s.HealthWatch(stream, c)) with { AllowedOnLearner = true, IsOfOneMember = true },
    ];

    private static readonly FrozenSet<string> KeyServices = ["etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease", "v3lockpb.Lock", "v3electionpb.Election"];

    private static readonly FrozenSet<string> LimitedPaths =
    [
        .. Calls.Select(static rpc => rpc.Path).Concat(Streams.Select(static rpc => rpc.Path))
            .Where(static path => KeyServices.Contains(path[1..path.LastIndexOf('/')])
                && path != "/etcdserverpb.Lease/LeaseKeepAlive"),
    ];

    /// <summary>True if limits apply to an RPC. Keep-alives, health and administration are exempt.</summary>
    public static bool IsLimited(string path) => LimitedPaths.Contains(path);

    /// <summary>True if a call takes a place in a queue, which its lease has once, and waits until that is the first.</summary>
    public static bool Queues(string path) => path is "/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign";

    /// <summary>True if an RPC is about the keys of an etcd keyspace, and means nothing to another kind.</summary>
    public static bool IsAboutKeys(string path) => path == "/etcdserverpb.Maintenance/HashKV" || KeyServices.Contains(path[1..path.LastIndexOf('/')]);

    public static EtcdStreamRpc Stream<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, handler);

    public static EtcdRpc Unary<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, TRequest, EtcdCall, ValueTask<EtcdResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, (service, request, call) => handler(service, (TRequest)request, call));
}
