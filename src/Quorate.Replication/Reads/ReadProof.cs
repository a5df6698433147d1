using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// What the answer to a round of ReadIndex proves: whoever has applied the index lacks nothing that was acknowledged before the round was asked for.
/// So two looks at this node's own clock tell how old a view is at most, whatever the clocks of others show.
/// </summary>
/// <param name="askedAt">When, or a tick before; see <see cref="ShardLoop.Milliseconds"/>.</param>
/// <param name="index">The answer.</param>
internal sealed class ReadProof(long askedAt, LogIndex index)
{
    public long AskedAt { get; } = askedAt;

    public LogIndex Index { get; } = index;

    /// <summary>A reader has asked for the next one. That two do so at once does no harm.</summary>
    public bool IsBeingRenewed { get; set; }
}
