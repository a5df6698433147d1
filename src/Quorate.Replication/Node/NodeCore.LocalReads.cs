using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The operations of a thread that serves a local read. The simulator implements them to suspend the thread between any
/// two.
/// </summary>
public interface IReaderThread
{
    /// <summary>Opens a view of the node's applied state; null if the node cannot serve the shard.</summary>
    IReadView? Open(ShardId shard);

    /// <summary>Reads the monotonic clock that <see cref="ShardLoop.Tick"/> gets.</summary>
    long Milliseconds { get; }
}

/// <summary>The result of an attempt to serve a read without contacting other members.</summary>
/// <param name="View">
/// A view that is fresh enough, which the receiver must dispose. If it is null, use <see cref="NodeCore.Read"/>.
/// </param>
/// <param name="Served">The consistency level of the view.</param>
/// <param name="NeedsRenewal">
/// True if the proof of freshness expires soon, so that the host should call <see cref="NodeCore.RenewReadProof"/>.
/// </param>
public readonly record struct LocalRead(IReadView? View, ServedLevel Served, bool NeedsRenewal);

// Reads that this node serves locally, on the readers' own threads.
public sealed partial class NodeCore
{
    // The maximum age, in milliseconds, of the ReadIndex round against which missing entries are counted.
    private const long MaxRoundAge = 1000;

    /// <summary>Opens a view of this node's applied state; null if it cannot serve the shard. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The state was just replaced by a snapshot: call again.</exception>
    public IReadView? OpenLocalView(ShardId shard) =>
        Peek(shard) is { IsBlank: false, IsHalted: false, IsBehindRestore: false } replica
        && !(replica.IsTombstoned && Map.ControlsPlacementOf(shard)) && !replica.AwaitsAuthEnable(Keyspaces)
            ? replica.Engine.OpenReadView()
            : null;

    /// <summary>True if this node has a replica with data that can serve the shard. Any thread.</summary>
    public bool CanServe(ShardId shard) => FindServingReplica(shard)?.AwaitsAuthEnable(Keyspaces) == false;

    /// <summary>
    /// The version of the cluster's users that this node's replica has applied; null if it has no usable replica. Any
    /// thread.
    /// </summary>
    public AccessVersion? AccessOf(ShardId shard) => FindServingReplica(shard)?.Access;

    /// <summary>
    /// Opens a view that meets the consistency level, if that can be proved without waiting. Any thread.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="level">Any level except linearizable.</param>
    /// <param name="thread">The calling thread.</param>
    /// <exception cref="ObjectDisposedException">The state was just replaced by a snapshot: call again.</exception>
    public LocalRead ReadLocal(ShardId shard, in ReadLevel level, IReaderThread thread)
    {
        ArgumentNullException.ThrowIfNull(thread);
        IReadView? view = thread.Open(shard);
        if (view is null || level.Kind == ReadKind.Local)
        {
            return new(view, new(ReadKind.Local, 0), NeedsRenewal: false);
        }

        // The clock is read after the view is opened, so that a pause of this thread can only overstate the staleness.
        long now = thread.Milliseconds;
        bool isFreshEnough = false;
        try
        {
            LocalRead read = level.Kind == ReadKind.Session ? new(view, new(ReadKind.Session, 0), NeedsRenewal: false) : BoundStaleness(view, shard, level, now);
            isFreshEnough = level.Kind == ReadKind.Session ? level.IsSatisfiedBy(view, shard, Map.Keyspaces) : read.Served.Staleness <= level.MaxStaleness;
            return isFreshEnough ? read : default;
        }
        finally
        {
            if (!isFreshEnough) { view.Dispose(); }
        }
    }

    private Replica? FindServingReplica(ShardId shard) =>
        Peek(shard) is { IsBlank: false, IsHalted: false, IsTombstoned: false, IsBehindRestore: false } replica
        && !replica.Membership.Voters.IsEmpty && !IsLeaving(replica) ? replica : null;

    // New requests for a leaving replica are forwarded to other members, so it can answer the earlier ones before it is
    // removed.
    private bool IsLeaving(Replica replica) =>
        !replica.IsVoter && Map is { Placements: { } table } map
        && table.Find(replica.Shard)?.DesiredRoleOf(replica.Id) == ReplicaRole.None
        && map.Members.Any(member => member.Node == Config.Node);

    // Bounds the view's staleness, in milliseconds or in entries. Without a proof, the bound is long.MaxValue.
    private LocalRead BoundStaleness(IReadView view, ShardId shard, in ReadLevel level, long now)
    {
        long staleness = long.MaxValue;
        bool needsRenewal = false;
        if (_replicas.TryGetValue(shard, out Replica? replica) && replica.LastRound is { } last)
        {
            long age = Math.Max(0, now - last.RequestedAt) + 1; // Both times are truncated to whole milliseconds.
            if (level.Kind == ReadKind.BoundedEntries)
            {
                if (age <= MaxRoundAge) { staleness = last.Index > view.AppliedIndex ? last.Index - view.AppliedIndex : 0; }
            }
            else if (last.Index <= view.AppliedIndex)
            {
                staleness = age;
            }
            else if (replica.LastServedRound is { } served && served.Index <= view.AppliedIndex)
            {
                staleness = Math.Max(0, now - served.RequestedAt) + 1;
            }

            needsRenewal = !last.IsBeingRenewed && age > (level.Kind == ReadKind.BoundedEntries ? MaxRoundAge : level.MaxStaleness) / 2;
            last.IsBeingRenewed |= needsRenewal;
        }

        return new(view, new(level.Kind, staleness), needsRenewal);
    }
}
