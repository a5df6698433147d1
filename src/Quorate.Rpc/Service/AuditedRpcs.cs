using System.Collections;
using System.Collections.Frozen;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Google.Protobuf.Reflection;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node.Logging;
using Quorate.StateMachines.Cluster;

namespace Quorate.Rpc;

/// <summary>Says which RPCs of the client port are audited, and what their lines show.</summary>
internal static class AuditedRpcs
{
    /// <summary>The name of the event by the path of an RPC, unless the path itself gives the name.</summary>
    public static readonly FrozenDictionary<string, string> Events = new Dictionary<string, string>
    {
        ["/etcdserverpb.Auth/Authenticate"] = AuditEvent.Login,
        ["/etcdserverpb.Auth/AuthEnable"] = "auth-enable",
        ["/etcdserverpb.Auth/AuthDisable"] = "auth-disable",
        ["/etcdserverpb.Auth/UserAdd"] = "user-add",
        ["/etcdserverpb.Auth/UserDelete"] = "user-delete",
        ["/etcdserverpb.Auth/UserChangePassword"] = "user-password",
        ["/etcdserverpb.Auth/UserGrantRole"] = "user-grant-role",
        ["/etcdserverpb.Auth/UserRevokeRole"] = "user-revoke-role",
        ["/etcdserverpb.Auth/RoleAdd"] = "role-add",
        ["/etcdserverpb.Auth/RoleDelete"] = "role-delete",
        ["/etcdserverpb.Auth/RoleGrantPermission"] = "role-grant",
        ["/etcdserverpb.Auth/RoleRevokePermission"] = "role-revoke",
        ["/accesspb.Access/SetLock"] = "auth-lock",
        ["/accesspb.Access/SetTrust"] = "auth-trust",
        ["/accesspb.Access/SetPublic"] = "auth-allow-public",
        ["/accesspb.Access/SetPassword"] = "user-password",
        ["/accesspb.Access/RetirePassword"] = "user-retire-password",
        ["/accesspb.Access/Grant"] = "role-grant-keyspace",
        ["/accesspb.Access/Revoke"] = "role-revoke-keyspace",
        ["/etcdserverpb.Cluster/MemberAdd"] = "member-add",
        ["/etcdserverpb.Cluster/MemberPromote"] = "member-promote",
        ["/etcdserverpb.Cluster/MemberUpdate"] = "member-update",
        ["/etcdserverpb.Cluster/MemberRemove"] = "member-remove",
        ["/placementpb.Placements/SetMode"] = "member-mode",
        ["/placementpb.Placements/Move"] = "shard-move",
        ["/placementpb.Placements/Switch"] = "cluster-switch",
        ["/resetpb.Cluster/Reset"] = "cluster-reset",
        ["/recoverypb.Recovery/Introduce"] = "recover-introduce",
        ["/recoverypb.Recovery/Plan"] = "recover-plan",
        ["/recoverypb.Recovery/Step"] = "recover-step",
        ["/keyspacepb.Keyspaces/Split"] = "shard-split",
        ["/keyspacepb.Keyspaces/Grow"] = "keyspace-shards",
        ["/keyspacepb.Keyspaces/AutoSplit"] = "keyspace-auto-split",
        ["/keyspacepb.Keyspaces/Create"] = "keyspace-create",
        ["/keyspacepb.Keyspaces/Update"] = "keyspace-update",
        ["/keyspacepb.Keyspaces/SetLimits"] = "keyspace-limits",
        ["/keyspacepb.Keyspaces/Changes"] = "keyspace-changes",
        ["/keyspacepb.Keyspaces/Command"] = "keyspace-command",
        ["/keyspacepb.Keyspaces/Copies"] = "keyspace-replicas",
        ["/keyspacepb.Keyspaces/Label"] = "keyspace-label",
        ["/keyspacepb.Keyspaces/Sites"] = "keyspace-sites",
        ["/keyspacepb.Keyspaces/Delete"] = "keyspace-delete",
        ["/schedulepb.BackupSchedule/Set"] = "backup-schedule-set",
        ["/schedulepb.BackupSchedule/Clear"] = "backup-schedule-clear",
        ["/schedulepb.BackupSchedule/Run"] = "backup-schedule-run",
        ["/etcdserverpb.Maintenance/MoveLeader"] = "leader-transfer",
        ["/etcdserverpb.Maintenance/Alarm"] = "alarm",
        ["/etcdserverpb.Maintenance/Snapshot"] = "snapshot",
        ["/transactionpb.Transactions/List"] = "transaction-list",
        ["/transactionpb.Transactions/Settle"] = "transaction-settle",
        ["/transactionpb.Transactions/Reopen"] = "transaction-reopen",
        ["/transactionpb.Transactions/PinMoment"] = "backup-together",
        ["/restorepb.Restores/CompareRows"] = "snapshot",
        ["/restorepb.Restores/ReadChunks"] = "backup-chunks",
        ["/seedpb.Seeds/Connect"] = "seed-connect",
        ["/restorepb.Restores/Begin"] = "restore-begin",
        ["/restorepb.Restores/Finish"] = "restore-finish",
        ["/restorepb.Restores/Cancel"] = "restore-cancel",
    }.ToFrozenDictionary();

    // Locks and elections report these errors with another status, as in etcd.
    private static readonly string[] Denials =
    [
        RpcErrors.AuthFailed.Message, RpcErrors.UserNameEmpty.Message, RpcErrors.NoPasswordUser.Message,
        RpcErrors.PermissionDenied.Message, RpcErrors.InvalidAuthToken.Message,
    ];

    // A text that is not listed may be a secret.
    private static readonly FrozenSet<string> ShownTexts =
    [
        "attempt", "bucket", "client_urls", "command", "decision", "ends", "exact_name", "key", "keyspace", "keyspaces",
        "kind", "label", "location", "max_memory_policy", "mode", "name", "peerURLs", "peer_urls", "prefix",
        "range_end", "region", "regions", "right", "rights", "role", "user",
    ];

    /// <summary>Returns the name of the event for a request.</summary>
    public static string EventOf(string path, IMessage? request) => request switch
    {
        LockClusterRequest { Locked: false } => "auth-unlock",
        TrustClusterRequest { Trusted: false } => "auth-distrust",
        PublicBucketRequest { Allowed: false } => "auth-disallow-public",
        _ when Events.TryGetValue(path, out string? name) => name,

        // Names such as List and Status occur in several of Quorate's own services.
        _ => AuditTerms.EventOf(path.StartsWith("/etcd", StringComparison.Ordinal)
            || path.StartsWith("/v3", StringComparison.Ordinal)
            ? path[(path.LastIndexOf('/') + 1)..]
            : path[(path.LastIndexOf('.') + 1)..].Replace('/', '-')),
    };

    /// <summary>Classifies a call. An RPC that its table does not declare harmless is always recorded.</summary>
    public static AuditClass ClassOf(UnaryRpc rpc, IMessage request) => request switch
    {
        CompactionRequest or DeleteRangeRequest { RangeEnd.IsEmpty: false } => AuditClass.Admin,
        TxnRequest txn when DeletesRange(txn.Success) || DeletesRange(txn.Failure) => AuditClass.Admin,
        StatusRequest or HashRequest or HashKVRequest or HealthCheckRequest or HealthListRequest => AuditClass.Session,
        _ when rpc.IsAboutKeys => rpc.OnlyReads ? AuditClass.Read : AuditClass.Write,
        AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get } => AuditClass.Session,

        // Only the beginning and the end of a restore are recorded.
        RestoreBeginRequest { CheckOnly: true } or RestoreWriteRequest or RestoreSealRequest => AuditClass.Session,
        _ => rpc.OnlyReads && !Events.ContainsKey(rpc.Path) ? AuditClass.Session : AuditClass.Admin,
    };

    /// <summary>Classifies a stream. One that reads keys records each of its requests itself.</summary>
    public static AuditClass ClassOf(StreamRpc rpc) =>
        rpc.IsAboutKeys || rpc.Path is "/grpc.health.v1.Health/Watch" or "/restorepb.Restores/WriteChunk"
            ? AuditClass.Session
            : AuditClass.Admin;

    /// <summary>Describes a call that has ended.</summary>
    public static AuditEvent Describe(
        string name, string keyspace, string user, RpcCall call, IMessage? request, RpcError? error)
    {
        List<LogField> details = [];
        if (request is AuthenticateRequest login) { user = login.Name; }
        else if (request is not null) { AddFields(details, name, request); }
        return new(name, DoorNames.Etcd, keyspace, user, call.From ?? "", OutcomeOf(error))
        {
            Reason = error?.Message,
            Details = [.. details],
        };
    }

    /// <summary>Classifies the error that a client got.</summary>
    public static AuditOutcome OutcomeOf(RpcError? error) => error switch
    {
        null => AuditOutcome.Ok,
        { Status: GrpcStatus.PermissionDenied or GrpcStatus.Unauthenticated } => AuditOutcome.Denied,
        { Status: GrpcStatus.Unavailable or GrpcStatus.DeadlineExceeded or GrpcStatus.Canceled } =>
            AuditOutcome.Unknown,
        _ when Denials.Contains(error.Message) => AuditOutcome.Denied,
        _ => AuditOutcome.Failed,
    };

    /// <summary>True if lines show a field.</summary>
    public static bool IsShown(FieldDescriptor field) =>
        field.FieldType is FieldType.Bytes or FieldType.String ? ShownTexts.Contains(field.Name) : !field.IsMap;

    private static bool DeletesRange(RepeatedField<RequestOp> operations)
    {
        for (int i = 0; i < operations.Count; i++)
        {
            if (operations[i].RequestDeleteRange is { RangeEnd.IsEmpty: false }
                || (operations[i].RequestTxn is { } txn && (DeletesRange(txn.Success) || DeletesRange(txn.Failure))))
            {
                return true;
            }
        }

        return false;
    }

    private static void AddFields(List<LogField> details, string name, IMessage message)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder().Where(IsShown))
        {
            if (field.HasPresence && !field.Accessor.HasValue(message)) { continue; } // Absent does not mean 0.
            if (message is RangeRequest or PutRequest or Compare or WatchCreateRequest
                && field.FieldType != FieldType.Bytes)
            {
                continue; // Their many options would displace the keys.
            }

            object? value = field.Accessor.GetValue(message);
            foreach (object? one in value as IList ?? new[] { value })
            {
                if (details.Count > AuditLine.MaxDetails) { return; }
                if (one is IMessage inner) { AddFields(details, name, inner); }
                else if (TextOf(field, one) is { Length: > 0 } text) { details.Add(new(KeyOf(name, field), text)); }
            }
        }
    }

    // Requests have different names for the same thing.
    private static string KeyOf(string name, FieldDescriptor field) => field.Name switch
    {
        "name" when name.StartsWith("user-", StringComparison.Ordinal) => "user",
        "name" when name.StartsWith("role-", StringComparison.Ordinal) => "role",
        "name" when field.FieldType == FieldType.String => "keyspace",
        "ID" => "id",
        "copies" => "replicas",
        "groups" => "shards",
        _ => field.Name,
    };

    // Member ids are hexadecimal everywhere else.
    private static string? TextOf(FieldDescriptor field, object? value) => value switch
    {
        ByteString bytes => AuditTerms.TextOf(bytes.Span),
        string text when field.Name == "location" && !S3Folder.TryParse(text, out _) => null, // It may hold a secret.
        bool flag => flag ? "true" : null,
        ulong id when field.Name.EndsWith("id", StringComparison.OrdinalIgnoreCase) || field.Name is "member"
            or "from" or "to" or "survivors" or "given_up" => id.ToString("x", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
