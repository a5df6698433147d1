using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Health;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>The result of a proposal.</summary>
/// <param name="Outcome">
/// The outcome. Only for <see cref="RequestOutcome.Unknown"/> is it uncertain whether the command was applied.
/// </param>
/// <param name="Reply">
/// The state machine's reply, if the outcome is <see cref="RequestOutcome.Done"/>. The caller may keep the reply.
/// </param>
public readonly record struct ProposeResult(RequestOutcome Outcome, ReadOnlyMemory<byte> Reply)
{
    /// <summary>
    /// The request's timings. They are set only if an event loop completed the request, and the request was slow,
    /// failed or is traced. Otherwise null.
    /// </summary>
    public RequestTimes? Times { get; init; }
}

/// <summary>The result of a read.</summary>
/// <param name="Outcome">The outcome. A failed read has no effect.</param>
/// <param name="View">
/// The view if the outcome is <see cref="RequestOutcome.Done"/>, and otherwise null. The caller must dispose of the
/// view.
/// </param>
/// <param name="Clock">
/// The shard's clock (<see cref="ReadRequest.Clock"/>) for a successful linearizable read, and otherwise 0.
/// </param>
public readonly record struct ReadResult(RequestOutcome Outcome, IReadView? View, long Clock = 0)
{
    /// <summary>
    /// The request's timings. They are set only if an event loop completed the request, and the request was slow,
    /// failed or is traced. Otherwise null.
    /// </summary>
    public RequestTimes? Times { get; init; }

    /// <summary>
    /// The consistency level of a successful read, which is at least as strong as the requested level.
    /// </summary>
    public ServedLevel Served { get; init; }
}

/// <summary>
/// A command that was in flight when the node that had accepted it stopped hosting the shard's replica.
/// </summary>
/// <param name="Shard">The shard.</param>
/// <param name="Identity">The ID by which the shard deduplicates the command.</param>
/// <param name="WasSent">True if the command may already be in the log.</param>
/// <param name="Command">The command, which must not change until its outcome is known.</param>
public sealed record OrphanedProposal(ShardId Shard, CommandIdentity Identity, bool WasSent, ReadOnlyMemory<byte> Command);

/// <summary>
/// The interface through which the protocol servers (doors) use the node. Thread-safe. Outcomes that a client can
/// expect are returned, not thrown.
///
/// A keyspace is a named database of one or more shards, and each shard is a Raft group. The placement map assigns the
/// shards' replicas to members. The standby region is a set of members that can take over after a disaster.
/// </summary>
public interface INodeClient
{
    /// <summary>The node's cluster.</summary>
    ClusterId Cluster { get; }

    /// <summary>The node's id.</summary>
    NodeId Node { get; }

    /// <summary>The node's zone, such as <c>eu/rack-2</c>, or empty if no zone is set.</summary>
    string Zone => "";

    /// <summary>The wall-clock time on which the cluster's voters agree. Use it for dates that users see.</summary>
    DateTimeOffset AgreedTime => Time.GetUtcNow();

    /// <inheritdoc cref="AgreedClock.MajorityReachedTime"/>
    DateTimeOffset MajorityReachedTime => AgreedTime;

    /// <summary>How far this member's wall clock is ahead of <see cref="AgreedTime"/>.</summary>
    TimeSpan ClockOffset => default;

    /// <summary>The election timeout.</summary>
    int ElectionMilliseconds => 1000;

    /// <summary>The clock that all timers of this member use.</summary>
    MemberClock Time => MemberClock.Real;

    /// <summary>Replicates and applies a command.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="command">The command. It is not copied, so it must not change until the task completes.</param>
    /// <param name="cancellationToken">
    /// Cancellation ends the wait with the outcome <see cref="RequestOutcome.Unknown"/>. The command may still be
    /// applied.
    /// </param>
    ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>Replicates and applies a command whose buffers the caller reuses.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="buffers">
    /// The buffers, which hold the command and receive the reply. The result's reply may point into these buffers.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancellation ends the wait with the outcome <see cref="RequestOutcome.Unknown"/>. The command may still be
    /// applied.
    /// </param>
    async ValueTask<ProposeResult> ProposeAsync(ShardId shard, ProposalBuffers buffers, CancellationToken cancellationToken = default)
    {
        ProposeResult result = await ProposeAsync(shard, buffers.Command.ToArray(), cancellationToken).ConfigureAwait(false);
        buffers.Reply.Clear();
        buffers.Reply.Raw(result.Reply.Span);
        return result;
    }

    /// <summary>Proposes a command that another member had accepted, under the command's original identity.</summary>
    /// <returns>
    /// The result. After a rejection, the command may still have been applied through another member.
    /// </returns>
    ValueTask<ProposeResult> ProposeAsync(OrphanedProposal command, CancellationToken cancellationToken = default) => new(new ProposeResult(RequestOutcome.NoShard, default));

    /// <summary>
    /// The callback that forwards in-flight commands to other members when the shard's replica is removed from this
    /// node. If the callback is null, which is the default, the outcome of those commands is unknown.
    /// </summary>
    Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? ProposalForwarder
    {
        set { }
    }

    /// <summary>
    /// Lets protocol servers send requests to other members for shards that this node does not serve. Default: null.
    /// </summary>
    IShardCalls? ShardCalls
    {
        get => null;
        set { }
    }

    /// <summary>
    /// Opens a view of the shard at the given consistency level or a stronger one. A read at
    /// <see cref="ReadLevel.Local"/> completes synchronously.
    /// </summary>
    ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default);

    /// <summary>Registers a callback that runs when new views of the shard may show newer state.</summary>
    /// <param name="shard">The shard, which need not exist yet.</param>
    /// <param name="published">
    /// Called on the shard's event loop. One call may cover many changes, or none. The callback must only record the
    /// event, and must not throw. Calls for different shards may run concurrently.
    /// </param>
    /// <returns>The subscription. A callback may still be running after the subscription is disposed of.</returns>
    IDisposable Subscribe(ShardId shard, Action published);

    /// <summary>
    /// The keyspaces other than <c>default</c>, as of the metadata that this node has applied. Each change yields a new
    /// object.
    /// </summary>
    KeyspaceList Keyspaces { get; }

    /// <summary>The shard that stores the member and keyspace records, as far as this node knows.</summary>
    ShardId ClusterShard => ShardId.First;

    /// <summary>
    /// True from a server's start until the server has completed a linearizable read of <see cref="ClusterShard"/>.
    /// Until then, there may be keyspaces that this node does not know yet.
    /// </summary>
    bool IsCatchingUp => false;

    /// <summary>The reason why a started server is not ready yet; null once it is ready.</summary>
    string? NotReadyReason => null;

    /// <summary>
    /// A message for the operator while a restarted member refuses to serve, because it cannot yet rule out that the
    /// standby region has taken over. Otherwise null.
    /// </summary>
    string? StandbyWaitReason => null;

    /// <summary>The current health problems of this member and its keyspaces.</summary>
    IReadOnlyList<HealthProblem> Problems => [];

    /// <summary>True if the shard's keyspace had reached its quota when its size was last measured.</summary>
    bool IsOverQuota(ShardId shard) => false;

    /// <summary>
    /// Adds a protocol server's health check to <see cref="Problems"/>. The check must be thread-safe, and must read
    /// only in-memory state.
    /// </summary>
    void AddHealthCheck(Func<IEnumerable<HealthProblem>> check)
    {
    }

    /// <summary>Runs the background tasks of the node and of its protocol servers.</summary>
    Supervisor Supervisor => Supervisor.None;

    /// <summary>
    /// True while a server that has added itself to the cluster is a learner that awaits its promotion.
    /// </summary>
    bool IsJoining => false;

    /// <inheritdoc cref="NodeCore.LostMembers"/>
    ImmutableSortedSet<NodeId> LostMembers => [];

    /// <summary>Returns the peers that are connected now.</summary>
    HashSet<NodeId> ConnectedPeers() => [];

    /// <summary>
    /// The <see cref="FeatureLevel"/> (the cluster version) that all members support, as far as this node knows.
    /// </summary>
    int Level => FeatureLevel.Newest;

    /// <summary>
    /// Raises <see cref="Level"/> to a level that another member has reported. The task is cancelled if the node has
    /// stopped.
    /// </summary>
    Task RaiseLevelAsync(int level) => Task.CompletedTask;

    /// <summary>
    /// The feature level of each other member. The levels are polled until all members support this build's level. The
    /// list is empty before the first poll.
    /// </summary>
    ImmutableArray<MemberLevel> MemberLevels => [];

    /// <summary>
    /// Starts to reclaim this node's disk space for data that the shard has deleted. Returns immediately.
    /// </summary>
    void Reclaim(ShardId shard);

    /// <summary>
    /// Reports corruption that a read has found. The node quarantines the replica, which is then rebuilt from its
    /// peers. Returns immediately.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="damage">The exception that the view threw.</param>
    void ReportCorruption(ShardId shard, CorruptFileException damage);

    /// <summary>
    /// True if this node can serve the shard's state: it has a replica, and that replica is not waiting for its data.
    /// </summary>
    bool CanServe(ShardId shard) => StatusOf(shard) is not null;

    /// <inheritdoc cref="NodeCore.AccessOf"/>
    AccessVersion? AccessVersionOf(ShardId shard) => null;

    /// <summary>
    /// Returns the members that have a replica of the shard, as far as this node knows. Voters come first, starting
    /// with the voters whose replica is not being moved away. The list may include this node.
    /// </summary>
    IReadOnlyList<NodeId> NodesHosting(ShardId shard) => [];

    /// <summary>
    /// True if the shard is assigned to this node, as far as this node knows. The replica may not exist yet.
    /// </summary>
    bool IsAssigned(ShardId shard) => false;

    /// <summary>The shard's replication factor, as far as this node knows. 0 means a replica on every member.</summary>
    int ReplicationFactorOf(ShardId shard) => 0;

    /// <summary>
    /// The assignment of replicas to members, as of the metadata that this node has applied. Null if there is no
    /// placement map yet.
    /// </summary>
    PlacementTable? PlacementMap => null;

    /// <summary>
    /// The id of this member's current master key, or null if the member does not encrypt its data at rest.
    /// </summary>
    string? MasterKeyId => null;

    /// <summary>
    /// True for a development server that encrypts its files with a key that it stores in the same directory.
    /// </summary>
    bool HasThrowawayKey => false;

    /// <summary>
    /// True if the AWS APIs may report that server-side encryption is enabled: either the cluster requires every member
    /// to encrypt its data at rest, or this is a development server with a throwaway key.
    /// </summary>
    bool RequiresEncryption => HasThrowawayKey || PlacementMap?.Encryption.IsRequired == true;

    /// <summary>
    /// True if any member encrypts its data at rest. This member can obtain that data through replication even if it
    /// has no key itself.
    /// </summary>
    bool HasEncryptedData =>
        MasterKeyId is not null || PlacementMap?.Encryption is { IsRequired: true } or { Members.IsEmpty: false };

    /// <summary>True if tools that cannot encrypt may download snapshots of data that is encrypted at rest.</summary>
    bool AllowsUnencryptedSnapshots => false;

    /// <summary>
    /// Reports the location of each replica, and the placement changes in progress. Returns null while this node has no
    /// placement map.
    /// </summary>
    ValueTask<PlacementReport?> PlacementsAsync() => default;

    /// <summary>
    /// Requests the move of a replica. If the outcome is <see cref="RequestOutcome.Done"/>,
    /// <see cref="PlacementsAsync"/> shows whether the move has begun.
    /// </summary>
    ValueTask<RequestOutcome> MoveReplicaAsync(PlacementChange.Move move) => new(RequestOutcome.NoShard);

    /// <summary>See <see cref="NodeCore.StandbyLag"/>.</summary>
    TimeSpan? StandbyLag => null;

    /// <summary>Begins a planned switchover to the standby region; see <see cref="PlacementChange.Switch"/>.</summary>
    ValueTask<RequestOutcome> BeginSwitchoverAsync(NodeId standby) => new(RequestOutcome.NoShard);

    /// <summary>
    /// This node's local state for volumes, which are the shards that store large S3 objects as files.
    /// </summary>
    INodeVolumes Volumes => throw new NotSupportedException("This member cannot hold volumes.");

    /// <summary>
    /// Adds a volume, which may be erasure-coded, to a keyspace; see <see cref="NodeCore.AddVolume"/>.
    /// </summary>
    ValueTask<RequestOutcome> AddVolumeAsync(Keyspace keyspace, bool isCoded) => new(RequestOutcome.NoShard);

    /// <summary>
    /// Replaces a site, which is one of the Raft groups of a multi-primary keyspace. The operation drops the site's
    /// data, and creates an empty site with a new id on the same members. It needs a quorum of the cluster's Raft
    /// group. The call is idempotent, and <see cref="Keyspaces"/> shows whether the site has been replaced.
    /// </summary>
    ValueTask<RequestOutcome> ReplaceSiteAsync(ShardId site) => new(RequestOutcome.NoShard);

    /// <summary>The connections for forwarding requests to other members. Null if there are none.</summary>
    ICallConnections? CallConnections => null;

    /// <summary>The connections that carry the files of volumes between members. Null if there are none.</summary>
    ICallConnections? BulkConnections => null;

    /// <summary>True if the member is this node, or has a live connection to this node.</summary>
    bool IsConnectedTo(NodeId member) => true;

    /// <summary>
    /// Returns the shard's status, which may be about ten Raft ticks old, or null if this node has no replica of the
    /// shard.
    /// </summary>
    ShardStatus? StatusOf(ShardId shard);

    /// <summary>
    /// Transfers the leadership of a shard to another member (Raft thesis, section 3.10), and waits until that member
    /// is the leader or the transfer times out.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="to">A voting member.</param>
    /// <returns>
    /// True if that member is now the leader. False if the transfer failed, or if this node was not the leader.
    /// </returns>
    ValueTask<bool> TransferLeadershipAsync(ShardId shard, NodeId to);
}
