using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Quorate.Core;
using Quorate.FrontDoors.Host;
using Quorate.Node;
using Quorate.Node.Health;
using Quorate.Node.Peers;
using Quorate.Replication;

namespace Quorate.FrontDoors.Common;

/// <summary>
/// The node as a door sees it, and the one way to forward to a shard. If the node does not hold a shard, the same door
/// of a member that holds it answers. A command whose outcome is unknown is never sent again.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="door">The name of the door that answers on other members (<see cref="IShardDoor"/>).</param>
internal class RoutedNodeClient(INodeClient node, string door) : INodeClient
{
    /// <summary>The first byte of the request to propose a command, in every door. The command follows.</summary>
    public const byte Propose = 1;

    private const int MostSearches = 3; // A second each.

    private bool _isForAnyMember;

    /// <inheritdoc/>
    public ClusterId Cluster => node.Cluster;

    /// <inheritdoc/>
    public NodeId Node => node.Node;

    /// <inheritdoc/>
    public KeyspaceList Keyspaces => node.Keyspaces;

    /// <inheritdoc/>
    public int Level => node.Level;

    /// <inheritdoc/>
    public DateTimeOffset AgreedTime => node.AgreedTime;

    /// <inheritdoc/>
    public DateTimeOffset ReachedTime => node.ReachedTime;

    /// <inheritdoc/>
    public TimeSpan ClockOffset => node.ClockOffset;

    /// <inheritdoc/>
    public MemberClock Time => node.Time;

    /// <inheritdoc/>
    public ImmutableArray<MemberLevel> MemberLevels => node.MemberLevels;

    /// <inheritdoc/>
    public Supervisor Supervisor => node.Supervisor;

    /// <inheritdoc/>
    public ICallConnections? Calls => node.Calls;

    /// <inheritdoc/>
    public ICallConnections? BulkCalls => node.BulkCalls;

    /// <inheritdoc/>
    public ShardId ClusterShard => node.ClusterShard;

    /// <inheritdoc/>
    public INodeVolumes Volumes => node.Volumes;

    /// <inheritdoc/>
    public bool IsOverQuota(ShardId shard) => node.IsOverQuota(shard);

    /// <summary>
    /// Creates a client for work that runs on any member, and that repeats refused requests itself. It forwards even to
    /// the first shard of a keyspace, and neither follows a shard that has just left nor waits for a split.
    /// </summary>
    public static RoutedNodeClient ForAnyMember(INodeClient node, string door) =>
        new(node, door) { _isForAnyMember = true };

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> AddVolumeAsync(Keyspace seen, bool isCoded) => node.AddVolumeAsync(seen, isCoded);

    /// <inheritdoc/>
    public ValueTask<RequestOutcome> ReplaceSiteAsync(ShardId site) => node.ReplaceSiteAsync(site);

    /// <inheritdoc/>
    public bool IsConnectedTo(NodeId member) => node.IsConnectedTo(member);

    /// <summary>True if requests for a shard go to other members. A member that serves clients has the first.</summary>
    public bool IsAway(ShardId shard) => !node.Shows(shard) && node.ShardCalls is not null
        && (_isForAnyMember || (node.Keyspaces.Find(shard) is { } keyspace && keyspace.Shard != shard));

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ProposeAsync(shard, command, buffers: null, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ProposeResult> ProposeAsync(ShardId shard, ProposalBuffers buffers, CancellationToken cancellationToken = default) =>
        IsNeverAway(shard)
            ? node.ProposeAsync(shard, buffers, cancellationToken)
            : ProposeAsync(shard, buffers.Command.WrittenMemory, buffers, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ReadResult> ReadAsync(
        ShardId shard, ReadLevel level, CancellationToken cancellationToken = default) =>
        node.ReadAsync(shard, level, cancellationToken);

    /// <summary>Sends a request, given as its first byte and the rest, to a member that holds the shard.</summary>
    /// <returns>Null if this node holds the shard by now. Nothing has happened then.</returns>
    public ValueTask<ProposeResult?> AskAsync(
        byte question, ShardId shard, ReadOnlyMemory<byte> body, CancellationToken stop,
        Func<int, bool>? admitsReply = null)
    {
        var bytes = new ByteWriter(1 + body.Length);
        bytes.U8(question);
        bytes.Raw(body.Span);
        return AskAsync(shard, bytes.WrittenMemory, stop, admitsReply);
    }

    /// <summary>Sends a whole request to a member that holds the shard.</summary>
    /// <returns>Null if this node holds the shard by now. Nothing has happened then.</returns>
    public async ValueTask<ProposeResult?> AskAsync(
        ShardId shard, ReadOnlyMemory<byte> bytes, CancellationToken stop, Func<int, bool>? admitsReply = null)
    {
        bool changesNothing = ChangesNothing(bytes.Span[0], bytes[1..]);
        var request = new ShardRequest(door, shard, bytes, changesNothing) { AdmitsReply = admitsReply };
        for (int search = 1; ; search++)
        {
            ProposeResult? answer = await node.ShardCalls!.AskAsync(request, stop).ConfigureAwait(false);
            bool awaitsSplit = answer is { Outcome: RequestOutcome.NoShard } && !_isForAnyMember
                && node.Keyspaces.Find(shard)?.Splitting?.Child.Shard == shard;
            if (!awaitsSplit || search == MostSearches) { return answer; }
        }
    }

    /// <inheritdoc/>
    public IDisposable Subscribe(ShardId shard, Action published) => node.Subscribe(shard, published);

    /// <inheritdoc/>
    public void Reclaim(ShardId shard) => node.Reclaim(shard);

    /// <inheritdoc/>
    public void Damaged(ShardId shard, CorruptFileException damage) => node.Damaged(shard, damage);

    /// <inheritdoc/>
    public bool Shows(ShardId shard) => node.Shows(shard);

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> HoldersOf(ShardId shard) => node.HoldersOf(shard);

    /// <inheritdoc/>
    public PlacementTable? PlacementMap => node.PlacementMap;

    /// <inheritdoc/>
    public string? MasterKeyId => node.MasterKeyId;

    /// <inheritdoc/>
    public ValueTask<PlacementReport?> PlacementsAsync() => node.PlacementsAsync();

    /// <inheritdoc/>
    public ShardStatus? StatusOf(ShardId shard) => node.StatusOf(shard);

    /// <inheritdoc/>
    public ValueTask<bool> HandOverAsync(ShardId shard, NodeId to) => node.HandOverAsync(shard, to);

    /// <summary>True if the shard's requests are never forwarded, so that they need no async method here.</summary>
    protected bool IsNeverAway(ShardId shard) => !_isForAnyMember && node.Keyspaces.Find(shard)?.Shard == shard;

    /// <summary>True if a request may be sent again after its outcome has become unknown.</summary>
    /// <remarks>A door must override this if any request other than <see cref="Propose"/> has an effect.</remarks>
    protected virtual bool ChangesNothing(byte question, ReadOnlyMemory<byte> body) => question != Propose;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposeResult> ProposeAsync(ShardId shard, ReadOnlyMemory<byte> command, ProposalBuffers? buffers, CancellationToken stop)
    {
        while (true)
        {
            if (!IsAway(shard))
            {
                ProposeResult result = buffers is null ? await node.ProposeAsync(shard, command, stop).ConfigureAwait(false) : await node.ProposeAsync(shard, buffers, stop).ConfigureAwait(false);
                if (result.Outcome != RequestOutcome.NoShard || _isForAnyMember || !IsAway(shard)) { return result; }
            }

            ProposeResult? asked =
                await AskAsync(Propose, shard, command, stop, buffers?.AdmitsReply).ConfigureAwait(false);
            if (asked is { } answer) { return answer; }
        }
    }
}
