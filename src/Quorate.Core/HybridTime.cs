namespace Quorate.Core;

/// <summary>
/// The hybrid logical timestamp that a leader assigns to a log entry (Kulkarni et al., "Logical Physical Clocks",
/// 2014). It exceeds the previous entry's timestamp, unless the previous timestamp was too far in the future.
/// </summary>
/// <param name="Value">
/// The Unix time in milliseconds, shifted left by 16 bits, plus a counter. The leader uses the time on which a majority
/// of the members' clocks agree.
/// </param>
public readonly record struct HybridTime(ulong Value) : IComparable<HybridTime>
{
    /// <summary>Milliseconds since the Unix epoch.</summary>
    public long UnixMilliseconds => (long)(Value >> 16);

    /// <summary>Returns the lowest timestamp of a millisecond. A time before 1970 counts as zero.</summary>
    public static HybridTime FromUnixMilliseconds(long milliseconds) => new((ulong)Math.Max(0, milliseconds) << 16);

    /// <summary>
    /// Returns a timestamp that is greater than this one and not before <paramref name="unixMilliseconds"/>.
    /// </summary>
    public HybridTime Advance(long unixMilliseconds)
    {
        HybridTime wall = FromUnixMilliseconds(unixMilliseconds);
        return wall.Value > Value ? wall : new(checked(Value + 1));
    }

    /// <inheritdoc/>
    public int CompareTo(HybridTime other) => Value.CompareTo(other.Value);
}
