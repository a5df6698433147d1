using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// The result of a ReadIndex round. A replica that has applied the read index has every write that was acknowledged
/// before the round began. Two readings of this node's own clock therefore bound the staleness of a view, regardless of
/// other clocks.
/// </summary>
/// <param name="requestedAt">
/// When the round began, or up to a tick earlier; see <see cref="ShardLoop.Milliseconds"/>.
/// </param>
/// <param name="index">The read index.</param>
internal sealed class ReadProof(long requestedAt, LogIndex index)
{
    public long RequestedAt { get; } = requestedAt;

    public LogIndex Index { get; } = index;

    /// <summary>True once a reader has requested the next round. A race between two readers is harmless.</summary>
    public bool IsBeingRenewed { get; set; }
}
