using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>Why an RPC was refused or failed, in etcd's words. Clients match the text, not only the status.</summary>
/// <param name="Status">The gRPC status.</param>
/// <param name="Message">The text, as etcd sends it.</param>
internal sealed record RpcError(GrpcStatus Status, string Message);

/// <summary>
/// All errors of the client port; the texts are those of etcd's api/v3rpc/rpctypes/error.go and, for the transport, of
/// grpc-go, which every etcd answers with.
/// </summary>
internal static class RpcErrors
{
    // The request is wrong.
    public static readonly RpcError EmptyKey = Invalid("key is not provided");
    public static readonly RpcError KeyNotFound = Invalid("key not found");
    public static readonly RpcError ValueProvided = Invalid("value is provided");
    public static readonly RpcError LeaseProvided = Invalid("lease is provided");
    public static readonly RpcError TooManyOps = Invalid("too many operations in txn request");
    public static readonly RpcError DuplicateKey = Invalid("duplicate key given in txn request");
    public static readonly RpcError InvalidSortOption = Invalid("invalid sort option");
    public static readonly RpcError RequestTooLarge = Invalid("request is too large");

    public static readonly RpcError NoSortInStreams =
        Of(GrpcStatus.Unimplemented, "RangeStream does not support custom sort orders");
    public static readonly RpcError NoFiltersInStreams =
        Of(GrpcStatus.Unimplemented, "RangeStream does not support revision filters");

    // The state does not allow it.
    public static readonly RpcError Compacted =
        Of(GrpcStatus.OutOfRange, "mvcc: required revision has been compacted");
    public static readonly RpcError FutureRevision =
        Of(GrpcStatus.OutOfRange, "mvcc: required revision is a future revision");
    public static readonly RpcError LeaseExists = Of(GrpcStatus.FailedPrecondition, "lease already exists");
    public static readonly RpcError LeaseTooLong = Of(GrpcStatus.OutOfRange, "too large lease TTL");
    public static readonly RpcError LeaseNotFound = Of(GrpcStatus.NotFound, "requested lease not found");
    public static readonly RpcError NoSpace = Of(GrpcStatus.ResourceExhausted, "mvcc: database space exceeded");
    public static readonly RpcError WrongDowngradeVersion = Invalid("wrong downgrade target version format");
    public static readonly RpcError InvalidDowngradeTarget = Invalid("invalid downgrade target version");
    public static readonly RpcError NoDowngrade = Of(GrpcStatus.FailedPrecondition, "no inflight downgrade job");
    public static readonly RpcError NotSupportedForLearner =
        Of(GrpcStatus.FailedPrecondition, "rpc not supported for learner");
    public static readonly RpcError LacksShards = Of(
        GrpcStatus.FailedPrecondition,
        "this member lacks some shards of the keyspace, so it cannot hash it; ask a member that holds all of them");

    // Of members.
    public static readonly RpcError MemberBadUrls = Invalid("given member URLs are invalid");
    public static readonly RpcError MemberNotFound = Of(GrpcStatus.NotFound, "member not found");
    public static readonly RpcError PeerUrlExists = Of(GrpcStatus.FailedPrecondition, "Peer URLs already exists");
    public static readonly RpcError TooManyLearners = Of(GrpcStatus.FailedPrecondition, "too many learner members in cluster");
    public static readonly RpcError NotLearner = Of(GrpcStatus.FailedPrecondition, "can only promote a learner member");
    public static readonly RpcError LearnerNotReady =
        Of(GrpcStatus.FailedPrecondition, "can only promote a learner member which is in sync with leader");

    public static readonly RpcError StandbyMember = Of(
        GrpcStatus.FailedPrecondition,
        "a standby member cannot be promoted alone; to promote its region, run quorate cluster switch");

    // etcd 3.4 forgets to give this one a code, and clients see Unknown.
    public static readonly RpcError NotEnoughStarted =
        Of(GrpcStatus.Unknown, "re-configuration failed due to not enough started members");
    public static readonly RpcError Unhealthy = Of(GrpcStatus.Unavailable, "unhealthy cluster");
    public static readonly RpcError RecoveryUnfinished = new(
        GrpcStatus.FailedPrecondition, "a recovery has not finished; if it was interrupted, run 'quorate recover'");
    public static readonly RpcError NotLeader = Of(GrpcStatus.FailedPrecondition, "not leader");
    public static readonly RpcError BadLeaderTransferee = Of(GrpcStatus.FailedPrecondition, "bad leader transferee");
    public static readonly RpcError LeaderTransferTimedOut =
        Of(GrpcStatus.Unavailable, "request timed out, leader transfer took too long");

    // Of users.
    public static readonly RpcError UserNameEmpty = Invalid("user name is empty");
    public static readonly RpcError RoleNameEmpty = Invalid("role name is empty");
    public static readonly RpcError AuthFailed = Invalid("authentication failed, invalid user ID or password");
    public static readonly RpcError PermissionNotGiven = Invalid("permission not given");
    public static readonly RpcError InvalidAuthManagement = Invalid("invalid auth management");
    public static readonly RpcError OldAuthRevision = Invalid("revision of auth store is old");
    public static readonly RpcError InvalidAuthToken = Of(GrpcStatus.Unauthenticated, "invalid auth token");
    public static readonly RpcError PermissionDenied = Of(GrpcStatus.PermissionDenied, "permission denied");
    public static readonly RpcError AuthNotEnabled = Of(GrpcStatus.FailedPrecondition, "authentication is not enabled");
    public static readonly RpcError RootUserMissing = Of(GrpcStatus.FailedPrecondition, "root user does not exist");
    public static readonly RpcError RootRoleMissing = Of(GrpcStatus.FailedPrecondition, "root user does not have root role");
    public static readonly RpcError UserExists = Of(GrpcStatus.FailedPrecondition, "user name already exists");
    public static readonly RpcError UserNotFound = Of(GrpcStatus.FailedPrecondition, "user name not found");
    public static readonly RpcError RoleExists = Of(GrpcStatus.FailedPrecondition, "role name already exists");
    public static readonly RpcError RoleNotFound = Of(GrpcStatus.FailedPrecondition, "role name not found");
    public static readonly RpcError RoleNotGranted = Of(GrpcStatus.FailedPrecondition, "role is not granted to the user");
    public static readonly RpcError PermissionNotGranted =
        Of(GrpcStatus.FailedPrecondition, "permission is not granted to the role");

    public static readonly RpcError ProtocolLoginNeeded = Of(
        GrpcStatus.PermissionDenied,
        "permission denied: this keyspace has a Redis password or ACL users. Log in as a Redis user that may run all "
        + "commands on all keys (+@all ~*), for example with --user default:PASSWORD");

    public static readonly RpcError ClusterLocked = Of(
        GrpcStatus.FailedPrecondition,
        "authentication cannot be disabled while the cluster is locked; run 'quorate auth unlock' first");

    public static readonly RpcError TrustIsLocked = Of(
        GrpcStatus.FailedPrecondition,
        "a keyspace cannot shut out the cluster's users while the cluster is locked; run 'quorate auth unlock' first");

    public static readonly RpcError TrustInDefault = Of(
        GrpcStatus.FailedPrecondition,
        "the users of the default keyspace are the cluster's users; name another keyspace with --keyspace");

    public static readonly RpcError TooManyGrants = Of(
        GrpcStatus.FailedPrecondition,
        $"a role has at most {KeyspaceGrant.MaxPerRole} keyspace grants; use a second role, or * for all keyspaces");

    public static readonly RpcError ClusterUsersInDefault = Of(
        GrpcStatus.FailedPrecondition,
        "the cluster's users and its lock are managed through the default keyspace; omit --keyspace");

    public static RpcError InvalidGrant(string problem) => Invalid(problem);

    public static RpcError UsersNotCopied(IReadOnlyCollection<string> keyspaces) => Of(
        GrpcStatus.DeadlineExceeded,
        "the change is saved, but these keyspaces do not have the cluster's current users and lock yet: "
        + string.Join(", ", keyspaces.Take(10)) + (keyspaces.Count > 10 ? $" and {keyspaces.Count - 10} more" : "")
        + ". They get them as soon as they have a quorum; see 'quorate status'");

    public static RpcError AdministratorNeeded(string keyspace) => Of(
        GrpcStatus.PermissionDenied,
        $"permission denied: keyspace {keyspace} requires a login, and its change topic would publish all its data. "
        + "Name its root user, or a Redis user with all rights, with --keyspace-user NAME:PASSWORD");

    // Go's, hence etcd's, without a code of its own.
    public static readonly RpcError PasswordTooLong =
        new(GrpcStatus.Unknown, $"bcrypt: password length exceeds {PasswordHash.MaxPasswordBytes} bytes");
    public static readonly RpcError VerifyOnly = new(GrpcStatus.Unknown, "auth: token signing attempted with verify-only key");

    public static readonly RpcError NoPasswordUser =
        new(GrpcStatus.Unknown, "auth: authentication failed, password was given for no password user");

    // Not now.
    public static readonly RpcError NoLeader = Of(GrpcStatus.Unavailable, "no leader");
    public static readonly RpcError TimedOut = Of(GrpcStatus.Unavailable, "request timed out");
    public static readonly RpcError TimedOutLeaderFailed =
        Of(GrpcStatus.Unavailable, "request timed out, possibly due to previous leader failure");
    public static readonly RpcError ConnectionLost = Of(GrpcStatus.Unavailable, "request timed out, possibly due to connection lost");
    public static readonly RpcError Stopped = Of(GrpcStatus.Unavailable, "server stopped");
    public static readonly RpcError TooManyRequests = Of(GrpcStatus.ResourceExhausted, "too many requests");
    public static readonly RpcError Corrupt = Of(GrpcStatus.DataLoss, "corrupt cluster");

    // Of a watch, not of its stream; etcd does not prefix them.
    public const string EmptyWatchRange = "mvcc: watcher range is empty";
    public const string DuplicateWatchId = "mvcc: duplicate watch ID provided on the WatchStream";

    /// <summary>An alarm as Status and health pages show it; Go's text of the message, the blank at its end too.</summary>
    public static string AlarmText(KvAlarm alarm) =>
        $"memberID:{alarm.Member} alarm:{HealthProblems.NameOf(alarm.Type)} ";

    // Of locks and elections; plain texts in etcd, too.
    public static readonly RpcError LockSessionExpired = new(GrpcStatus.Unknown, "mutex: session is expired");
    public static readonly RpcError ElectionNoLeader = new(GrpcStatus.Unknown, "election: no leader");
    public static readonly RpcError ElectionNotLeader = new(GrpcStatus.Unknown, "election: not leader");
    public static readonly RpcError MissingLeaderKey = new(GrpcStatus.Unknown, "\"leader\" field must be provided");

    // Of keyspaces, which etcd does not have.
    public static readonly RpcError KeyspaceName =
        Invalid(
            "a keyspace name must have 1 to 63 characters from a-z, 0-9, '.', '-' and '_', and start with a letter or "
            + "digit");
    public static readonly RpcError KeyspaceQuota = Invalid("a keyspace quota must be 0 (no quota) or more bytes");
    public static readonly RpcError KeyspaceExists = Of(GrpcStatus.AlreadyExists, "keyspace already exists");
    public static readonly RpcError KeyspaceNotFound = Of(GrpcStatus.NotFound, "keyspace not found");
    public static readonly RpcError KeyspaceGroupsChange =
        Of(GrpcStatus.Unavailable, "the shards of this keyspace are changing; no data is lost, try again");
    public static readonly RpcError TooManyKeyspaces =
        Of(
            GrpcStatus.ResourceExhausted,
            $"the cluster would exceed its limit of {KeyspaceRules.MaxKeyspaces} keyspaces "
            + $"({KeyspaceRules.MaxKeyspacesBefore} until all members run this version); each shard of a sharded "
            + "keyspace counts as one");
    public static readonly RpcError KeyspaceGroups = Invalid("a keyspace must have at least 1 shard");
    public static readonly RpcError KeyspaceIsDefault =
        Of(GrpcStatus.FailedPrecondition, "the default keyspace cannot be changed or deleted");
    public static readonly RpcError KeyspacesContradict =
        Invalid(
            "the port, path and metadata select different keyspaces; select only one, or none if the port belongs to a "
            + "keyspace");
    public static RpcError NoReadLevel(string text) =>
        Invalid($"{ReadWish.Header} is '{text}'; it must be session=REVISION, {ReadLevelText.Forms}");

    public static readonly RpcError OnlyInDefaultKeyspace =
        Of(
            GrpcStatus.FailedPrecondition,
            "members and keyspaces are managed through the default keyspace; send the request to the cluster's main "
            + "client port");
    public static readonly RpcError Restoring = Of(
        GrpcStatus.FailedPrecondition,
        "the keyspace is being restored; if the restore was interrupted, repeat it, or cancel it with "
        + "'quorate keyspace delete'");

    public static readonly RpcError KeyspaceNotHere =
        Of(GrpcStatus.Unavailable, "this member does not hold the keyspace, or not yet; ask again, or another member");

    public static readonly RpcError KeyspacePlaces =
        Of(
            GrpcStatus.Unavailable,
            "members that were chosen for the keyspace are leaving or have just left; nothing was changed, try again");
    public static readonly RpcError ShardNotFound =
        Of(
            GrpcStatus.NotFound,
            "this shard does not exist or cannot be split (see quorate shard list); a keyspace with one shard needs "
            + "'quorate keyspace update NAME --shards N' first");
    public static readonly RpcError ShardSlot =
        Invalid(
            "the split slot must belong to the shard, and must not be its first slot or slot 1; quorate shard list "
            + "shows the slots");
    public static readonly RpcError ShardBusy =
        Of(
            GrpcStatus.FailedPrecondition,
            "a shard of this keyspace is being split, or its replicas are changing; nothing was changed, try again "
            + "later");
    public static readonly RpcError HoldsVolumes =
        Of(
            GrpcStatus.FailedPrecondition,
            "the member is running and holds volumes, so it may have the last replica of data; nothing was changed. "
            + "Drain it first: quorate member drain NAME. To replace it without a spare member, stop it first");
    public static readonly RpcError HoldsLastFragments =
        Of(
            GrpcStatus.FailedPrecondition,
            "without this member, an erasure-coded volume would have too few fragments to be read; nothing was "
            + "changed. Start the member and add others first. If its data is lost, delete the keyspace");
    public static readonly RpcError ShardOfCache =
        Of(
            GrpcStatus.FailedPrecondition,
            "this keyspace is a cache, and a cache cannot be split; create a new keyspace with more --shards, or "
            + "disable eviction with CONFIG SET maxmemory 0 maxmemory-policy noeviction");
    public static readonly RpcError KeyspaceCopies =
        Invalid("the replication factor must be 1, 3, 5 or 7, or 0 for a replica on every member");
    public static readonly RpcError LabelNeedsReplicas =
        Of(
            GrpcStatus.FailedPrecondition,
            "a keyspace that is tied to a label cannot be on all members; give --replicas 1, 3, 5 or 7, or "
            + "--no-label");
    public static readonly RpcError MemberMode =
        Invalid("a member's mode must be full, leaving or maintenance; maintenance lasts from 1 second to 365 days");
    public static readonly RpcError KeyspaceKind =
        Of(
            GrpcStatus.Unavailable,
            "not all members have confirmed yet that they support this kind of keyspace; try again");

    public static readonly RpcError ClusterRecordsMove =
        Of(
            GrpcStatus.Unavailable,
            "the cluster's metadata is moving to its own shard, which takes a moment; nothing was changed, try "
            + "again");

    /// <summary>No build that this one knows of has such a kind.</summary>
    public static RpcError UnknownKind(string name, Catalog catalog) =>
        Invalid(
            $"unknown keyspace kind \"{name}\"; the kinds are: "
            + string.Join(", ", catalog.All.Select(static kind => kind.Name)));

    /// <summary>Something that a member does not know: it would stop at the first entry that speaks of it.</summary>
    /// <param name="what">Such as redis keyspaces.</param>
    /// <param name="level">From which on members know it.</param>
    /// <param name="members">What each of them knows.</param>
    public static RpcError NotEverywhere(string what, int level, ImmutableArray<MemberLevel> members)
    {
        string[] lacking =
        [
            .. members.Where(member => !(member.Level >= level)).Select(static member =>
                $"{(member.Name.Length > 0 ? member.Name : member.Node.Value.ToString("x", null))} {(member.Level is null ? "does not answer" : "runs an older version")}"),
        ];
        return lacking.Length == 0 ? KeyspaceKind : Of(
            GrpcStatus.FailedPrecondition,
            $"not all members support {what}: {string.Join(", ", lacking)}; start them with this version or remove "
            + "them, then try again");
    }

    /// <summary>More copies were asked for than there are members for them.</summary>
    public static RpcError TooManyCopies(int copies, int members) =>
        Of(
            GrpcStatus.FailedPrecondition,
            $"{copies} replicas need {copies} members, but only {members} can take a replica now; add members, lower "
            + "--replicas, or check the other members with quorate cluster status");

    /// <summary>A member cannot be emptied.</summary>
    public static RpcError CannotLeave(string reason) => Of(GrpcStatus.FailedPrecondition, reason);

    /// <summary>A copy is not moved; see <c>MoveRules</c>.</summary>
    public static RpcError CannotMove(string reason) => Of(GrpcStatus.FailedPrecondition, reason);

    /// <summary>Keys, watches and leases were asked of a keyspace of another kind.</summary>
    public static RpcError OtherKind(string keyspace, string kind) => Of(
        GrpcStatus.FailedPrecondition,
        $"{keyspace} is a {kind} keyspace: use its {char.ToUpperInvariant(kind[0])}{kind[1..]} port (--{kind}-listen, --keyspace-listen {keyspace}={kind}://...)");

    public static RpcError NoCache(MachineKind kind, string policy) => Invalid(
        kind.LimitMemory is null
            ? $"{kind.Name} keyspaces have no memory limit; use --quota-bytes to limit their size"
            : "a cache needs a memory limit (--maxmemory) and one of these eviction policies: "
                + $"{string.Join(", ", kind.EvictionPolicies)}; not \"{policy}\"");

    /// <summary>An erasure code that a keyspace cannot have.</summary>
    public static RpcError InvalidErasure(string reason) => Invalid(reason);

    /// <summary>See <see cref="KvRefusal.HoldsSite"/>.</summary>
    public static readonly RpcError HoldsSite = Of(
        GrpcStatus.FailedPrecondition,
        "this member holds a site that may have writes which no other site has; 'quorate site list' shows it; drain "
        + "the member while it runs, or give those writes up with 'quorate site replace' or 'quorate site remove'");

    /// <summary>See <see cref="KvRefusal.SitesChanged"/>.</summary>
    public static readonly RpcError SitesChanged = Of(
        GrpcStatus.FailedPrecondition,
        "the keyspace's sites changed during the request, which did nothing; check 'quorate site list', and try again");

    /// <summary>See <see cref="KvRefusal.LastFilledSite"/>.</summary>
    public static readonly RpcError LastFilledSite = Of(
        GrpcStatus.FailedPrecondition,
        "no other site has all the keyspace's data; wait until 'quorate site list' shows another site as ready");

    /// <summary>An erasure code for which the cluster has too few members or zones.</summary>
    public static RpcError NoPlacesForErasure(string reason) => Of(GrpcStatus.FailedPrecondition, reason);

    /// <summary>A keyspace that cannot be spread over several groups.</summary>
    public static RpcError OneGroup(MachineKind kind, Catalog catalog) => Invalid(
        $"{kind.Name} keyspaces cannot be sharded: {kind.WhyOneGroup}; sharding is supported for these kinds: "
        + string.Join(", ", catalog.All.Where(static one => one.Slots is not null).Select(static one => one.Name)));

    /// <summary>The changes of a keyspace with several groups were asked for.</summary>
    public static readonly RpcError NoOrderedChanges =
        Of(
            GrpcStatus.Unimplemented,
            "a sharded keyspace cannot have a change topic, because changes are not ordered across its shards; for "
            + "change data capture, create a keyspace without --shards");

    /// <summary>Nothing but its change topic keeps a keyspace from getting more shards.</summary>
    public static readonly RpcError GrowthWithChanges =
        Of(
            GrpcStatus.FailedPrecondition,
            "the number of shards was not changed: a sharded keyspace cannot have a change topic; to give it up, add "
            + "--changes off");

    public static RpcError NoLimitYet(string keyspace) => new(
        GrpcStatus.Unavailable,
        $"the keyspace {keyspace} was created, but its memory limit was not set; set it with CONFIG SET maxmemory "
        + "before writing keys");

    /// <summary>The changes of such a keyspace cannot be told.</summary>
    public static RpcError NoChanges(string keyspace, string kind, Catalog catalog)
    {
        IEnumerable<string> names = catalog.All.Where(static one => one.HasChanges).Select(static one => one.Name);
        string others = string.Join(" and ", names);
        return Invalid($"{keyspace} is a {kind} keyspace: only {others} keyspaces can have a change topic");
    }

    public static RpcError ChangesNotKeptYet(string keyspace) =>
        new(
            GrpcStatus.Unavailable,
            $"the topic changes.{keyspace} was created, but the keyspace does not publish to it yet; try again");

    // The caller's own doing; grpc-go's words, without etcd's prefix.
    public static readonly RpcError DeadlineExceeded = new(GrpcStatus.DeadlineExceeded, "context deadline exceeded");
    public static readonly RpcError Canceled = new(GrpcStatus.Canceled, "context canceled");

    // A bug of ours. What happened is in the log, not in the answer.
    public static readonly RpcError Internal = new(GrpcStatus.Internal, "internal error; the server's log has details");

    // The transport's refusals.
    public static readonly RpcError CompressedWithoutEncoding =
        new(GrpcStatus.Internal, "grpc: compressed flag set with identity or empty encoding");
    public static readonly RpcError CutShort = new(GrpcStatus.Internal, "unexpected EOF");

    // Lengths in protobuf are of 31 bits; a client must read in pieces (limit).
    public static readonly RpcError AnswerTooLarge =
        new(GrpcStatus.ResourceExhausted, "grpc: trying to send message larger than max (2147483647)");

    /// <summary>An answer found no room. etcd's clients do not ask again by themselves: they repeat what was Unavailable.</summary>
    /// <param name="bytes">What there is for all, if the caller knows.</param>
    public static RpcError NoMemory(long? bytes = null) => Of(
        GrpcStatus.ResourceExhausted,
        $"the response does not fit into the memory{(bytes is null ? "" : $" of {bytes} bytes")} that all requests of "
        + "this member share (--request-memory-bytes); request less data at once, or try again later");

    /// <summary>The connection would exceed the limit of a keyspace. The call has not run.</summary>
    public static RpcError TooManyConnections(string keyspace) => new(
        GrpcStatus.ResourceExhausted,
        $"the keyspace '{keyspace}' has reached its limit of connections on this member; close other connections, "
        + $"or raise the limit with: quorate keyspace update {keyspace} --max-connections N");

    /// <summary>A large request found no room while it arrived. It has not run.</summary>
    /// <param name="bytes">The limit for the requests of one connection.</param>
    public static RpcError NoRequestMemory(long bytes) => Of(
        GrpcStatus.ResourceExhausted,
        $"the other requests of this connection exceed {bytes} bytes, its part of --request-memory-bytes; "
        + "send fewer large requests at once");

    /// <summary>Each member would have to do it, whatever memory it has.</summary>
    public static readonly RpcError TooMuch = Of(
        GrpcStatus.ResourceExhausted,
        $"a write may examine at most {CommandCost.MostKeys} keys, and return or delete at most "
        + $"{CommandCost.MostBytes} bytes; nothing was changed: read in a separate request, or delete without prev_kv");

    public static RpcError CompressionNotSupported(string encoding) =>
        new(GrpcStatus.Unimplemented, $"grpc: Decompressor is not installed for grpc-encoding \"{encoding}\"");

    public static RpcError MessageTooLarge(uint length, int limit) =>
        new(GrpcStatus.ResourceExhausted, $"grpc: received message larger than max ({length} vs. {limit})");

    public static RpcError Unreadable(string detail) =>
        new(GrpcStatus.InvalidArgument, $"grpc: error unmarshalling request: {detail}");

    public static RpcError UnknownMethod(string method, string service) =>
        new(GrpcStatus.Unimplemented, $"unknown method {method} for service {service}");

    public static RpcError UnknownService(string service) =>
        new(GrpcStatus.Unimplemented, $"unknown service {service}");

    public static RpcError MalformedPath(string path) =>
        new(GrpcStatus.Unimplemented, $"malformed method name: \"{path}\"");

    /// <summary>What the key-value machine refused.</summary>
    public static RpcError Of(KvRefusal refusal) => refusal switch
    {
        KvRefusal.EmptyKey => EmptyKey,
        KvRefusal.Locked => TooManyRequests, // Clients know that nothing happened, and that they may try again.
        KvRefusal.KeyNotFound => KeyNotFound,
        KvRefusal.ClusterLocked => ClusterLocked,
        KvRefusal.TooManyGrants => TooManyGrants,
        KvRefusal.ProtocolLoginNeeded => ProtocolLoginNeeded,
        KvRefusal.ValueProvided => ValueProvided,
        KvRefusal.LeaseProvided => LeaseProvided,
        KvRefusal.TooManyOperations or KvRefusal.TooDeep => TooManyOps,
        KvRefusal.DuplicateKey => DuplicateKey,
        KvRefusal.InvalidSortOption => InvalidSortOption,
        KvRefusal.Compacted => Compacted,
        KvRefusal.FutureRevision => FutureRevision,
        KvRefusal.LeaseNotFound => LeaseNotFound,
        KvRefusal.LeaseExists => LeaseExists,
        KvRefusal.LeaseTooLong => LeaseTooLong,
        KvRefusal.TooLargeToSort => NoMemory(),
        KvRefusal.TooMuch => TooMuch,
        KvRefusal.NoSpace => NoSpace,
        KvRefusal.Corrupt => Corrupt,
        KvRefusal.NotEnoughStarted => NotEnoughStarted,
        KvRefusal.Unhealthy => Unhealthy,
        KvRefusal.MemberNotFound => MemberNotFound,
        KvRefusal.PeerUrlExists => PeerUrlExists,
        KvRefusal.TooManyLearners => TooManyLearners,
        KvRefusal.NotLearner => NotLearner,
        KvRefusal.LearnerNotReady => LearnerNotReady,
        KvRefusal.StandbyMember => StandbyMember,

        KvRefusal.KeyspaceName => KeyspaceName,
        KvRefusal.KeyspaceExists => KeyspaceExists,
        KvRefusal.Restoring => Restoring,
        KvRefusal.KeyspaceNotFound => KeyspaceNotFound,
        KvRefusal.TooManyKeyspaces => TooManyKeyspaces,
        KvRefusal.KeyspaceIsDefault => KeyspaceIsDefault,
        KvRefusal.KeyspaceQuota => KeyspaceQuota,
        KvRefusal.KeyspaceKind => KeyspaceKind,
        KvRefusal.KeyspacePlaces => KeyspacePlaces,
        KvRefusal.ShardNotFound => ShardNotFound,
        KvRefusal.ShardSlot => ShardSlot,
        KvRefusal.ShardBusy => ShardBusy,
        KvRefusal.HoldsVolumes => HoldsVolumes,
        KvRefusal.HoldsLastFragments => HoldsLastFragments,
        KvRefusal.HoldsSite => HoldsSite,
        KvRefusal.LabelNeedsReplicas => LabelNeedsReplicas,
        KvRefusal.SitesChanged => SitesChanged,
        KvRefusal.LastFilledSite => LastFilledSite,
        KvRefusal.KeptElsewhere => ClusterRecordsMove,
        KvRefusal.UserNameEmpty => UserNameEmpty,
        KvRefusal.InvalidAuthToken => InvalidAuthToken,
        KvRefusal.OldAuthRevision => OldAuthRevision,
        KvRefusal.PermissionDenied => PermissionDenied,
        KvRefusal.RootUserMissing => RootUserMissing,
        KvRefusal.RootRoleMissing => RootRoleMissing,
        KvRefusal.UserExists => UserExists,
        KvRefusal.UserNotFound => UserNotFound,
        KvRefusal.RoleExists => RoleExists,
        KvRefusal.RoleNotFound => RoleNotFound,
        KvRefusal.RoleNameEmpty => RoleNameEmpty,
        KvRefusal.RoleNotGranted => RoleNotGranted,
        KvRefusal.PermissionNotGranted => PermissionNotGranted,
        KvRefusal.InvalidAuthManagement => InvalidAuthManagement,
        KvRefusal.AuthNotEnabled => AuthNotEnabled,
        KvRefusal.AuthFailed => AuthFailed,

        // Our own command did not read back: versions of nodes that do not fit together, or a bug.
        KvRefusal.Malformed or KvRefusal.NotJudged => Internal,
        _ => throw Invariant.Unreachable(refusal),
    };

    /// <summary>What became of a request that was not done.</summary>
    public static RpcError Of(RequestOutcome outcome) => outcome switch
    {
        RequestOutcome.NoLeader => NoLeader,
        RequestOutcome.TooBusy => TooManyRequests,
        RequestOutcome.NoSpace or RequestOutcome.OverQuota => NoSpace,
        RequestOutcome.Stopping => Stopped,

        // May have happened: etcd says so with a timeout, and clients must not send a write again on it.
        RequestOutcome.Unknown => TimedOut,

        RequestOutcome.NoShard => KeyspaceNotHere,
        _ => throw Invariant.Unreachable(outcome),
    };

    private static RpcError Of(GrpcStatus status, string words) => new(status, "etcdserver: " + words);

    private static RpcError Invalid(string words) => Of(GrpcStatus.InvalidArgument, words);
}
