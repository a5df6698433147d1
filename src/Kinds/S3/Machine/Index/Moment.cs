using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>A time by two clocks. It has passed only when both say so, so a wall clock cannot jump past it.</summary>
/// <param name="Wall">Unix milliseconds.</param>
/// <param name="Clock">The shard's clock, which may fall behind real time but never runs ahead of it.</param>
public readonly record struct Moment(long Wall, long Clock)
{
    /// <summary>Returns the moment at which a wall clock that runs evenly from this moment shows a time.</summary>
    public Moment At(long wall) => new(wall, Math.Max(0, Clock + (wall - Wall)));

    /// <summary>True if both clocks have reached the other moment.</summary>
    public bool HasReached(Moment other) => Wall >= other.Wall && Clock >= other.Clock;

    internal static Moment Read(ref ByteReader from) => new(from.Time(), from.Number());

    internal void Write(ByteWriter to)
    {
        to.Number(Wall);
        to.Number(Clock);
    }
}
