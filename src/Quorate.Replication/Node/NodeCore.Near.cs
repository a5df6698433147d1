using Quorate.Core;

namespace Quorate.Replication;

/// <summary>What the thread of a reader does, step by step. Between two steps it may stand still for as long as the system likes.</summary>
public interface IReaderThread
{
    /// <summary>Opens a view of what the node has applied; null: it has nothing to show.</summary>
    IReadView? Open(ShardId shard);

    /// <summary>Reads the monotonic clock that <see cref="ShardLoop.Tick"/> gets.</summary>
    long Milliseconds { get; }
}

/// <summary>What a node has found without asking others.</summary>
/// <param name="View">A view that is fresh enough, to be disposed by the receiver. Null: it cannot tell; <see cref="NodeCore.Read"/> can.</param>
/// <param name="Served">What the view is.</param>
/// <param name="IsAging">Soon it will not be able to tell: the host calls <see cref="NodeCore.Renew"/>.</param>
public readonly record struct NearRead(IReadView? View, ServedLevel Served, bool IsAging);

// Reads that this node can answer by itself, on the threads of those who read.
public sealed partial class NodeCore
{
    // Entries are counted from a round that was asked for within so many milliseconds.
    private const long OldestCount = 1000;

    /// <summary>Opens a view of what this node has applied; null if it has nothing to show. Any thread.</summary>
    /// <exception cref="ObjectDisposedException">The state was just replaced by a snapshot: call again.</exception>
    public IReadView? OpenLocalView(ShardId shard) =>
        Peek(shard) is { IsBlank: false, IsHalted: false, IsBehindRestore: false } replica
        && !(replica.IsTombstoned && Map.Places(shard)) && !replica.AwaitsLock(Keyspaces)
            ? replica.Engine.OpenReadView()
            : null;

    /// <summary>True if this node can serve the shard, which a replica without a state cannot. Any thread.</summary>
    public bool Shows(ShardId shard) => WithState(shard)?.AwaitsLock(Keyspaces) == false;

    /// <summary>The copy of the cluster's users in this node's replica; null without one. Any thread.</summary>
    public AccessMark? AccessOf(ShardId shard) => WithState(shard)?.Access;

    /// <summary>Opens a view that is as fresh as the level demands, if that can be told without waiting. Any thread.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="level">Any but linearizable.</param>
    /// <param name="thread">The caller's.</param>
    /// <exception cref="ObjectDisposedException">The state was just replaced by a snapshot: call again.</exception>
    public NearRead ReadNear(ShardId shard, in ReadLevel level, IReaderThread thread)
    {
        ArgumentNullException.ThrowIfNull(thread);
        IReadView? view = thread.Open(shard);
        if (view is null || level.Kind == ReadKind.Local) { return new(view, new(ReadKind.Local, 0), IsAging: false); }

        // Only now: whatever has held this thread up since makes the view look older than it is, never younger.
        long now = thread.Milliseconds;
        bool isGood = false;
        try
        {
            NearRead read = level.Kind == ReadKind.Session ? new(view, new(ReadKind.Session, 0), IsAging: false) : Judge(view, shard, level, now);
            isGood = level.Kind == ReadKind.Session ? level.IsIn(view, shard, Map.Keyspaces) : read.Served.Behind <= level.Most;
            return isGood ? read : default;
        }
        finally
        {
            if (!isGood) { view.Dispose(); }
        }
    }

    private Replica? WithState(ShardId shard) =>
        Peek(shard) is { IsBlank: false, IsHalted: false, IsTombstoned: false, IsBehindRestore: false } replica
        && !replica.Membership.Voters.IsEmpty && !IsLeaving(replica) ? replica : null;

    // Doors forward new requests for such a replica, and it answers the earlier ones before its shard removes it.
    private bool IsLeaving(Replica replica) =>
        !replica.IsVoter && Map is { Placements: { } table } map
        && table.Find(replica.Shard)?.PartOf(replica.Id) == ReplicaPart.None
        && map.Members.Any(member => member.Node == Config.Node);

    // How old the view is at most, or how many entries it lacks at most; more than anybody allows if nothing proves it.
    private NearRead Judge(IReadView view, ShardId shard, in ReadLevel level, long now)
    {
        long behind = long.MaxValue;
        bool isAging = false;
        if (_replicas.TryGetValue(shard, out Replica? replica) && replica.LastRound is { } last)
        {
            long age = Math.Max(0, now - last.AskedAt) + 1; // Both are cut to whole milliseconds.
            if (level.Kind == ReadKind.BoundedEntries)
            {
                if (age <= OldestCount) { behind = last.Index > view.AppliedIndex ? last.Index - view.AppliedIndex : 0; }
            }
            else if (last.Index <= view.AppliedIndex)
            {
                behind = age;
            }
            else if (replica.LastServedRound is { } served && served.Index <= view.AppliedIndex)
            {
                behind = Math.Max(0, now - served.AskedAt) + 1;
            }

            isAging = !last.IsBeingRenewed && age > (level.Kind == ReadKind.BoundedEntries ? OldestCount : level.Most) / 2;
            last.IsBeingRenewed |= isAging;
        }

        return new(view, new(level.Kind, behind), isAging);
    }
}
