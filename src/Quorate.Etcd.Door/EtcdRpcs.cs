using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Etcd.Door;

/// <summary>The RPCs that <see cref="EtcdService"/> serves. To add one, add a line and a method.</summary>
internal static class EtcdRpcs
{
    public static readonly ImmutableArray<UnaryRpc> Calls =
    [
        Unary("/etcdserverpb.KV/Range", "/v3/kv/range", RpcAccess.ByRequest, RangeRequest.Parser,
            static (s, r, c) => s.Range(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.KV/Put", "/v3/kv/put", RpcAccess.ByRequest, PutRequest.Parser,
            static (s, r, c) => s.Put(r, c)),
        Unary("/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", RpcAccess.ByRequest, DeleteRangeRequest.Parser,
            static (s, r, c) => s.DeleteRange(r, c)),
        Unary("/etcdserverpb.KV/Txn", "/v3/kv/txn", RpcAccess.ByRequest, TxnRequest.Parser,
            static (s, r, c) => s.Txn(r, c)),
        Unary("/etcdserverpb.KV/Compact", "/v3/kv/compaction", RpcAccess.ByRequest, CompactionRequest.Parser,
            static (s, r, c) => s.Compact(r, c)),
        Unary("/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", RpcAccess.ByRequest, LeaseGrantRequest.Parser,
            static (s, r, c) => s.LeaseGrant(r, c)),
        Unary("/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke", RpcAccess.ByRequest, LeaseRevokeRequest.Parser,
            static (s, r, c) => s.LeaseRevoke(r, c)) with { OldJsonPath = "/v3/kv/lease/revoke" },
        Unary("/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive", RpcAccess.ByRequest,
            LeaseTimeToLiveRequest.Parser, static (s, r, c) => s.LeaseTimeToLive(r, c)) with
        {
            OldJsonPath = "/v3/kv/lease/timetolive",
            OnlyReads = true,
        },
        Unary("/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", RpcAccess.ByRequest, LeaseLeasesRequest.Parser,
            static (s, r, c) => s.LeaseLeases(r, c)) with { OldJsonPath = "/v3/kv/lease/leases", OnlyReads = true },
        Unary("/v3lockpb.Lock/Lock", "/v3/lock/lock", RpcAccess.ByRequest, LockRequest.Parser,
            static (s, r, c) => s.Lock(r, c)) with { Queues = true },
        Unary("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", RpcAccess.ByRequest, UnlockRequest.Parser, static (s, r, c) => s.Unlock(r, c)),
        Unary("/v3electionpb.Election/Campaign", "/v3/election/campaign", RpcAccess.ByRequest, CampaignRequest.Parser,
            static (s, r, c) => s.Campaign(r, c)) with { Queues = true },
        Unary("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", RpcAccess.ByRequest, ProclaimRequest.Parser,
            static (s, r, c) => s.Proclaim(r, c)),
        Unary("/v3electionpb.Election/Leader", "/v3/election/leader", RpcAccess.ByRequest, LeaderRequest.Parser,
            static (s, r, c) => s.Leader(r, c)) with { OnlyReads = true },
        Unary("/v3electionpb.Election/Resign", "/v3/election/resign", RpcAccess.ByRequest, ResignRequest.Parser, static (s, r, c) => s.Resign(r, c)),
        Unary("/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv", RpcAccess.Root, HashKVRequest.Parser,
            static (s, r, c) => s.HashKV(r, c)) with { IsOfOneMember = true, IsLimited = false },
    ];

    public static readonly ImmutableArray<StreamRpc> Streams =
    [
        Stream("/etcdserverpb.KV/RangeStream", null, RpcAccess.ByRequest, RangeRequest.Parser, static (s, stream, c) => s.RangeStream(stream, c)),
        Stream("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", RpcAccess.ByRequest, LeaseKeepAliveRequest.Parser,
            static (s, stream, c) => s.LeaseKeepAlive(stream, c)) with
        {
            IsLimited = false,
            NewResumable = static () => new CarriedRenewals(),
        },
        Stream("/v3electionpb.Election/Observe", "/v3/election/observe", RpcAccess.ByRequest, LeaderRequest.Parser,
            static (s, stream, c) => s.Observe(stream, c)) with
        {
            NewResumable = static () => new CarriedObservation(),
        },
        Stream("/etcdserverpb.Watch/Watch", "/v3/watch", RpcAccess.ByRequest, WatchRequest.Parser, static (s, stream, c) => s.Watch(stream, c)) with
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

    private static StreamRpc Stream(
        string path, string? jsonPath, RpcAccess access, MessageParser parser,
        Func<EtcdService, IRpcStream, RpcCall, ValueTask<RpcError?>> handler) =>
        new(path, jsonPath, access, parser, (s, stream, c) => handler(EtcdService.Of(s), stream, c))
        {
            IsAboutKeys = true,
            IsLimited = true,
        };

    private static UnaryRpc Unary<TRequest>(
        string path, string? jsonPath, RpcAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, TRequest, RpcCall, ValueTask<RpcResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, (s, r, c) => handler(EtcdService.Of(s), (TRequest)r, c))
        {
            IsAboutKeys = true,
            IsLimited = true,
        };
}
