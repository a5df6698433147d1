using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Checks and converts the settings of automatic splits.</summary>
internal static class AutoSplitRules
{
    /// <summary>The command for a request.</summary>
    public static KvCommand.KeyspaceAutoSplit CommandOf(string name, AutoSplitSettings asked) => new(name, !asked.Off)
    {
        SizeBytes = asked.HasBytes ? asked.Bytes : null,
        BytesPerSecond = asked.HasBytesPerSecond ? asked.BytesPerSecond : null,
    };

    /// <summary>The policy that a new keyspace gets from these settings; none without settings.</summary>
    public static SplitPolicy PolicyOf(AutoSplitSettings? asked) =>
        asked is null ? default : CommandOf("", asked).AppliedTo(default);

    /// <summary>A policy as responses have it; null if it is off.</summary>
    public static AutoSplitSettings? MessageOf(SplitPolicy policy) =>
        policy.IsEnabled ? new() { Bytes = policy.Bytes, BytesPerSecond = policy.BytesPerSecond } : null;

    /// <summary>Returns why a keyspace cannot have these settings; null if it can, or if there are none.</summary>
    public static RpcError? Objection(INodeClient node, AutoSplitSettings? asked, bool isSharded, bool isCache) =>
        asked is null or { Off: true, HasBytes: false, HasBytesPerSecond: false } ? null
        : asked.Off ? Invalid("automatic splits cannot be off and have a threshold")
        : asked.Bytes is not 0 and < SplitPolicy.MinBytes
            ? Invalid("the size at which a shard splits must be 0 (never) or at least 1 MB")
        : asked.BytesPerSecond is not 0 and < SplitPolicy.MinBytesPerSecond
            ? Invalid("the rate of writes at which a shard splits must be 0 (never) or at least 10 kB per second")
        : !isSharded ? Invalid("only a sharded keyspace can split automatically; add --shards")
        : isCache ? RpcErrors.ShardOfCache
        : node.Level < FeatureLevel.AutomaticSplits
            ? RpcErrors.NotEverywhere("automatic splits", FeatureLevel.AutomaticSplits, node.MemberLevels)
        : null;

    private static RpcError Invalid(string message) => new(GrpcStatus.InvalidArgument, message);
}
