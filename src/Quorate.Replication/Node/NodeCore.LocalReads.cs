using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The operations of a thread that serves a local read. The simulator implements this interface so that it can suspend
/// the thread between any two operations.
/// </summary>
public interface IReaderThread
{
    /// <summary>Opens a view of the node's applied state; null if the node cannot serve the shard.</summary>
    IReadView? Open(ShardId shard);

    /// <summary>Reads the monotonic clock that is also passed to <see cref="ShardLoop.Tick"/>.</summary>
    long Milliseconds { get; }
}

/// <summary>The result of an attempt to serve a read without contacting other members.</summary>
/// <param name="View">
/// A view that is fresh enough, which the caller must dispose. If the view is null, use <see cref="NodeCore.Read"/>.
/// </param>
/// <param name="Served">The consistency level of the view.</param>
/// <param name="NeedsRenewal">
/// True if the last ReadIndex round, which proves the view's freshness, will soon be too old. The host should then call
/// <see cref="NodeCore.RenewReadProof"/>.
/// </param>
public readonly record struct LocalRead(IReadView? View, ServedLevel Served, bool NeedsRenewal);

// Reads that this node serves locally, on the readers' own threads.
public sealed partial class NodeCore
{
    // The maximum age, in milliseconds, of a ReadIndex round that is used to bound a read's staleness in entries.
    private const long MaxRoundAgeMilliseconds = 1000;

    /// <summary>
    /// Opens a view of this node's applied state; null if the node cannot serve the shard. Thread-safe.
    /// </summary>
    /// <exception cref="ObjectDisposedException">A snapshot has just replaced the state. Retry the call.</exception>
    public IReadView? OpenLocalView(ShardId shard) =>
        Peek(shard) is { IsBlank: false, IsHalted: false, IsBehindRestore: false } replica
        && !(replica.IsTombstoned && Map.ControlsPlacementOf(shard)) && !replica.AwaitsAuthEnable(Keyspaces)
            ? replica.Engine.OpenReadView()
            : null;

    /// <summary>True if this node has a replica with data that can serve the shard. Thread-safe.</summary>
    public bool CanServe(ShardId shard) => FindServingReplica(shard)?.AwaitsAuthEnable(Keyspaces) == false;

    /// <summary>
    /// The version of the cluster's users that this node's replica has applied; null if the node has no usable replica.
    /// Thread-safe.
    /// </summary>
    public AccessVersion? AccessOf(ShardId shard) => FindServingReplica(shard)?.Access;

    /// <summary>
    /// Opens a view that meets the consistency level, if the view's freshness can be proved without waiting.
    /// Thread-safe.
    /// </summary>
    /// <param name="shard">The shard.</param>
    /// <param name="level">Any level except linearizable.</param>
    /// <param name="thread">The calling thread.</param>
    /// <exception cref="ObjectDisposedException">A snapshot has just replaced the state. Retry the call.</exception>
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

    // New requests for a replica that is being removed are forwarded to other members, so that the replica can answer
    // its earlier requests before the removal.
    private bool IsLeaving(Replica replica) =>
        !replica.IsVoter && Map is { Placements: { } table } map
        && table.Find(replica.Shard)?.DesiredRoleOf(replica.Id) == ReplicaRole.None
        && map.Members.Any(member => member.Node == Config.Node);

    // Bounds the view's staleness, in milliseconds or in entries. Without a usable ReadIndex round, the bound is
    // long.MaxValue.
    private LocalRead BoundStaleness(IReadView view, ShardId shard, in ReadLevel level, long now)
    {
        long staleness = long.MaxValue;
        bool needsRenewal = false;
        if (_replicas.TryGetValue(shard, out Replica? replica) && replica.LastRound is { } last)
        {
            long age = Math.Max(0, now - last.RequestedAt) + 1; // Both times are truncated to whole milliseconds.
            if (level.Kind == ReadKind.BoundedEntries)
            {
                if (age <= MaxRoundAgeMilliseconds) { staleness = last.Index > view.AppliedIndex ? last.Index - view.AppliedIndex : 0; }
            }
            else if (last.Index <= view.AppliedIndex)
            {
                staleness = age;
            }
            else if (replica.LastServedRound is { } served && served.Index <= view.AppliedIndex)
            {
                staleness = Math.Max(0, now - served.RequestedAt) + 1;
            }

            needsRenewal = !last.IsBeingRenewed && age > (level.Kind == ReadKind.BoundedEntries ? MaxRoundAgeMilliseconds : level.MaxStaleness) / 2;
            last.IsBeingRenewed |= needsRenewal;
        }

        return new(view, new(level.Kind, staleness), needsRenewal);
    }
}
