using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node.Health;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.Node;

/// <summary>What became of a command.</summary>
/// <param name="Outcome">What happened; only <see cref="RequestOutcome.Unknown"/> leaves it open.</param>
/// <param name="Reply">The machine's reply if done; the receiver's to keep.</param>
public readonly record struct ProposeResult(RequestOutcome Outcome, ReadOnlyMemory<byte> Reply)
{
    /// <summary>Where the time went; null if it was quick and went well.</summary>
    public RequestTimes? Times { get; init; }
}

/// <summary>What became of a read.</summary>
/// <param name="Outcome">What happened; a read that failed changed nothing.</param>
/// <param name="View">If done: the view, to be disposed by the receiver. Else null.</param>
/// <param name="Clock">If done and linearizable: what the shard's clock shows, as <see cref="ReadRequest.Clock"/>. Else 0.</param>
public readonly record struct ReadResult(RequestOutcome Outcome, IReadView? View, long Clock = 0)
{
    /// <summary>Where the time went; null if it was quick and went well.</summary>
    public RequestTimes? Times { get; init; }

    /// <summary>If done: what it was given, its level or a stronger one.</summary>
    public ServedLevel Served { get; init; }
}

/// <summary>A command that was under way when its shard's replica left the node that had taken it.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="Identity">Under which it may be sent to other members.</param>
/// <param name="WasSent">It may be in the log already.</param>
/// <param name="Command">Unchanged until its outcome is known.</param>
public sealed record OrphanedProposal(ShardId Shard, CommandIdentity Identity, bool WasSent, ReadOnlyMemory<byte> Command);

/// <summary>What front doors call. Any thread. Nothing here throws for an outcome that a client may expect.</summary>
public interface INodeClient
{
    /// <summary>The node's cluster.</summary>
    ClusterId Cluster { get; }

    /// <summary>The node.</summary>
    NodeId Node { get; }

    /// <summary>The node's zone, such as <c>eu/rack-2</c>. It is empty if none is set.</summary>
    string Zone => "";

    /// <summary>The time on which the cluster's voters agree. Every date that users see comes from it.</summary>
    DateTimeOffset AgreedTime => Time.GetUtcNow();

    /// <inheritdoc cref="AgreedClock.Reached"/>
    DateTimeOffset ReachedTime => AgreedTime;

    /// <summary>How far this member's wall clock is ahead of <see cref="AgreedTime"/>.</summary>
    TimeSpan ClockOffset => default;

    /// <summary>The election timeout.</summary>
    int ElectionMilliseconds => 1000;

    /// <summary>The clock of all timers of this member.</summary>
    MemberClock Time => MemberClock.Real;

    /// <summary>Replicates and applies a command.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="command">Not copied: unchanged until the task completes.</param>
    /// <param name="cancellationToken">Stops waiting: the outcome is then Unknown. It cannot recall the command.</param>
    ValueTask<ProposeResult> ProposeAsync(
        ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default);

    /// <summary>Replicates and applies a command whose buffers are used again.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="buffers">With the command. The result refers to the reply in it.</param>
    /// <param name="cancellationToken">As above.</param>
    async ValueTask<ProposeResult> ProposeAsync(ShardId shard, ProposalBuffers buffers, CancellationToken cancellationToken = default)
    {
        ProposeResult result = await ProposeAsync(shard, buffers.Command.ToArray(), cancellationToken).ConfigureAwait(false);
        buffers.Reply.Clear();
        buffers.Reply.Raw(result.Reply.Span);
        return result;
    }

    /// <summary>Goes on with a command that another member had taken.</summary>
    /// <returns>As above; a refusal says nothing of what became of the command elsewhere.</returns>
    ValueTask<ProposeResult> ProposeAsync(OrphanedProposal command, CancellationToken cancellationToken = default) => new(new ProposeResult(RequestOutcome.NoShard, default));

    /// <summary>Brings commands to other members whose replica leaves this node. Default: null, their outcome is unknown then.</summary>
    Func<OrphanedProposal, CancellationToken, ValueTask<ProposeResult>>? Elsewhere
    {
        set { }
    }

    /// <summary>How doors ask other members about shards that this node does not show. Default: null, they cannot.</summary>
    IShardCalls? ShardCalls
    {
        get => null;
        set { }
    }

    /// <summary>Opens a view of the shard that is as fresh as the level demands, or fresher. Of <see cref="ReadLevel.Local"/> it is there at once.</summary>
    ValueTask<ReadResult> ReadAsync(ShardId shard, ReadLevel level, CancellationToken cancellationToken = default);

    /// <summary>Asks to be told when views of the shard may show more than before.</summary>
    /// <param name="shard">The shard; it need not be there yet.</param>
    /// <param name="published">
    /// Called on the shard's loop, once for many changes or without any. It must only make a note, and not throw. Calls
    /// for different shards may run at the same time.
    /// </param>
    /// <returns>Ends it. A call may still be under way.</returns>
    IDisposable Subscribe(ShardId shard, Action published);

    /// <summary>The keyspaces beside the first shard, as far as this node has applied them; another object when they have changed.</summary>
    KeyspaceList Keyspaces { get; }

    /// <summary>The shard that keeps the records of members and keyspaces, as far as this node knows.</summary>
    ShardId ClusterShard => ShardId.First;

    /// <summary>True from a server's start until it has served a linearizable read of that shard: there may be keyspaces of which it has yet to hear.</summary>
    bool IsCatchingUp => false;

    /// <summary>What a server that has started still waits for before it is ready; null once it is.</summary>
    string? StartObjection => null;

    /// <summary>Why the member refuses to serve after its start, and what to do; null if it does not refuse.</summary>
    string? HoldReason => null;

    /// <summary>What is wrong with this member and its keyspaces now.</summary>
    IReadOnlyList<HealthProblem> Problems => [];

    /// <summary>True if the keyspace of a shard had reached its quota when it was last measured.</summary>
    bool IsOverQuota(ShardId shard) => false;

    /// <summary>Adds a door's check to <see cref="Problems"/>. It must be thread-safe and read only memory.</summary>
    void AddHealthCheck(Func<IEnumerable<HealthProblem>> check)
    {
    }

    /// <summary>Runs the background tasks of the server and its doors.</summary>
    Supervisor Supervisor => Supervisor.None;

    /// <summary>True while a server that has added itself to the cluster is a learner on the way to its vote.</summary>
    bool IsJoining => false;

    /// <inheritdoc cref="NodeCore.GivenUpMembers"/>
    ImmutableSortedSet<NodeId> GivenUpMembers => [];

    /// <summary>The peers to which a link stands now.</summary>
    HashSet<NodeId> ConnectedPeers() => [];

    /// <summary>What all members can do, as far as this node knows; see <see cref="FeatureLevel"/>.</summary>
    int Level => FeatureLevel.Newest;

    /// <summary>Raises <see cref="Level"/> to that of another member. A node that has stopped cancels this.</summary>
    Task RaiseLevelAsync(int level) => Task.CompletedTask;

    /// <summary>What each of the others can do. Asked until all can do what this build can; empty before any was.</summary>
    ImmutableArray<MemberLevel> MemberLevels => [];

    /// <summary>Starts to give back the disk space of what the shard's machine has forgotten, on this node. Returns at once.</summary>
    void Reclaim(ShardId shard);

    /// <summary>Tells the node of damage that a reader of one of its views has met: it sets the replica aside, and its peers fill it anew. Returns at once.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="damage">What the view has thrown.</param>
    void Damaged(ShardId shard, CorruptFileException damage);

    /// <summary>Whether this node has a state of the shard to show: not without a replica of it, nor while that is being filled.</summary>
    bool Shows(ShardId shard) => StatusOf(shard) is not null;

    /// <inheritdoc cref="NodeCore.AccessOf"/>
    AccessMark? AccessOf(ShardId shard) => null;

    /// <summary>The members that hold the shard, those first that are to keep it, as far as this node knows; it may be among them.</summary>
    IReadOnlyList<NodeId> HoldersOf(ShardId shard) => [];

    /// <summary>Whether this node is to hold the shard, as far as it knows; it may not be among the holders yet.</summary>
    bool IsToHold(ShardId shard) => false;

    /// <summary>How many members are to hold the shard, as far as this node knows; 0: all.</summary>
    int CopiesOf(ShardId shard) => 0;

    /// <summary>The placement map as this node has applied it; null if there is none yet.</summary>
    PlacementTable? PlacementMap => null;

    /// <summary>The id of this member's current master key; null if it does not encrypt at rest.</summary>
    string? MasterKeyId => null;

    /// <summary>True for a member of <c>dev</c> that encrypts its files with a key that is no secret.</summary>
    bool HasThrowawayKey => false;

    /// <summary>True if doors serve SSE: all present and future members encrypt, or this is <c>dev</c>.</summary>
    bool RequiresEncryption => HasThrowawayKey || PlacementMap?.Encryption.IsRequired == true;

    /// <summary>True if any member encrypts at rest. This member can read that data even if it has no key.</summary>
    bool HasEncryptedData =>
        MasterKeyId is not null || PlacementMap?.Encryption is { IsRequired: true } or { Members.IsEmpty: false };

    /// <summary>True if tools that cannot encrypt may download snapshots of such data.</summary>
    bool AllowsUnencryptedSnapshots => false;

    /// <summary>Where copies are, and what is done about it; null as long as the cluster has no map of it, or this node knows none.</summary>
    ValueTask<PlacementReport?> PlacementsAsync() => default;

    /// <summary>Asks that a copy moves. If that is done, <see cref="PlacementsAsync"/> shows whether it has begun.</summary>
    ValueTask<RequestOutcome> MoveAsync(PlacementChange.Move move) => new(RequestOutcome.NoShard);

    /// <summary>See <see cref="NodeCore.StandbyLag"/>.</summary>
    TimeSpan? StandbyLag => null;

    /// <summary>Begins a planned switch; see <see cref="PlacementChange.Switch"/>.</summary>
    ValueTask<RequestOutcome> SwitchAsync(NodeId standby) => new(RequestOutcome.NoShard);

    /// <summary>What this node knows about volumes.</summary>
    INodeVolumes Volumes => throw new NotSupportedException("This member cannot hold volumes.");

    /// <summary>Adds a volume to a keyspace; see <see cref="NodeCore.AddVolume"/>.</summary>
    ValueTask<RequestOutcome> AddVolumeAsync(Keyspace seen, bool isCoded) => new(RequestOutcome.NoShard);

    /// <summary>
    /// Drops a site with its data, and puts an empty one with a new id on the same members. This needs the cluster's
    /// quorum. It may be repeated, and <see cref="Keyspaces"/> shows whether it has happened.
    /// </summary>
    ValueTask<RequestOutcome> ReplaceSiteAsync(ShardId site) => new(RequestOutcome.NoShard);

    /// <summary>How other members are asked for what this one does not show. Null: they cannot be.</summary>
    ICallConnections? Calls => null;

    /// <summary>The connections that carry the files of volumes between members. Null if there are none.</summary>
    ICallConnections? BulkCalls => null;

    /// <summary>Whether a member is this node, or has a connection to it that has not gone silent.</summary>
    bool IsConnectedTo(NodeId member) => true;

    /// <summary>State of the shard, at most ten ticks old; null if this node has no such shard.</summary>
    ShardStatus? StatusOf(ShardId shard);

    /// <summary>Hands leadership of a shard to another member, and waits until that leads or has not taken over in time.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="to">A voting member.</param>
    /// <returns>True if it leads now; false if not, or if this node does not lead.</returns>
    ValueTask<bool> HandOverAsync(ShardId shard, NodeId to);
}
