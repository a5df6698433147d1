using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.FrontDoors.Routing;

namespace Quorate.FrontDoors.Etcd;

/// <summary>The RPCs that <see cref="EtcdService"/> serves. To add one, add a line and a method.</summary>
internal static class EtcdRpcs
{
    public static readonly ImmutableArray<EtcdRpc> Calls =
    [
        Unary("/etcdserverpb.KV/Range", "/v3/kv/range", EtcdAccess.ByRequest, RangeRequest.Parser,
            static (s, r, c) => s.Range(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.KV/Put", "/v3/kv/put", EtcdAccess.ByRequest, PutRequest.Parser,
            static (s, r, c) => s.Put(r, c)),
        Unary("/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", EtcdAccess.ByRequest, DeleteRangeRequest.Parser,
            static (s, r, c) => s.DeleteRange(r, c)),
        Unary("/etcdserverpb.KV/Txn", "/v3/kv/txn", EtcdAccess.ByRequest, TxnRequest.Parser,
            static (s, r, c) => s.Txn(r, c)),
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
        Unary("/v3lockpb.Lock/Lock", "/v3/lock/lock", EtcdAccess.ByRequest, LockRequest.Parser,
            static (s, r, c) => s.Lock(r, c)) with { Queues = true },
        Unary("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", EtcdAccess.ByRequest, UnlockRequest.Parser, static (s, r, c) => s.Unlock(r, c)),
        Unary("/v3electionpb.Election/Campaign", "/v3/election/campaign", EtcdAccess.ByRequest, CampaignRequest.Parser,
            static (s, r, c) => s.Campaign(r, c)) with { Queues = true },
        Unary("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", EtcdAccess.ByRequest, ProclaimRequest.Parser,
            static (s, r, c) => s.Proclaim(r, c)),
        Unary("/v3electionpb.Election/Leader", "/v3/election/leader", EtcdAccess.ByRequest, LeaderRequest.Parser,
            static (s, r, c) => s.Leader(r, c)) with { OnlyReads = true },
        Unary("/v3electionpb.Election/Resign", "/v3/election/resign", EtcdAccess.ByRequest, ResignRequest.Parser, static (s, r, c) => s.Resign(r, c)),
        Unary("/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv", EtcdAccess.Root, HashKVRequest.Parser,
            static (s, r, c) => s.HashKV(r, c)) with { IsOfOneMember = true, IsLimited = false },
    ];

    public static readonly ImmutableArray<EtcdStreamRpc> Streams =
    [
        Stream("/etcdserverpb.KV/RangeStream", null, EtcdAccess.ByRequest, RangeRequest.Parser, static (s, stream, c) => s.RangeStream(stream, c)),
        Stream("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", EtcdAccess.ByRequest, LeaseKeepAliveRequest.Parser,
            static (s, stream, c) => s.LeaseKeepAlive(stream, c)) with
        {
            IsLimited = false,
            NewResumable = static () => new CarriedRenewals(),
        },
        Stream("/v3electionpb.Election/Observe", "/v3/election/observe", EtcdAccess.ByRequest, LeaderRequest.Parser,
            static (s, stream, c) => s.Observe(stream, c)) with
        {
            NewResumable = static () => new CarriedObservation(),
        },
        Stream("/etcdserverpb.Watch/Watch", "/v3/watch", EtcdAccess.ByRequest, WatchRequest.Parser, static (s, stream, c) => s.Watch(stream, c)) with
        {
            BeginsInElection = true,
            NewResumable = static () => new CarriedWatches(),
            Decoded = static response => WatchResponse.Parser.ParseFrom(response.ToByteString()),
        },
    ];

    /// <summary>Which requests of an RPC take the direct path.</summary>
    public static DirectForm DirectFormOf(string path) => path switch
    {
        "/etcdserverpb.KV/Range" => DirectForm.Range,
        "/etcdserverpb.KV/Put" => DirectForm.Put,
        "/etcdserverpb.KV/Txn" => DirectForm.Txn,
        _ => DirectForm.None,
    };

    private static EtcdStreamRpc Stream(
        string path, string? jsonPath, EtcdAccess access, MessageParser parser,
        Func<EtcdService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> handler) =>
        new(path, jsonPath, access, parser, (s, stream, c) => handler(EtcdService.Of(s), stream, c))
        {
            IsAboutKeys = true,
            IsLimited = true,
        };

    private static EtcdRpc Unary<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, TRequest, EtcdCall, ValueTask<EtcdResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, (s, r, c) => handler(EtcdService.Of(s), (TRequest)r, c))
        {
            IsAboutKeys = true,
            IsLimited = true,
        };
}
