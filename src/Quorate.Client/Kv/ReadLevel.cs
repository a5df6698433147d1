using System.Globalization;

namespace Quorate.Client;

/// <summary>
/// The consistency level of a read that need not be linearizable. The member serves the read locally if its data is
/// recent enough, and contacts the other members otherwise.
/// </summary>
/// <remarks>A server without consistency levels, such as etcd, returns a linearizable result.</remarks>
public sealed class ReadLevel
{
    private ReadLevel(string text) => Text = text;

    /// <summary>Reads the member's local data, however stale it is. This also works without a leader.</summary>
    public static ReadLevel Any { get; } = new("any");

    internal string Text { get; }

    /// <summary>
    /// Bounded staleness by time: the result includes every write that is older than the bound when the member
    /// responds.
    /// </summary>
    /// <param name="age">The maximum staleness, from 1 ms to 1 hour.</param>
    public static ReadLevel Bounded(TimeSpan age)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(age, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(age, TimeSpan.FromHours(1));
        return new(string.Create(CultureInfo.InvariantCulture, $"bounded={(long)age.TotalMilliseconds}ms"));
    }

    /// <summary>
    /// Bounded staleness by log entries: the result may lack at most this many entries of the cluster's log, plus the
    /// writes of the last second. An entry holds one or more writes.
    /// </summary>
    /// <param name="entries">The maximum number of missing entries, from 0 to 1,000,000,000.</param>
    public static ReadLevel BoundedEntries(long entries)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(entries);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(entries, 1_000_000_000);
        return new(string.Create(CultureInfo.InvariantCulture, $"bounded={entries}entries"));
    }

    /// <inheritdoc/>
    public override string ToString() => Text;
}
