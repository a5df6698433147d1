using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Rpc;

/// <summary>The RPCs that <see cref="RpcService"/> serves itself, for a keyspace of any kind.</summary>
internal static class SharedRpcs
{
    public static readonly ImmutableArray<UnaryRpc> Calls =
    [
        Unary("/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", RpcAccess.AnyUser, StatusRequest.Parser,
            static (s, r, c) => s.Status(r, c)) with { NeedsNoQuorum = true, IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", RpcAccess.Root, AlarmRequest.Parser,
            static (s, r, c) => s.Alarm(r, c)) with
        {
            AccessOf = static request =>
                ((AlarmRequest)request).Action == AlarmRequest.Types.AlarmAction.Get ? RpcAccess.AnyUser : RpcAccess.Root,
        },
        Unary("/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment", RpcAccess.Root,
            DefragmentRequest.Parser, static (s, r, c) => s.Defragment(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash", RpcAccess.Root, HashRequest.Parser,
            static (s, r, c) => s.Hash(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade", RpcAccess.Root,
            DowngradeRequest.Parser, static (s, r, c) => s.Downgrade(r, c)),
        Unary("/grpc.health.v1.Health/Check", null, RpcAccess.Everyone, HealthCheckRequest.Parser,
            static (s, r, c) => s.HealthCheck(r, c)) with { IsOfOneMember = true },
        Unary("/grpc.health.v1.Health/List", null, RpcAccess.Everyone, HealthListRequest.Parser,
            static (s, r, c) => s.HealthList(r, c)) with { IsOfOneMember = true },
    ];

    public static readonly ImmutableArray<StreamRpc> Streams =
    [
        new("/grpc.health.v1.Health/Watch", null, RpcAccess.Everyone, HealthCheckRequest.Parser,
            static (s, stream, c) => s.HealthWatch(stream, c)) { AllowedOnLearner = true, IsOfOneMember = true },
    ];

    private static UnaryRpc Unary<TRequest>(
        string path, string? jsonPath, RpcAccess access, MessageParser<TRequest> parser,
        Func<RpcService, TRequest, RpcCall, ValueTask<RpcResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, (service, request, call) => handler(service, (TRequest)request, call));
}
