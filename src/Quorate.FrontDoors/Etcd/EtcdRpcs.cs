using System.Collections.Frozen;
using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.FrontDoors.Admin;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Cluster;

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
    /// <summary>The request's type, for reading JSON.</summary>
    public required Google.Protobuf.Reflection.MessageDescriptor RequestType { get; init; }

    /// <summary>An older path of the gateway that is served too; null if there is none.</summary>
    public string? OldJsonPath { get; init; }

    /// <summary>Which of its requests are served without a message in between; see <see cref="DirectCall"/>.</summary>
    public DirectForm Direct { get; init; }

    /// <summary>Who may send that request, if some may be sent by more than <see cref="Access"/> says.</summary>
    public Func<IMessage, EtcdAccess>? AccessOf { get; init; }

    /// <summary>True if it is served without a quorum, and so accepts a password in place of a token.</summary>
    public bool NeedsNoQuorum { get; init; }
}

/// <summary>One RPC with a stream of responses, and perhaps of requests.</summary>
/// <param name="Path"><c>/package.Service/Method</c>.</param>
/// <param name="JsonPath">The gateway's path; null if it has none.</param>
/// <param name="Access">Who may call it.</param>
/// <param name="Parser">Reads a request.</param>
/// <param name="RequestType">The request's type, for reading JSON.</param>
/// <param name="Handler">Serves it until it returns: null if all went well. Half-close by the caller does not stop it, the call's token does.</param>
internal sealed record EtcdStreamRpc(
    string Path,
    string? JsonPath,
    EtcdAccess Access,
    MessageParser Parser,
    Google.Protobuf.Reflection.MessageDescriptor RequestType,
    Func<EtcdService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> Handler)
{
    /// <summary>True if a call with <c>hasleader</c> may begin during an election.</summary>
    public bool BeginsInElection { get; init; }

    /// <summary>True if a learner serves it.</summary>
    public bool AllowedOnLearner { get; init; }

    /// <inheritdoc cref="EtcdRpc.NeedsNoQuorum"/>
    public bool NeedsNoQuorum { get; init; }

    /// <summary>Makes of a response the message that it stands for, if it was encoded beforehand.</summary>
    public Func<IMessage, IMessage> Decoded { get; init; } = static response => response;
}

/// <summary>
/// All that this door serves. To add an RPC: a line in <see cref="All"/> or <see cref="Streams"/> and a method on
/// <see cref="EtcdService"/> or on a part of its <see cref="EtcdService.Admin"/>.
/// </summary>
internal static class EtcdRpcs
{
    /// <summary>By which backups are made.</summary>
    public const string Snapshot = "/etcdserverpb.Maintenance/Snapshot";

    // A member must not repeat this call, because each attempt needs a number of its own.
    private const string WriteChunk = "/restorepb.Restores/WriteChunk";

    public static readonly ImmutableArray<EtcdRpc> All =
    [
        Unary("/etcdserverpb.KV/Range", "/v3/kv/range", EtcdAccess.ByRequest, RangeRequest.Parser, static (s, r, c) => s.Range(r, c)) with
        {
            Direct = DirectForm.Range,
        },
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
        Unary("/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive", EtcdAccess.ByRequest, LeaseTimeToLiveRequest.Parser,
            static (s, r, c) => s.LeaseTimeToLive(r, c)) with { OldJsonPath = "/v3/kv/lease/timetolive" },
        Unary("/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", EtcdAccess.ByRequest, LeaseLeasesRequest.Parser,
            static (s, r, c) => s.LeaseLeases(r, c)) with { OldJsonPath = "/v3/kv/lease/leases" },
        Unary("/v3lockpb.Lock/Lock", "/v3/lock/lock", EtcdAccess.ByRequest, LockRequest.Parser, static (s, r, c) => s.Lock(r, c)),
        Unary("/v3lockpb.Lock/Unlock", "/v3/lock/unlock", EtcdAccess.ByRequest, UnlockRequest.Parser, static (s, r, c) => s.Unlock(r, c)),
        Unary("/v3electionpb.Election/Campaign", "/v3/election/campaign", EtcdAccess.ByRequest, CampaignRequest.Parser,
            static (s, r, c) => s.Campaign(r, c)),
        Unary("/v3electionpb.Election/Proclaim", "/v3/election/proclaim", EtcdAccess.ByRequest, ProclaimRequest.Parser,
            static (s, r, c) => s.Proclaim(r, c)),
        Unary("/v3electionpb.Election/Leader", "/v3/election/leader", EtcdAccess.ByRequest, LeaderRequest.Parser, static (s, r, c) => s.Leader(r, c)),
        Unary("/v3electionpb.Election/Resign", "/v3/election/resign", EtcdAccess.ByRequest, ResignRequest.Parser, static (s, r, c) => s.Resign(r, c)),
        Unary("/keyspacepb.Keyspaces/Create", "/v3/keyspace/create", EtcdAccess.Root, KeyspaceCreateRequest.Parser,
            static (s, r, c) => s.Admin.Keyspaces.Create(r, c)),
        Unary("/keyspacepb.Keyspaces/Update", "/v3/keyspace/update", EtcdAccess.Root, KeyspaceUpdateRequest.Parser,
            static (s, r, c) => s.Admin.Keyspaces.Update(r, c)),
        Unary("/keyspacepb.Keyspaces/Changes", "/v3/keyspace/changes", EtcdAccess.Root, KeyspaceChangesRequest.Parser,
            static (s, r, c) => s.Admin.Keyspaces.SetChanges(r, c)),
        Unary("/keyspacepb.Keyspaces/Command", "/v3/keyspace/command", EtcdAccess.AnyUser, KindCommandRequest.Parser,
            static (s, r, c) => s.Admin.Kind.Run(r, c)),
        Unary("/keyspacepb.Keyspaces/Copies", "/v3/keyspace/copies", EtcdAccess.Root, KeyspaceCopiesRequest.Parser,
            static (s, r, c) => s.Admin.Placement.SetCopies(r, c)),
        Unary("/keyspacepb.Keyspaces/Sites", "/v3/keyspace/sites", EtcdAccess.Root, KeyspaceSitesRequest.Parser,
            static (s, r, c) => s.Admin.Sites.Change(r, c)),
        Unary("/keyspacepb.Keyspaces/Split", "/v3/keyspace/split", EtcdAccess.Root, ShardSplitRequest.Parser,
            static (s, r, c) => s.Admin.Shards.Split(r, c)),
        Unary("/restorepb.Restores/Begin", "/v3/restore/begin", EtcdAccess.Root, RestoreBeginRequest.Parser,
            static (s, r, c) => s.Admin.Restores.Begin(r, c)),
        Unary("/restorepb.Restores/Write", "/v3/restore/write", EtcdAccess.Root, RestoreWriteRequest.Parser,
            static (s, r, c) => s.Admin.Restores.Write(r, c)),
        Unary("/restorepb.Restores/Seal", "/v3/restore/seal", EtcdAccess.Root, RestoreSealRequest.Parser,
            static (s, r, c) => s.Admin.Restores.Seal(r, c)),
        Unary("/restorepb.Restores/Finish", "/v3/restore/finish", EtcdAccess.Root, RestoreFinishRequest.Parser,
            static (s, r, c) => s.Admin.Restores.Finish(r, c)),
        Unary("/restorepb.Restores/Cancel", "/v3/restore/cancel", EtcdAccess.Root, RestoreCancelRequest.Parser,
            static (s, r, c) => s.Admin.Restores.Cancel(r, c)),
        Unary("/placementpb.Placements/Status", "/v3/placement/status", EtcdAccess.Root, PlacementStatusRequest.Parser,
            static (s, r, c) => s.Admin.Placement.Status(r, c)) with { NeedsNoQuorum = true },
        Unary("/placementpb.Placements/SetMode", "/v3/placement/mode", EtcdAccess.Root, MemberModeRequest.Parser,
            static (s, r, c) => s.Admin.Placement.SetMemberMode(r, c)),
        Unary("/placementpb.Placements/Move", "/v3/placement/move", EtcdAccess.Root, ShardMoveRequest.Parser,
            static (s, r, c) => s.Admin.Placement.Move(r, c)),
        Unary("/recoverypb.Recovery/Plan", "/v3/recovery/plan", EtcdAccess.Root, RecoveryPlanRequest.Parser,
            static (s, r, c) => s.Admin.Recovery.Plan(r, c)) with { NeedsNoQuorum = true },
        Unary("/recoverypb.Recovery/Step", "/v3/recovery/step", EtcdAccess.Root, RecoveryStepRequest.Parser,
            static (s, r, c) => s.Admin.Recovery.Step(r, c)) with { NeedsNoQuorum = true },
        Unary("/schedulepb.BackupSchedule/Set", "/v3/backup/schedule/set", EtcdAccess.Root,
            ScheduleSetRequest.Parser, static (s, r, c) => s.Admin.Schedule.Set(r, c)),
        Unary("/schedulepb.BackupSchedule/Show", "/v3/backup/schedule/show", EtcdAccess.Root,
            ScheduleRequest.Parser, static (s, _, c) => s.Admin.Schedule.Show(c)),
        Unary("/schedulepb.BackupSchedule/Clear", "/v3/backup/schedule/clear", EtcdAccess.Root,
            ScheduleRequest.Parser, static (s, _, c) => s.Admin.Schedule.Change(new ScheduleStep.Clear(), c)),
        Unary("/schedulepb.BackupSchedule/Run", "/v3/backup/schedule/run", EtcdAccess.Root,
            ScheduleRequest.Parser, static (s, _, c) => s.Admin.Schedule.Change(new ScheduleStep.Request(), c)),
        Unary("/transactionpb.Transactions/List", "/v3/transaction/list", EtcdAccess.Root,
            TransactionListRequest.Parser, static (s, _, c) => s.Admin.Transactions.List(c)) with
        {
            NeedsNoQuorum = true,
        },
        Unary("/transactionpb.Transactions/Settle", "/v3/transaction/settle", EtcdAccess.Root,
            TransactionSettleRequest.Parser, static (s, r, c) => s.Admin.Transactions.SettleByHand(r, c)) with
        {
            NeedsNoQuorum = true,
        },
        Unary("/transactionpb.Transactions/Reopen", "/v3/transaction/reopen", EtcdAccess.Root,
            TransactionReopenRequest.Parser, static (s, r, c) => s.Admin.Transactions.Reopen(r, c)),
        Unary("/keyspacepb.Keyspaces/Delete", "/v3/keyspace/delete", EtcdAccess.Root, KeyspaceDeleteRequest.Parser,
            static (s, r, c) => s.Admin.Keyspaces.Delete(r, c)),
        Unary("/keyspacepb.Keyspaces/List", "/v3/keyspace/list", EtcdAccess.ByRequest, KeyspaceListRequest.Parser,
            static (s, r, c) => s.Admin.Listing.List(r, c)),
        Unary(ExposureAdmin.Path, "/v3/exposure/list", EtcdAccess.Root, ExposureListRequest.Parser,
            static (s, _, c) => s.Admin.Exposure.List(c)) with { NeedsNoQuorum = true },
        Unary("/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list", EtcdAccess.BeforeLogin, MemberListRequest.Parser,
            static (s, r, c) => s.Admin.Members.List(r, c)),
        Unary("/etcdserverpb.Cluster/MemberAdd", "/v3/cluster/member/add", EtcdAccess.Root, MemberAddRequest.Parser,
            static (s, r, c) => s.Admin.Members.Add(r, c)),
        Unary("/etcdserverpb.Cluster/MemberPromote", "/v3/cluster/member/promote", EtcdAccess.Root, MemberPromoteRequest.Parser,
            static (s, r, c) => s.Admin.Members.Promote(r, c)),
        Unary("/etcdserverpb.Cluster/MemberUpdate", "/v3/cluster/member/update", EtcdAccess.Root, MemberUpdateRequest.Parser,
            static (s, r, c) => s.Admin.Members.Update(r, c)),
        Unary("/etcdserverpb.Cluster/MemberRemove", "/v3/cluster/member/remove", EtcdAccess.Root, MemberRemoveRequest.Parser,
            static (s, r, c) => s.Admin.Members.Remove(r, c)),
        Unary("/etcdserverpb.Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership", EtcdAccess.Root, MoveLeaderRequest.Parser,
            static (s, r, c) => s.Admin.Members.MoveLeader(r, c)),
        Unary("/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", EtcdAccess.AnyUser, StatusRequest.Parser,
            static (s, r, c) => s.Status(r, c)) with { NeedsNoQuorum = true },
        Unary("/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", EtcdAccess.Root, AlarmRequest.Parser,
            static (s, r, c) => s.Alarm(r, c)) with
        {
            AccessOf = static request =>
                ((AlarmRequest)request).Action == AlarmRequest.Types.AlarmAction.Get ? EtcdAccess.AnyUser : EtcdAccess.Root,
        },
        Unary("/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment", EtcdAccess.Root, DefragmentRequest.Parser,
            static (s, r, c) => s.Defragment(r, c)),
        Unary("/etcdserverpb.Maintenance/Hash", "/v3/maintenance/hash", EtcdAccess.Root, HashRequest.Parser, static (s, r, c) => s.Hash(r, c)),
        Unary("/etcdserverpb.Maintenance/HashKV", "/v3/maintenance/hashkv", EtcdAccess.Root, HashKVRequest.Parser,
            static (s, r, c) => s.HashKV(r, c)),
        Unary("/etcdserverpb.Maintenance/Downgrade", "/v3/maintenance/downgrade", EtcdAccess.Root, DowngradeRequest.Parser,
            static (s, r, c) => s.Downgrade(r, c)),
        Unary("/etcdserverpb.Auth/AuthEnable", "/v3/auth/enable", EtcdAccess.ByRequest, AuthEnableRequest.Parser,
            static (s, r, c) => s.Admin.Users.AuthEnable(r, c)),
        Unary("/etcdserverpb.Auth/AuthDisable", "/v3/auth/disable", EtcdAccess.ByRequest, AuthDisableRequest.Parser,
            static (s, r, c) => s.Admin.Users.AuthDisable(r, c)),
        Unary("/etcdserverpb.Auth/AuthStatus", "/v3/auth/status", EtcdAccess.Everyone, AuthStatusRequest.Parser,
            static (s, r, c) => s.Admin.Users.AuthStatus(r, c)),
        Unary("/etcdserverpb.Auth/Authenticate", "/v3/auth/authenticate", EtcdAccess.Everyone, AuthenticateRequest.Parser,
            static (s, r, c) => s.Admin.Logins.Authenticate(r, c)),
        Unary("/etcdserverpb.Auth/UserAdd", "/v3/auth/user/add", EtcdAccess.ByRequest, AuthUserAddRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserAdd(r, c)),
        Unary("/etcdserverpb.Auth/UserGet", "/v3/auth/user/get", EtcdAccess.ByRequest, AuthUserGetRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserGet(r, c)),
        Unary("/etcdserverpb.Auth/UserList", "/v3/auth/user/list", EtcdAccess.ByRequest, AuthUserListRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserList(r, c)),
        Unary("/etcdserverpb.Auth/UserDelete", "/v3/auth/user/delete", EtcdAccess.ByRequest, AuthUserDeleteRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserDelete(r, c)),
        Unary("/etcdserverpb.Auth/UserChangePassword", "/v3/auth/user/changepw", EtcdAccess.ByRequest, AuthUserChangePasswordRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserChangePassword(r, c)),
        Unary("/etcdserverpb.Auth/UserGrantRole", "/v3/auth/user/grant", EtcdAccess.ByRequest, AuthUserGrantRoleRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserGrantRole(r, c)),
        Unary("/etcdserverpb.Auth/UserRevokeRole", "/v3/auth/user/revoke", EtcdAccess.ByRequest, AuthUserRevokeRoleRequest.Parser,
            static (s, r, c) => s.Admin.Users.UserRevokeRole(r, c)),
        Unary("/etcdserverpb.Auth/RoleAdd", "/v3/auth/role/add", EtcdAccess.ByRequest, AuthRoleAddRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleAdd(r, c)),
        Unary("/etcdserverpb.Auth/RoleGet", "/v3/auth/role/get", EtcdAccess.ByRequest, AuthRoleGetRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleGet(r, c)),
        Unary("/etcdserverpb.Auth/RoleList", "/v3/auth/role/list", EtcdAccess.ByRequest, AuthRoleListRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleList(r, c)),
        Unary("/etcdserverpb.Auth/RoleDelete", "/v3/auth/role/delete", EtcdAccess.ByRequest, AuthRoleDeleteRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleDelete(r, c)),
        Unary("/etcdserverpb.Auth/RoleGrantPermission", "/v3/auth/role/grant", EtcdAccess.ByRequest, AuthRoleGrantPermissionRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleGrantPermission(r, c)),
        Unary("/etcdserverpb.Auth/RoleRevokePermission", "/v3/auth/role/revoke", EtcdAccess.ByRequest, AuthRoleRevokePermissionRequest.Parser,
            static (s, r, c) => s.Admin.Users.RoleRevokePermission(r, c)),
        Unary("/accesspb.Access/SetLock", "/v3/access/lock", EtcdAccess.Root, LockClusterRequest.Parser,
            static (s, r, c) => s.Admin.Access.SetLock(r, c)),
        Unary("/accesspb.Access/SetTrust", "/v3/access/trust", EtcdAccess.Root, TrustClusterRequest.Parser,
            static (s, r, c) => s.Admin.Access.SetTrust(r, c)),
        Unary("/accesspb.Access/Grant", "/v3/access/grant", EtcdAccess.Root, KeyspaceGrantRequest.Parser,
            static (s, r, c) => s.Admin.Access.Grant(r, c)),
        Unary("/accesspb.Access/Revoke", "/v3/access/revoke", EtcdAccess.Root, KeyspaceRevokeRequest.Parser,
            static (s, r, c) => s.Admin.Access.Revoke(r, c)),
        Unary("/accesspb.Access/Grants", "/v3/access/grants", EtcdAccess.Root, KeyspaceGrantsRequest.Parser,
            static (s, r, c) => s.Admin.Access.Grants(r, c)),
        Unary("/grpc.health.v1.Health/Check", null, EtcdAccess.Everyone, HealthCheckRequest.Parser, static (s, r, c) => s.HealthCheck(r, c)),
        Unary("/grpc.health.v1.Health/List", null, EtcdAccess.Everyone, HealthListRequest.Parser, static (s, r, c) => s.HealthList(r, c)),
    ];

    public static readonly ImmutableArray<EtcdStreamRpc> Streams =
    [
        Stream("/etcdserverpb.KV/RangeStream", null, EtcdAccess.ByRequest, RangeRequest.Parser, static (s, stream, c) => s.RangeStream(stream, c)),
        Stream("/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive", EtcdAccess.ByRequest, LeaseKeepAliveRequest.Parser,
            static (s, stream, c) => s.LeaseKeepAlive(stream, c)),
        Stream("/v3electionpb.Election/Observe", "/v3/election/observe", EtcdAccess.ByRequest, LeaderRequest.Parser,
            static (s, stream, c) => s.Observe(stream, c)),
        Stream(Snapshot, "/v3/maintenance/snapshot", EtcdAccess.Root, SnapshotRequest.Parser,
            static (s, stream, c) => s.Admin.Backups.Snapshot(stream, c)) with
        {
            AllowedOnLearner = true,
            NeedsNoQuorum = true,
        },
        Stream("/transactionpb.Transactions/PinMoment", null, EtcdAccess.Root, PinMomentRequest.Parser,
            static (s, stream, c) => s.Admin.Moments.Pin(stream, c)),
        Stream("/restorepb.Restores/ReadChunks", null, EtcdAccess.Root, ChunkReadRequest.Parser,
            static (s, stream, c) => s.Admin.Chunks.Read(stream, c)) with { AllowedOnLearner = true },
        Stream(WriteChunk, null, EtcdAccess.Root, ChunkWriteRequest.Parser,
            static (s, stream, c) => s.Admin.Chunks.Write(stream, c)),
        Stream("/etcdserverpb.Watch/Watch", "/v3/watch", EtcdAccess.ByRequest, WatchRequest.Parser, static (s, stream, c) => s.Watch(stream, c)) with
        {
            BeginsInElection = true,
            Decoded = static response => WatchResponse.Parser.ParseFrom(response.ToByteString()),
        },
        Stream("/grpc.health.v1.Health/Watch", null, EtcdAccess.Everyone, HealthCheckRequest.Parser, static (s, stream, c) => s.HealthWatch(stream, c)) with
        {
            AllowedOnLearner = true,
        },
    ];

    public static readonly FrozenDictionary<string, EtcdRpc> ByPath = All.ToFrozenDictionary(rpc => rpc.Path);

    public static readonly FrozenDictionary<string, EtcdRpc> ByJsonPath = All.Select(rpc => (Path: rpc.JsonPath, Rpc: rpc))
        .Concat(All.Select(rpc => (Path: rpc.OldJsonPath, Rpc: rpc)))
        .Where(pair => pair.Path is not null)
        .ToFrozenDictionary(pair => pair.Path!, pair => pair.Rpc);

    public static readonly FrozenDictionary<string, EtcdStreamRpc> StreamsByPath = Streams.ToFrozenDictionary(rpc => rpc.Path);

    public static readonly FrozenDictionary<string, EtcdStreamRpc> StreamsByJsonPath =
        Streams.Where(rpc => rpc.JsonPath is not null).ToFrozenDictionary(rpc => rpc.JsonPath!);

    /// <summary>Services of which at least one RPC is served: decides which of gRPC's two refusals an unknown path gets.</summary>
    public static readonly FrozenSet<string> Services =
        All.Select(rpc => rpc.Path).Concat(Streams.Select(rpc => rpc.Path)).Select(path => path[1..path.LastIndexOf('/')]).ToFrozenSet();

    private static readonly FrozenSet<string> KeyServices = ["etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease", "v3lockpb.Lock", "v3electionpb.Election"];

    // What a member says of itself, or is to do itself.
    private static readonly FrozenSet<string> OfOneMember =
    [
        "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Defragment", "/etcdserverpb.Maintenance/Hash", "/etcdserverpb.Maintenance/HashKV",
        "/etcdserverpb.Maintenance/MoveLeader", "/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/List", "/grpc.health.v1.Health/Watch",
    ];

    private static readonly FrozenSet<string> Reads =
    [
        "/etcdserverpb.KV/Range", "/etcdserverpb.Lease/LeaseTimeToLive", "/etcdserverpb.Lease/LeaseLeases", "/v3electionpb.Election/Leader", "/keyspacepb.Keyspaces/List",
        "/placementpb.Placements/Status", "/recoverypb.Recovery/Plan", "/schedulepb.BackupSchedule/Show",
        "/etcdserverpb.Cluster/MemberList", "/etcdserverpb.Auth/AuthStatus", "/etcdserverpb.Auth/UserGet", "/etcdserverpb.Auth/UserList", "/etcdserverpb.Auth/RoleGet",
        "/etcdserverpb.Auth/RoleList", "/accesspb.Access/Grants", ExposureAdmin.Path,
        "/transactionpb.Transactions/List",
    ];

    /// <summary>True if whichever member shows the keyspace can serve an RPC for another one.</summary>
    public static bool IsServedByAny(string path) => (ByPath.ContainsKey(path) || StreamsByPath.ContainsKey(path)) && !OfOneMember.Contains(path);

    /// <summary>True if a call may be sent again whatever became of it, as long as its client has no answer. Most streams are such: what they begin ends with them, and renewals do no harm.</summary>
    public static bool IsRepeatable(string path) =>
        Reads.Contains(path) || (StreamsByPath.ContainsKey(path) && path != WriteChunk);

    /// <summary>True if a call takes a place in a queue, which its lease has once, and waits until that is the first.</summary>
    public static bool Queues(string path) => path is "/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign";

    /// <summary>True if an RPC is about the keys of an etcd keyspace, and means nothing to another kind.</summary>
    public static bool IsAboutKeys(string path) => path == "/etcdserverpb.Maintenance/HashKV" || KeyServices.Contains(path[1..path.LastIndexOf('/')]);

    private static EtcdStreamRpc Stream<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, IEtcdStream, EtcdCall, ValueTask<EtcdError?>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, new TRequest().Descriptor, handler);

    private static EtcdRpc Unary<TRequest>(
        string path, string? jsonPath, EtcdAccess access, MessageParser<TRequest> parser,
        Func<EtcdService, TRequest, EtcdCall, ValueTask<EtcdResult>> handler)
        where TRequest : class, IMessage<TRequest>, new() =>
        new(path, jsonPath, access, parser, (service, request, call) => handler(service, (TRequest)request, call))
        {
            RequestType = new TRequest().Descriptor,
        };
}
