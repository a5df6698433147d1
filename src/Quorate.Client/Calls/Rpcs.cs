using Google.Protobuf;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Calls;

/// <summary>One method of the etcd v3 API.</summary>
/// <param name="service">With its package.</param>
/// <param name="method">Its name.</param>
/// <param name="parser">Reads the answer.</param>
/// <param name="isRepeatable">True of a request that does no more if it is carried out again: a read, a renewal. Null: none is such.</param>
internal sealed class Rpc<TRequest, TResponse>(
    string service, string method, MessageParser<TResponse> parser, Func<TRequest, bool>? isRepeatable = null)
    where TRequest : IMessage<TRequest>
    where TResponse : IMessage<TResponse>
{
    public string Service { get; } = service;

    public string Method { get; } = method;

    public string Path { get; } = $"/{service}/{method}";

    public MessageParser<TResponse> Parser { get; } = parser;

    /// <summary>True if a member serves it without a quorum; see <see cref="TokenKeeper"/>.</summary>
    public bool NeedsNoQuorum { get; init; }

    /// <summary>How long a request that may have taken effect can be sent again. Default: without a limit.</summary>
    public TimeSpan RetryWindow { get; init; } = TimeSpan.MaxValue;

    /// <summary>True for plain HTTP, such as <see cref="TransactionRpc"/>. Both messages wrap JSON.</summary>
    public bool IsJson { get; init; }

    /// <summary>Whether a request may be sent again after any failure that may pass.</summary>
    public bool IsRepeatable(TRequest request) => isRepeatable?.Invoke(request) ?? false;
}

/// <summary>The methods that clients and tools call. To add one: a line here.</summary>
internal static class Rpcs
{
    /// <summary>Reads keys.</summary>
    public static Rpc<RangeRequest, RangeResponse> Range { get; } =
        new("etcdserverpb.KV", "Range", RangeResponse.Parser, static _ => true);

    /// <summary>Reads keys in parts; a stream.</summary>
    public static Rpc<RangeRequest, RangeStreamResponse> RangeStream { get; } =
        new("etcdserverpb.KV", "RangeStream", RangeStreamResponse.Parser, static _ => true);

    /// <summary>Writes one key.</summary>
    public static Rpc<PutRequest, PutResponse> Put { get; } = new("etcdserverpb.KV", "Put", PutResponse.Parser);

    /// <summary>Deletes keys.</summary>
    public static Rpc<DeleteRangeRequest, DeleteRangeResponse> DeleteRange { get; } =
        new("etcdserverpb.KV", "DeleteRange", DeleteRangeResponse.Parser);

    /// <summary>Compares, then reads and writes at one revision.</summary>
    public static Rpc<TxnRequest, TxnResponse> Txn { get; } =
        new("etcdserverpb.KV", "Txn", TxnResponse.Parser, IsReadOnlyTxn);

    /// <summary>Forgets revisions.</summary>
    public static Rpc<CompactionRequest, CompactionResponse> Compact { get; } =
        new("etcdserverpb.KV", "Compact", CompactionResponse.Parser);

    /// <summary>Tells of changes; a stream both ways.</summary>
    public static Rpc<WatchRequest, WatchResponse> Watch { get; } = new("etcdserverpb.Watch", "Watch", WatchResponse.Parser);

    /// <summary>Sets the backup schedule.</summary>
    public static Rpc<ScheduleSetRequest, ScheduleResponse> ScheduleSet { get; } =
        new("schedulepb.BackupSchedule", "Set", ScheduleResponse.Parser);

    /// <summary>Reads the backup schedule and its last results.</summary>
    public static Rpc<ScheduleRequest, ScheduleResponse> ScheduleShow { get; } =
        new("schedulepb.BackupSchedule", "Show", ScheduleResponse.Parser, static _ => true);

    /// <summary>Ends the backup schedule.</summary>
    public static Rpc<ScheduleRequest, ScheduleResponse> ScheduleClear { get; } =
        new("schedulepb.BackupSchedule", "Clear", ScheduleResponse.Parser);

    /// <summary>Asks for a scheduled backup now.</summary>
    public static Rpc<ScheduleRequest, ScheduleResponse> ScheduleRun { get; } =
        new("schedulepb.BackupSchedule", "Run", ScheduleResponse.Parser);

    /// <summary>State of the member asked.</summary>
    public static Rpc<StatusRequest, StatusResponse> Status { get; } =
        new("etcdserverpb.Maintenance", "Status", StatusResponse.Parser, static _ => true) { NeedsNoQuorum = true };

    /// <summary>A member's whole keyspace, or the changes since a revision, in our own format; its SHA-256 last.</summary>
    public static Rpc<SnapshotRequest, SnapshotResponse> Snapshot { get; } =
        new("etcdserverpb.Maintenance", "Snapshot", SnapshotResponse.Parser, static _ => true) { NeedsNoQuorum = true };

    /// <summary>The hash of a member's history of keys up to a revision.</summary>
    public static Rpc<HashKVRequest, HashKVResponse> HashKV { get; } =
        new("etcdserverpb.Maintenance", "HashKV", HashKVResponse.Parser, static _ => true);

    /// <summary>Whether the member asked is alive or ready.</summary>
    public static Rpc<HealthCheckRequest, HealthCheckResponse> HealthCheck { get; } =
        new("grpc.health.v1.Health", "Check", HealthCheckResponse.Parser, static _ => true);

    /// <summary>Alarms of the cluster.</summary>
    public static Rpc<AlarmRequest, AlarmResponse> Alarm { get; } =
        new("etcdserverpb.Maintenance", "Alarm", AlarmResponse.Parser, static r => r.Action == AlarmRequest.Types.AlarmAction.Get);

    /// <summary>Starts to reclaim disk space on the member that is called.</summary>
    public static Rpc<DefragmentRequest, DefragmentResponse> Defragment { get; } =
        new("etcdserverpb.Maintenance", "Defragment", DefragmentResponse.Parser, static _ => true);

    /// <summary>Members of the cluster.</summary>
    public static Rpc<MemberListRequest, MemberListResponse> MemberList { get; } =
        new("etcdserverpb.Cluster", "MemberList", MemberListResponse.Parser, static _ => true);

    /// <summary>Creates a keyspace.</summary>
    public static Rpc<KeyspaceCreateRequest, KeyspaceResponse> KeyspaceCreate { get; } =
        new("keyspacepb.Keyspaces", "Create", KeyspaceResponse.Parser);

    /// <summary>Changes a keyspace's options.</summary>
    public static Rpc<KeyspaceUpdateRequest, KeyspaceResponse> KeyspaceUpdate { get; } =
        new("keyspacepb.Keyspaces", "Update", KeyspaceResponse.Parser);

    /// <summary>Changes a keyspace's limits and weight.</summary>
    public static Rpc<KeyspaceLimitsRequest, KeyspaceResponse> KeyspaceSetLimits { get; } =
        new("keyspacepb.Keyspaces", "SetLimits", KeyspaceResponse.Parser);

    /// <summary>Begins to tell a keyspace's changes as a topic of event streams, or ends it.</summary>
    public static Rpc<KeyspaceChangesRequest, KeyspaceResponse> KeyspaceChanges { get; } =
        new("keyspacepb.Keyspaces", "Changes", KeyspaceResponse.Parser);

    /// <summary>Says how many members are to hold a keyspace.</summary>
    public static Rpc<KeyspaceCopiesRequest, KeyspaceResponse> KeyspaceCopies { get; } =
        new("keyspacepb.Keyspaces", "Copies", KeyspaceResponse.Parser);

    /// <summary>Ties a keyspace to a label, or unties it.</summary>
    public static Rpc<KeyspaceLabelRequest, KeyspaceResponse> KeyspaceLabel { get; } =
        new("keyspacepb.Keyspaces", "Label", KeyspaceResponse.Parser);

    /// <summary>Changes the sites of an available keyspace.</summary>
    public static Rpc<KeyspaceSitesRequest, KeyspaceResponse> KeyspaceSites { get; } =
        new("keyspacepb.Keyspaces", "Sites", KeyspaceResponse.Parser);

    /// <summary>Runs a command that the kind of the client's keyspace defines.</summary>
    public static Rpc<KindCommandRequest, KindCommandResponse> KindCommand { get; } =
        new("keyspacepb.Keyspaces", "Command", KindCommandResponse.Parser);

    /// <summary>Changes when a sharded keyspace splits its shards by itself.</summary>
    public static Rpc<KeyspaceAutoSplitRequest, KeyspaceResponse> KeyspaceAutoSplit { get; } =
        new("keyspacepb.Keyspaces", "AutoSplit", KeyspaceResponse.Parser);

    /// <summary>Begins to give a keyspace more shards.</summary>
    public static Rpc<KeyspaceGrowRequest, KeyspaceResponse> KeyspaceGrow { get; } =
        new("keyspacepb.Keyspaces", "Grow", KeyspaceResponse.Parser);

    /// <summary>Splits a group of a keyspace that has several.</summary>
    public static Rpc<ShardSplitRequest, KeyspaceResponse> ShardSplit { get; } =
        new("keyspacepb.Keyspaces", "Split", KeyspaceResponse.Parser);

    /// <summary>Which members hold copies of what, and what is done about it.</summary>
    public static Rpc<PlacementStatusRequest, PlacementStatusResponse> PlacementStatus { get; } =
        new("placementpb.Placements", "Status", PlacementStatusResponse.Parser, static _ => true)
        {
            NeedsNoQuorum = true,
        };

    /// <summary>Tells a member of other members, and returns those that it knows.</summary>
    public static Rpc<RecoveryIntroduceRequest, RecoveryIntroduceResponse> RecoveryIntroduce { get; } =
        new("recoverypb.Recovery", "Introduce", RecoveryIntroduceResponse.Parser, static _ => true)
        {
            NeedsNoQuorum = true,
        };

    /// <summary>Plans the recovery from quorum loss.</summary>
    public static Rpc<RecoveryPlanRequest, RecoveryPlanResponse> RecoveryPlan { get; } =
        new("recoverypb.Recovery", "Plan", RecoveryPlanResponse.Parser, static _ => true) { NeedsNoQuorum = true };

    /// <summary>Takes the next step of such a plan.</summary>
    public static Rpc<RecoveryStepRequest, RecoveryStepResponse> RecoveryStep { get; } =
        new("recoverypb.Recovery", "Step", RecoveryStepResponse.Parser, static _ => true) { NeedsNoQuorum = true };

    /// <summary>Says what a member is to do.</summary>
    public static Rpc<MemberModeRequest, MemberModeResponse> MemberMode { get; } =
        new("placementpb.Placements", "SetMode", MemberModeResponse.Parser);

    /// <summary>Begins to move a copy of a group from one member to another.</summary>
    public static Rpc<ShardMoveRequest, ShardMoveResponse> ShardMove { get; } =
        new("placementpb.Placements", "Move", ShardMoveResponse.Parser);

    /// <summary>Begins a planned switch to the standby members.</summary>
    public static Rpc<SwitchRequest, SwitchResponse> Switch { get; } =
        new("placementpb.Placements", "Switch", SwitchResponse.Parser);

    /// <summary>Returns a test cluster to its seed.</summary>
    public static Rpc<ClusterResetRequest, ClusterResetResponse> ClusterReset { get; } =
        new("resetpb.Cluster", "Reset", ClusterResetResponse.Parser);

    /// <summary>Deletes a keyspace and all it holds.</summary>
    public static Rpc<KeyspaceDeleteRequest, KeyspaceResponse> KeyspaceDelete { get; } =
        new("keyspacepb.Keyspaces", "Delete", KeyspaceResponse.Parser);

    /// <summary>Begins to restore a keyspace into the running cluster.</summary>
    public static Rpc<RestoreBeginRequest, RestoreResponse> RestoreBegin { get; } =
        new("restorepb.Restores", "Begin", RestoreResponse.Parser, static _ => true);

    /// <summary>Adds a batch of records to a shard that is being restored.</summary>
    public static Rpc<RestoreWriteRequest, RestoreResponse> RestoreWrite { get; } =
        new("restorepb.Restores", "Write", RestoreResponse.Parser, static _ => true);

    /// <summary>Stores a chunk that one of those records refers to.</summary>
    public static Rpc<ChunkWriteRequest, ChunkResponse> WriteChunk { get; } =
        new("restorepb.Restores", "WriteChunk", ChunkResponse.Parser);

    /// <summary>Holds and reads the chunks of a keyspace for a backup.</summary>
    public static Rpc<ChunkReadRequest, ChunkResponse> ReadChunks { get; } =
        new("restorepb.Restores", "ReadChunks", ChunkResponse.Parser);

    /// <summary>Compares pinned views with the rows of a backup.</summary>
    public static Rpc<CompareRowsRequest, CompareRowsResponse> CompareRows { get; } =
        new("restorepb.Restores", "CompareRows", CompareRowsResponse.Parser);

    /// <summary>Carries a connection in a keyspace's own protocol.</summary>
    public static Rpc<SeedConnectRequest, SeedConnectResponse> SeedConnect { get; } =
        new("seedpb.Seeds", "Connect", SeedConnectResponse.Parser);

    /// <summary>Ends the records of such a shard.</summary>
    public static Rpc<RestoreSealRequest, RestoreResponse> RestoreSeal { get; } =
        new("restorepb.Restores", "Seal", RestoreResponse.Parser, static _ => true);

    /// <summary>Lets clients use a restored keyspace.</summary>
    public static Rpc<RestoreFinishRequest, RestoreResponse> RestoreFinish { get; } =
        new("restorepb.Restores", "Finish", RestoreResponse.Parser, static _ => true);

    /// <summary>Removes what an unfinished restore has written.</summary>
    public static Rpc<RestoreCancelRequest, RestoreResponse> RestoreCancel { get; } =
        new("restorepb.Restores", "Cancel", RestoreResponse.Parser, static _ => true);

    /// <summary>All keyspaces, and what the member asked sees of them.</summary>
    public static Rpc<KeyspaceListRequest, KeyspaceListResponse> KeyspaceList { get; } =
        new("keyspacepb.Keyspaces", "List", KeyspaceListResponse.Parser, static _ => true);

    /// <summary>The prepared parts, commit records and closed gates of all shards.</summary>
    public static Rpc<TransactionListRequest, TransactionListResponse> TransactionList { get; } =
        new("transactionpb.Transactions", "List", TransactionListResponse.Parser, static _ => true)
        {
            NeedsNoQuorum = true,
        };

    /// <summary>Ends the prepared parts of an attempt without its coordinator.</summary>
    public static Rpc<TransactionSettleRequest, TransactionSettleResponse> TransactionSettle { get; } =
        new("transactionpb.Transactions", "Settle", TransactionSettleResponse.Parser) { NeedsNoQuorum = true };

    /// <summary>Opens the gates that an unfinished deletion has left closed.</summary>
    public static Rpc<TransactionReopenRequest, TransactionReopenResponse> TransactionReopen { get; } =
        new("transactionpb.Transactions", "Reopen", TransactionReopenResponse.Parser);

    /// <summary>Pins views of keyspaces as of one moment, for as long as the call lasts.</summary>
    public static Rpc<PinMomentRequest, PinMomentResponse> PinMoment { get; } =
        new("transactionpb.Transactions", "PinMoment", PinMomentResponse.Parser);

    /// <summary>Locks or unlocks the cluster.</summary>
    public static Rpc<LockClusterRequest, AccessResponse> SetLock { get; } =
        new("accesspb.Access", "SetLock", AccessResponse.Parser);

    /// <summary>Lets the cluster's users into a keyspace with its own authentication, or shuts them out.</summary>
    public static Rpc<TrustClusterRequest, TrustClusterResponse> SetTrust { get; } =
        new("accesspb.Access", "SetTrust", TrustClusterResponse.Parser);

    /// <summary>Allows or forbids a public bucket in a locked cluster.</summary>
    public static Rpc<PublicBucketRequest, AccessResponse> SetPublic { get; } =
        new("accesspb.Access", "SetPublic", AccessResponse.Parser);

    /// <summary>Changes or rotates a password.</summary>
    public static Rpc<SetPasswordRequest, AuthUserChangePasswordResponse> SetPassword { get; } =
        new("accesspb.Access", "SetPassword", AuthUserChangePasswordResponse.Parser);

    /// <summary>Ends the old password of a rotation.</summary>
    public static Rpc<RetirePasswordRequest, AuthUserChangePasswordResponse> RetirePassword { get; } =
        new("accesspb.Access", "RetirePassword", AuthUserChangePasswordResponse.Parser);

    /// <summary>Grants a role a right in a keyspace.</summary>
    public static Rpc<KeyspaceGrantRequest, AccessResponse> KeyspaceGrant { get; } =
        new("accesspb.Access", "Grant", AccessResponse.Parser);

    /// <summary>Revokes such a right.</summary>
    public static Rpc<KeyspaceRevokeRequest, AccessResponse> KeyspaceRevoke { get; } =
        new("accesspb.Access", "Revoke", AccessResponse.Parser);

    /// <summary>Lists the rights of a role in keyspaces.</summary>
    public static Rpc<KeyspaceGrantsRequest, KeyspaceGrantsResponse> KeyspaceGrants { get; } =
        new("accesspb.Access", "Grants", KeyspaceGrantsResponse.Parser, static _ => true);

    /// <summary>The ports and keyspaces that anonymous clients can use.</summary>
    public static Rpc<ExposureListRequest, ExposureListResponse> ExposureList { get; } =
        new("exposurepb.Exposure", "List", ExposureListResponse.Parser, static _ => true) { NeedsNoQuorum = true };

    /// <summary>Adds a member.</summary>
    public static Rpc<MemberAddRequest, MemberAddResponse> MemberAdd { get; } =
        new("etcdserverpb.Cluster", "MemberAdd", MemberAddResponse.Parser);

    /// <summary>Gives a learner its vote.</summary>
    public static Rpc<MemberPromoteRequest, MemberPromoteResponse> MemberPromote { get; } =
        new("etcdserverpb.Cluster", "MemberPromote", MemberPromoteResponse.Parser);

    /// <summary>Changes where peers reach a member.</summary>
    public static Rpc<MemberUpdateRequest, MemberUpdateResponse> MemberUpdate { get; } =
        new("etcdserverpb.Cluster", "MemberUpdate", MemberUpdateResponse.Parser);

    /// <summary>Removes a member.</summary>
    public static Rpc<MemberRemoveRequest, MemberRemoveResponse> MemberRemove { get; } =
        new("etcdserverpb.Cluster", "MemberRemove", MemberRemoveResponse.Parser);

    /// <summary>Hands leadership over; only the leader does.</summary>
    public static Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader { get; } =
        new("etcdserverpb.Maintenance", "MoveLeader", MoveLeaderResponse.Parser);

    /// <summary>Creates a lease.</summary>
    public static Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant { get; } =
        new("etcdserverpb.Lease", "LeaseGrant", LeaseGrantResponse.Parser);

    /// <summary>Ends a lease.</summary>
    public static Rpc<LeaseRevokeRequest, LeaseRevokeResponse> LeaseRevoke { get; } =
        new("etcdserverpb.Lease", "LeaseRevoke", LeaseRevokeResponse.Parser);

    /// <summary>Renews leases. A stream; one request and the end of requests look the same as a unary call on the wire, and get one answer.</summary>
    public static Rpc<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive { get; } =
        new("etcdserverpb.Lease", "LeaseKeepAlive", LeaseKeepAliveResponse.Parser, static _ => true);

    /// <summary>A lease, and its keys.</summary>
    public static Rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive { get; } =
        new("etcdserverpb.Lease", "LeaseTimeToLive", LeaseTimeToLiveResponse.Parser, static _ => true);

    /// <summary>All leases.</summary>
    public static Rpc<LeaseLeasesRequest, LeaseLeasesResponse> LeaseLeases { get; } =
        new("etcdserverpb.Lease", "LeaseLeases", LeaseLeasesResponse.Parser, static _ => true);

    /// <summary>Acquires a lock; waits for it as long as the call may last.</summary>
    public static Rpc<LockRequest, LockResponse> Lock { get; } = new("v3lockpb.Lock", "Lock", LockResponse.Parser);

    /// <summary>Releases a lock.</summary>
    public static Rpc<UnlockRequest, UnlockResponse> Unlock { get; } = new("v3lockpb.Lock", "Unlock", UnlockResponse.Parser);

    /// <summary>Becomes leader; waits for it as long as the call may last.</summary>
    public static Rpc<CampaignRequest, CampaignResponse> Campaign { get; } =
        new("v3electionpb.Election", "Campaign", CampaignResponse.Parser);

    /// <summary>Changes what a leader says.</summary>
    public static Rpc<ProclaimRequest, ProclaimResponse> Proclaim { get; } =
        new("v3electionpb.Election", "Proclaim", ProclaimResponse.Parser);

    /// <summary>Who leads.</summary>
    public static Rpc<LeaderRequest, LeaderResponse> Leader { get; } =
        new("v3electionpb.Election", "Leader", LeaderResponse.Parser, static _ => true);

    /// <summary>Who leads and what leaders say, as it changes; a stream.</summary>
    public static Rpc<LeaderRequest, LeaderResponse> Observe { get; } =
        new("v3electionpb.Election", "Observe", LeaderResponse.Parser, static _ => true);

    /// <summary>Leads no more.</summary>
    public static Rpc<ResignRequest, ResignResponse> Resign { get; } =
        new("v3electionpb.Election", "Resign", ResignResponse.Parser);

    /// <summary>Asks for users from now on.</summary>
    public static Rpc<AuthEnableRequest, AuthEnableResponse> AuthEnable { get; } =
        new("etcdserverpb.Auth", "AuthEnable", AuthEnableResponse.Parser);

    /// <summary>Asks for users no more.</summary>
    public static Rpc<AuthDisableRequest, AuthDisableResponse> AuthDisable { get; } =
        new("etcdserverpb.Auth", "AuthDisable", AuthDisableResponse.Parser);

    /// <summary>Whether users are asked for.</summary>
    public static Rpc<AuthStatusRequest, AuthStatusResponse> AuthStatus { get; } =
        new("etcdserverpb.Auth", "AuthStatus", AuthStatusResponse.Parser, static _ => true);

    /// <summary>Gives a token for a password; one more does no harm.</summary>
    public static Rpc<AuthenticateRequest, AuthenticateResponse> Authenticate { get; } =
        new("etcdserverpb.Auth", "Authenticate", AuthenticateResponse.Parser, static _ => true);

    /// <summary>Adds a user.</summary>
    public static Rpc<AuthUserAddRequest, AuthUserAddResponse> UserAdd { get; } =
        new("etcdserverpb.Auth", "UserAdd", AuthUserAddResponse.Parser);

    /// <summary>A user's roles.</summary>
    public static Rpc<AuthUserGetRequest, AuthUserGetResponse> UserGet { get; } =
        new("etcdserverpb.Auth", "UserGet", AuthUserGetResponse.Parser, static _ => true);

    /// <summary>All users.</summary>
    public static Rpc<AuthUserListRequest, AuthUserListResponse> UserList { get; } =
        new("etcdserverpb.Auth", "UserList", AuthUserListResponse.Parser, static _ => true);

    /// <summary>Deletes a user.</summary>
    public static Rpc<AuthUserDeleteRequest, AuthUserDeleteResponse> UserDelete { get; } =
        new("etcdserverpb.Auth", "UserDelete", AuthUserDeleteResponse.Parser);

    /// <summary>Changes a user's password.</summary>
    public static Rpc<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse> UserChangePassword { get; } =
        new("etcdserverpb.Auth", "UserChangePassword", AuthUserChangePasswordResponse.Parser);

    /// <summary>Gives a user a role.</summary>
    public static Rpc<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse> UserGrantRole { get; } =
        new("etcdserverpb.Auth", "UserGrantRole", AuthUserGrantRoleResponse.Parser);

    /// <summary>Takes a role from a user.</summary>
    public static Rpc<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse> UserRevokeRole { get; } =
        new("etcdserverpb.Auth", "UserRevokeRole", AuthUserRevokeRoleResponse.Parser);

    /// <summary>Adds a role.</summary>
    public static Rpc<AuthRoleAddRequest, AuthRoleAddResponse> RoleAdd { get; } =
        new("etcdserverpb.Auth", "RoleAdd", AuthRoleAddResponse.Parser);

    /// <summary>A role's permissions.</summary>
    public static Rpc<AuthRoleGetRequest, AuthRoleGetResponse> RoleGet { get; } =
        new("etcdserverpb.Auth", "RoleGet", AuthRoleGetResponse.Parser, static _ => true);

    /// <summary>All roles.</summary>
    public static Rpc<AuthRoleListRequest, AuthRoleListResponse> RoleList { get; } =
        new("etcdserverpb.Auth", "RoleList", AuthRoleListResponse.Parser, static _ => true);

    /// <summary>Deletes a role.</summary>
    public static Rpc<AuthRoleDeleteRequest, AuthRoleDeleteResponse> RoleDelete { get; } =
        new("etcdserverpb.Auth", "RoleDelete", AuthRoleDeleteResponse.Parser);

    /// <summary>Gives a role a permission.</summary>
    public static Rpc<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse> RoleGrantPermission { get; } =
        new("etcdserverpb.Auth", "RoleGrantPermission", AuthRoleGrantPermissionResponse.Parser);

    /// <summary>Takes a permission from a role.</summary>
    public static Rpc<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse> RoleRevokePermission { get; } =
        new("etcdserverpb.Auth", "RoleRevokePermission", AuthRoleRevokePermissionResponse.Parser);

    private static bool IsReadOnlyTxn(TxnRequest request) =>
        request.Success.Concat(request.Failure).All(static op => op.RequestCase switch
        {
            RequestOp.RequestOneofCase.RequestRange => true,
            RequestOp.RequestOneofCase.RequestTxn => IsReadOnlyTxn(op.RequestTxn),
            _ => false,
        });
}
