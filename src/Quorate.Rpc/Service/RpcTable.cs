using System.Collections.Frozen;
using System.Collections.Immutable;

namespace Quorate.Rpc;

/// <summary>The RPCs that the client port serves, by their paths.</summary>
/// <param name="calls">The unary RPCs.</param>
/// <param name="streams">The streaming RPCs.</param>
internal sealed class RpcTable(ImmutableArray<UnaryRpc> calls, ImmutableArray<StreamRpc> streams)
{
    public ImmutableArray<UnaryRpc> All { get; } = calls;

    public ImmutableArray<StreamRpc> Streams { get; } = streams;

    public FrozenDictionary<string, UnaryRpc> ByPath { get; } = calls.ToFrozenDictionary(rpc => rpc.Path);

    public FrozenDictionary<string, UnaryRpc> ByJsonPath { get; } = calls.Select(rpc => (Path: rpc.JsonPath, Rpc: rpc))
        .Concat(calls.Select(rpc => (Path: rpc.OldJsonPath, Rpc: rpc)))
        .Where(pair => pair.Path is not null)
        .ToFrozenDictionary(pair => pair.Path!, pair => pair.Rpc);

    public FrozenDictionary<string, StreamRpc> StreamsByPath { get; } = streams.ToFrozenDictionary(rpc => rpc.Path);

    public FrozenDictionary<string, StreamRpc> StreamsByJsonPath { get; } =
        streams.Where(rpc => rpc.JsonPath is not null).ToFrozenDictionary(rpc => rpc.JsonPath!);

    /// <summary>The services that have an RPC here. gRPC refuses unknown methods and services differently.</summary>
    public FrozenSet<string> Services { get; } = calls.Select(rpc => rpc.Path).Concat(streams.Select(rpc => rpc.Path))
        .Select(path => path[1..path.LastIndexOf('/')]).ToFrozenSet();

    /// <summary>True if any member that holds the keyspace can serve an RPC for another member.</summary>
    public bool IsServedByAny(string path) => ByPath.GetValueOrDefault(path) is { IsOfOneMember: false }
        || StreamsByPath.GetValueOrDefault(path) is { IsOfOneMember: false };

    /// <summary>True if a call may be sent again whatever became of it, as long as its client has no answer.</summary>
    public bool IsRepeatable(string path) => ByPath.GetValueOrDefault(path) is { OnlyReads: true }
        || StreamsByPath.GetValueOrDefault(path) is { IsRepeatable: true };

    /// <inheritdoc cref="UnaryRpc.IsAboutKeys"/>
    public bool IsAboutKeys(string path) => ByPath.GetValueOrDefault(path) is { IsAboutKeys: true }
        || StreamsByPath.GetValueOrDefault(path) is { IsAboutKeys: true };

    /// <inheritdoc cref="UnaryRpc.IsLimited"/>
    public bool IsLimited(string path) => ByPath.GetValueOrDefault(path) is { IsLimited: true }
        || StreamsByPath.GetValueOrDefault(path) is { IsLimited: true };

    /// <inheritdoc cref="UnaryRpc.Queues"/>
    public bool Queues(string path) => ByPath.GetValueOrDefault(path) is { Queues: true };
}
