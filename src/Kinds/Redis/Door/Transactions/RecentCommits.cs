using System.Collections.Concurrent;
using Quorate.Core;
using Quorate.Doors.Common;

namespace Quorate.Redis.Door;

/// <summary>
/// Knows the shards in which this member has just committed. They have a quorum, and their replicas here are probably
/// current, so a first draft reads them without a round of ReadIndex. Its check finds a stale key. Thread-safe.
/// </summary>
/// <param name="clock">The clock.</param>
internal sealed class RecentCommits(DoorScheduler clock)
{
    private static readonly TimeSpan KeptFor = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan UncheckedReadKeptFor = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ShardId, long> _commits = [];
    private readonly ConcurrentDictionary<ShardId, long> _uncheckedReads = [];

    /// <summary>Notes a commit.</summary>
    public void Add(ShardId shard) => _commits[shard] = clock.GetTimestamp();

    /// <summary>Notes that a draft has read rows that no check covers. The next one will probably do so too.</summary>
    public void NoteUncheckedRead(ShardId shard) => _uncheckedReads[shard] = clock.GetTimestamp();

    /// <summary>True if a first draft should read a shard as this member has applied it.</summary>
    public bool Has(ShardId shard) => _commits.TryGetValue(shard, out long at) && clock.GetElapsedTime(at) < KeptFor
        && !(_uncheckedReads.TryGetValue(shard, out at) && clock.GetElapsedTime(at) < UncheckedReadKeptFor);
}
