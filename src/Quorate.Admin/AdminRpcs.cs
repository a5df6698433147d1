using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.FrontDoors.Etcd;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;

namespace Quorate.FrontDoors.Admin;

/// <summary>The RPCs of the administration. To add one, add a line here and a method to a part of it.</summary>
internal static class AdminRpcs
{
    private static readonly ImmutableArray<EtcdRpc> Calls =
    [
        Unary("/keyspacepb.Keyspaces/Create", "/v3/keyspace/create", EtcdAccess.Root, KeyspaceCreateRequest.Parser,
            static (s, r, c) => s.Keyspaces.Create(r, c)),
        Unary("/keyspacepb.Keyspaces/Update", "/v3/keyspace/update", EtcdAccess.Root, KeyspaceUpdateRequest.Parser,
            static (s, r, c) => s.Keyspaces.Update(r, c)),
        Unary("/keyspacepb.Keyspaces/SetLimits", "/v3/keyspace/limits", EtcdAccess.Root, KeyspaceLimitsRequest.Parser,
            static (s, r, c) => s.Limits.Set(r, c)),
        Unary("/keyspacepb.Keyspaces/Changes", "/v3/keyspace/changes", EtcdAccess.Root, KeyspaceChangesRequest.Parser,
            static (s, r, c) => s.Keyspaces.SetChanges(r, c)),
        Unary("/keyspacepb.Keyspaces/Command", "/v3/keyspace/command", EtcdAccess.AnyUser, KindCommandRequest.Parser,
            static (s, r, c) => s.Kind.Run(r, c)),
        Unary("/keyspacepb.Keyspaces/Copies", "/v3/keyspace/copies", EtcdAccess.Root, KeyspaceCopiesRequest.Parser,
            static (s, r, c) => s.Placement.SetCopies(r, c)),
        Unary("/keyspacepb.Keyspaces/Label", "/v3/keyspace/label", EtcdAccess.Root, KeyspaceLabelRequest.Parser,
            static (s, r, c) => s.Placement.SetLabel(r, c)),
        Unary("/keyspacepb.Keyspaces/Sites", "/v3/keyspace/sites", EtcdAccess.Root, KeyspaceSitesRequest.Parser,
            static (s, r, c) => s.Sites.Change(r, c)),
        Unary("/keyspacepb.Keyspaces/Split", "/v3/keyspace/split", EtcdAccess.Root, ShardSplitRequest.Parser,
            static (s, r, c) => s.Shards.Split(r, c)),
        Unary("/keyspacepb.Keyspaces/AutoSplit", "/v3/keyspace/autosplit", EtcdAccess.Root,
            KeyspaceAutoSplitRequest.Parser, static (s, r, c) => s.Shards.SetAutoSplit(r, c)),
        Unary("/restorepb.Restores/Begin", "/v3/restore/begin", EtcdAccess.Root, RestoreBeginRequest.Parser,
            static (s, r, c) => s.Restores.Begin(r, c)),
        Unary("/restorepb.Restores/Write", "/v3/restore/write", EtcdAccess.Root, RestoreWriteRequest.Parser,
            static (s, r, c) => s.Restores.Write(r, c)),
        Unary("/restorepb.Restores/Seal", "/v3/restore/seal", EtcdAccess.Root, RestoreSealRequest.Parser,
            static (s, r, c) => s.Restores.Seal(r, c)),
        Unary("/restorepb.Restores/Finish", "/v3/restore/finish", EtcdAccess.Root, RestoreFinishRequest.Parser,
            static (s, r, c) => s.Restores.Finish(r, c)),
        Unary("/restorepb.Restores/Cancel", "/v3/restore/cancel", EtcdAccess.Root, RestoreCancelRequest.Parser,
            static (s, r, c) => s.Restores.Cancel(r, c)),
        Unary("/placementpb.Placements/Status", "/v3/placement/status", EtcdAccess.Root, PlacementStatusRequest.Parser,
            static (s, r, c) => s.Placement.Status(r, c)) with { NeedsNoQuorum = true, OnlyReads = true },
        Unary("/placementpb.Placements/SetMode", "/v3/placement/mode", EtcdAccess.Root, MemberModeRequest.Parser,
            static (s, r, c) => s.Placement.SetMemberMode(r, c)),
        Unary("/placementpb.Placements/Move", "/v3/placement/move", EtcdAccess.Root, ShardMoveRequest.Parser,
            static (s, r, c) => s.Placement.Move(r, c)),
        Unary("/placementpb.Placements/Switch", "/v3/placement/switch", EtcdAccess.Root, SwitchRequest.Parser,
            static (s, r, c) => s.Placement.Switch(r, c)),
        Unary("/recoverypb.Recovery/Plan", "/v3/recovery/plan", EtcdAccess.Root, RecoveryPlanRequest.Parser,
            static (s, r, c) => s.Recovery.Plan(r, c)) with { NeedsNoQuorum = true, OnlyReads = true },
        Unary("/recoverypb.Recovery/Step", "/v3/recovery/step", EtcdAccess.Root, RecoveryStepRequest.Parser,
            static (s, r, c) => s.Recovery.Step(r, c)) with { NeedsNoQuorum = true },
        Unary("/schedulepb.BackupSchedule/Set", "/v3/backup/schedule/set", EtcdAccess.Root, ScheduleSetRequest.Parser,
            static (s, r, c) => s.Schedule.Set(r, c)),
        Unary("/schedulepb.BackupSchedule/Show", "/v3/backup/schedule/show", EtcdAccess.Root, ScheduleRequest.Parser,
            static (s, _, c) => s.Schedule.Show(c)) with { OnlyReads = true },
        Unary("/schedulepb.BackupSchedule/Clear", "/v3/backup/schedule/clear", EtcdAccess.Root, ScheduleRequest.Parser,
            static (s, _, c) => s.Schedule.Change(new ScheduleStep.Clear(), c)),
        Unary("/schedulepb.BackupSchedule/Run", "/v3/backup/schedule/run", EtcdAccess.Root, ScheduleRequest.Parser,
            static (s, _, c) => s.Schedule.Change(new ScheduleStep.Request(), c)),
        Unary("/transactionpb.Transactions/List", "/v3/transaction/list", EtcdAccess.Root,
            TransactionListRequest.Parser,
            static (s, _, c) => s.Transactions.List(c)) with { NeedsNoQuorum = true, OnlyReads = true },
        Unary("/transactionpb.Transactions/Settle", "/v3/transaction/settle", EtcdAccess.Root,
            TransactionSettleRequest.Parser,
            static (s, r, c) => s.Transactions.SettleByHand(r, c)) with { NeedsNoQuorum = true },
        Unary("/transactionpb.Transactions/Reopen", "/v3/transaction/reopen", EtcdAccess.Root,
            TransactionReopenRequest.Parser, static (s, r, c) => s.Transactions.Reopen(r, c)),
        Unary("/keyspacepb.Keyspaces/Delete", "/v3/keyspace/delete", EtcdAccess.Root, KeyspaceDeleteRequest.Parser,
            static (s, r, c) => s.Keyspaces.Delete(r, c)),
        Unary("/keyspacepb.Keyspaces/List", "/v3/keyspace/list", EtcdAccess.ByRequest, KeyspaceListRequest.Parser,
            static (s, r, c) => s.Listing.List(r, c)) with { OnlyReads = true },
        Unary("/exposurepb.Exposure/List", "/v3/exposure/list", EtcdAccess.Root, ExposureListRequest.Parser,
            static (s, _, c) => s.Exposure.List(c)) with { NeedsNoQuorum = true, OnlyReads = true },
        Unary("/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list", EtcdAccess.BeforeLogin,
            MemberListRequest.Parser, static (s, r, c) => s.Members.List(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add", EtcdAccess.Root, MemberAddRequest.Parser,
            static (s, r, c) => s.Members.Add(r, c)),
        Unary("/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote", EtcdAccess.Root,
            MemberPromoteRequest.Parser, static (s, r, c) => s.Members.Promote(r, c)),
        Unary("/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update", EtcdAccess.Root,
            MemberUpdateRequest.Parser, static (s, r, c) => s.Members.Update(r, c)),
        Unary("/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove", EtcdAccess.Root,
            MemberRemoveRequest.Parser, static (s, r, c) => s.Members.Remove(r, c)),
        Unary("/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership", EtcdAccess.Root,
            MoveLeaderRequest.Parser, static (s, r, c) => s.Members.MoveLeader(r, c)) with { IsOfOneMember = true },
        Unary("/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable", EtcdAccess.ByRequest, AuthEnableRequest.Parser,
            static (s, r, c) => s.Users.AuthEnable(r, c)),
        Unary("/etcdserverpb.Auth/AuthDisable", "/v3/auth/disable", EtcdAccess.ByRequest, AuthDisableRequest.Parser,
            static (s, r, c) => s.Users.AuthDisable(r, c)),
        Unary("/etcdserverpb.Auth/AuthStatus", "/v3/auth/status", EtcdAccess.Everyone, AuthStatusRequest.Parser,
            static (s, r, c) => s.Users.AuthStatus(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate", EtcdAccess.Everyone,
            AuthenticateRequest.Parser, static (s, r, c) => s.Logins.Authenticate(r, c)),
        Unary("/etcdserverpb.Auth/UserAdd", "/v3/auth/user/add", EtcdAccess.ByRequest, AuthUserAddRequest.Parser,
            static (s, r, c) => s.Users.UserAdd(r, c)),
        Unary("/etcdserverpb.Auth/UserGet", "/v3/auth/user/get", EtcdAccess.ByRequest, AuthUserGetRequest.Parser,
            static (s, r, c) => s.Users.UserGet(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Auth/UserList", "/v3/auth/user/list", EtcdAccess.ByRequest, AuthUserListRequest.Parser,
            static (s, r, c) => s.Users.UserList(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Auth/UserDelete", "/v3/auth/user/delete", EtcdAccess.ByRequest,
            AuthUserDeleteRequest.Parser, static (s, r, c) => s.Users.UserDelete(r, c)),
        Unary("/etcdserverpb.Auth/UserChangePassword", "/v3/auth/user/changepw", EtcdAccess.ByRequest,
            AuthUserChangePasswordRequest.Parser, static (s, r, c) => s.Users.UserChangePassword(r, c)),
        Unary("/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant", EtcdAccess.ByRequest,
            AuthUserGrantRoleRequest.Parser, static (s, r, c) => s.Users.UserGrantRole(r, c)),
        Unary("/etcdserverpb.Auth/UserRevokeRole", "/v3/auth/user/revoke", EtcdAccess.ByRequest,
            AuthUserRevokeRoleRequest.Parser, static (s, r, c) => s.Users.UserRevokeRole(r, c)),
        Unary("/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add", EtcdAccess.ByRequest, AuthRoleAddRequest.Parser,
            static (s, r, c) => s.Users.RoleAdd(r, c)),
        Unary("/etcdserverpb.Auth/RoleGet", "/v3/auth/role/get", EtcdAccess.ByRequest, AuthRoleGetRequest.Parser,
            static (s, r, c) => s.Users.RoleGet(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Auth/RoleList", "/v3/auth/role/list", EtcdAccess.ByRequest, AuthRoleListRequest.Parser,
            static (s, r, c) => s.Users.RoleList(r, c)) with { OnlyReads = true },
        Unary("/etcdserverpb.Auth/RoleDelete", "/v3/auth/role/delete", EtcdAccess.ByRequest,
            AuthRoleDeleteRequest.Parser, static (s, r, c) => s.Users.RoleDelete(r, c)),
        Unary("/etcdserverpb.Auth/RoleGrantPermission", "/v3/auth/role/grant", EtcdAccess.ByRequest,
            AuthRoleGrantPermissionRequest.Parser, static (s, r, c) => s.Users.RoleGrantPermission(r, c)),
        Unary("/etcdserverpb.Auth/RoleRevokePermission", "/v3/auth/role/revoke", EtcdAccess.ByRequest,
            AuthRoleRevokePermissionRequest.Parser, static (s, r, c) => s.Users.RoleRevokePermission(r, c)),
        Unary("/accesspb.Access/SetLock", "/v3/access/lock", EtcdAccess.Root, LockClusterRequest.Parser,
            static (s, r, c) => s.Access.SetLock(r, c)),
        Unary("/accesspb.Access/SetTrust", "/v3/access/trust", EtcdAccess.Root, TrustClusterRequest.Parser,
            static (s, r, c) => s.Access.SetTrust(r, c)),
        Unary("/accesspb.Access/SetPublic", "/v3/access/public", EtcdAccess.Root, PublicBucketRequest.Parser,
            static (s, r, c) => s.Access.SetPublic(r, c)),
        Unary("/accesspb.Access/Grant", "/v3/access/grant", EtcdAccess.Root, KeyspaceGrantRequest.Parser,
            static (s, r, c) => s.Access.Grant(r, c)),
        Unary("/accesspb.Access/Revoke", "/v3/access/revoke", EtcdAccess.Root, KeyspaceRevokeRequest.Parser,
            static (s, r, c) => s.Access.Revoke(r, c)),
        Unary("/accesspb.Access/Grants", "/v3/access/grants", EtcdAccess.Root, KeyspaceGrantsRequest.Parser,
            static (s, r, c) => s.Access.Grants(r, c)) with { OnlyReads = true },
    ];

    private static readonly ImmutableArray<EtcdStreamRpc> Streams =
    [
        Stream(EtcdRpcs.Snapshot, "/v3/maintenance/snapshot", EtcdAccess.Root, SnapshotRequest.Parser,
            static (s, stream, c) => s.Backups.Snapshot(stream, c)) with
        {
            AllowedOnLearner = true,
            NeedsNoQuorum = true,
        },
        Stream("/transactionpb.Transactions/PinMoment", null, EtcdAccess.Root, PinMomentRequest.Parser,
            static (s, stream, c) => s.Moments.Pin(stream, c)),
        Stream("/restorepb.Restores/ReadChunks", null, EtcdAccess.Root, ChunkReadRequest.Parser,
            static (s, stream, c) => s.Chunks.Read(stream, c)) with { AllowedOnLearner = true },
        // A member must not repeat this call, because each attempt needs a number of its own.
        Stream("/restorepb.Restores/WriteChunk", null, EtcdAccess.Root, ChunkWriteRequest.Parser,
            static (s, stream, c) => s.Chunks.Write(stream, c)) with { IsRepeatable = false },
    ];

    /// <summary>All RPCs of the client port: these, and those of <see cref="EtcdRpcs"/>.</summary>
    public static RpcTable Table { get; } = new([.. EtcdRpcs.Calls, .. Calls], [.. EtcdRpcs.Streams, .. Streams]);

    private static EtcdStreamRpc Stream<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<AdminService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        EtcdRpcs.Stream(path, jsonPath, access, parser, (s, stream, c) => handler(AdminService.Of(s), stream, c));

    private static EtcdRpc Unary<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<AdminService, TRequest, EtcdCall, ValueTask<EtcdResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        EtcdRpcs.Unary(path, jsonPath, access, parser, (s, r, c) => handler(AdminService.Of(s), r, c));
}
