using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>The errors of restores into a running cluster.</summary>
internal static class RestoreErrors
{
    public static readonly RpcError NotRunning = Of(
        GrpcStatus.FailedPrecondition, "this restore was canceled, or another restore of the keyspace has taken over");

    public static readonly RpcError InvalidRecords = Of(
        GrpcStatus.DataLoss, "the backup has records that do not belong in a keyspace of its kind");

    public static readonly RpcError NoId = Of(GrpcStatus.InvalidArgument, "a restore needs an id other than 0");

    public static readonly RpcError NoSuchShard =
        Of(GrpcStatus.InvalidArgument, "the keyspace has no shard at this position");

    public static readonly RpcError Slots =
        Of(GrpcStatus.InvalidArgument, "the shards of the backup do not cover all hash slots in order");

    public static readonly RpcError Erasure =
        Of(GrpcStatus.InvalidArgument, "the erasure code of the backup is not valid for a keyspace of its kind");

    private static readonly RpcError OutOfOrder =
        Of(GrpcStatus.FailedPrecondition, "an earlier step of this restore is missing");

    public static RpcError DefaultIsEtcd(string kind) => Of(
        GrpcStatus.FailedPrecondition,
        $"default is an etcd keyspace, but the backup has a {kind} keyspace; restore it under another name");

    public static RpcError ClockIsBehind(DateTimeOffset now) => Of(
        GrpcStatus.FailedPrecondition,
        $"the cluster's clock ({now:u}) is earlier than the backup, so identifiers could be used twice; correct the "
        + "members' clocks, or add --ignore-clock if the backup's time is wrong");

    public static RpcError Taken(string name) => Of(
        GrpcStatus.AlreadyExists,
        name == KeyspaceRules.DefaultName
            ? "the default keyspace has been written to, and a restore never overwrites data; restore under another "
                + "name, or into a new cluster"
            : $"keyspace {name} exists, and a restore never overwrites data; restore under another name, or delete "
                + "the keyspace first");

    /// <summary>The error that a shard's reply means; null if it means none.</summary>
    public static RpcError? Of(RestoreReply reply, string name) => reply switch
    {
        RestoreReply.Done or RestoreReply.More or RestoreReply.KeptUsers => null,
        RestoreReply.InUse => Taken(name),
        RestoreReply.NotRunning => NotRunning,
        RestoreReply.OutOfOrder => OutOfOrder,
        RestoreReply.Invalid => InvalidRecords,

        // The shard's leader learns of the feature level in a moment, and clients repeat a call after this error.
        _ => RpcErrors.TooManyRequests,
    };

    private static RpcError Of(GrpcStatus status, string words) => new(status, "etcdserver: " + words);
}
