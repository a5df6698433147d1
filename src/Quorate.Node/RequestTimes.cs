using System.Diagnostics;
using Quorate.Core;

namespace Quorate.Node;

/// <summary>
/// When a request reached each stage on this node, as non-decreasing values of <see cref="Stopwatch.GetTimestamp"/>.
/// Only slow and failed requests get such a record, unless tracing is on. The entry's index identifies the request on
/// all members.
/// </summary>
/// <param name="Entry">The log entry that held the command; zero if there is no entry or the entry is unknown.</param>
/// <param name="Submitted">When a protocol server submitted the request.</param>
/// <param name="Dequeued">When the event loop took the request from its inbox.</param>
/// <param name="Appended">
/// When this node appended the request's entry. A follower appends the entry when it receives the entry from the
/// leader.
/// </param>
/// <param name="Synced">
/// When the entry became durable on this node's disk. This timestamp equals <paramref name="Appended"/> if the entry
/// was committed before it became durable here.
/// </param>
/// <param name="Committed">
/// When this node learned that the entry was committed or, for a read, that a quorum had confirmed the leader.
/// </param>
/// <param name="Done">When the request was applied and completed.</param>
public sealed record RequestTimes(LogIndex Entry, long Submitted, long Dequeued, long Appended, long Synced, long Committed, long Done)
{
    /// <summary>The latency threshold for a slow request: ten times the worst-case latency on a fast disk.</summary>
    public static readonly TimeSpan SlowThreshold = TimeSpan.FromMilliseconds(100);

    /// <summary><see cref="SlowThreshold"/> in <see cref="Stopwatch"/> ticks.</summary>
    internal static readonly long SlowThresholdTicks = (long)(SlowThreshold.TotalSeconds * Stopwatch.Frequency);

    /// <summary>The time that the request spent in the event loop's inbox.</summary>
    public TimeSpan Queue => Stopwatch.GetElapsedTime(Submitted, Dequeued);

    /// <summary>
    /// The time until the entry was appended, including forwarding to the leader or waiting for an election.
    /// </summary>
    public TimeSpan Log => Stopwatch.GetElapsedTime(Dequeued, Appended);

    /// <summary>The time for this node's write and fsync.</summary>
    public TimeSpan Sync => Stopwatch.GetElapsedTime(Appended, Synced);

    /// <summary>The further time until a quorum had acknowledged the entry.</summary>
    public TimeSpan Majority => Stopwatch.GetElapsedTime(Synced, Committed);

    /// <summary>The time from the commit until the request was applied.</summary>
    public TimeSpan Apply => Stopwatch.GetElapsedTime(Committed, Done);
}
