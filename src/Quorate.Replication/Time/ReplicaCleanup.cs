using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Replication;

/// <summary>
/// Runs a state machine's background cleanups. A cleanup is a pass over stored rows in steps, each of which resumes at
/// the position where the previous step stopped. The leader proposes one step at a time as a host command (an internal
/// command in the log), so that all replicas make the same changes. See Time.md.
/// </summary>
internal sealed class ReplicaCleanup(ShardLoop loop, Replica replica, ImmutableArray<Cleanup> cleanups)
{
    // The longest delay of a scheduled cleanup after its last step. The shard's clock advances only through entries, so
    // without this limit a failover would lose all the time for which an idle leader had appended no entry.
    private const long MaxDelay = TimeSpan.MillisecondsPerHour;

    // When each cleanup last ran, or else when this replica first became the leader, by the shard's clock.
    private readonly long?[] _lastRunTimes = new long?[cleanups.Length];
    private bool _isProposed;

    /// <summary>True if this replica is the leader, and a step is due or has been proposed but not applied.</summary>
    public bool IsDue => FindDue() is not null;

    /// <summary>True if a step is due within this number of ticks.</summary>
    public bool IsDueWithin(int ticks) => FindDue((long)ticks * loop.Config.TickMilliseconds) is not null;

    /// <summary>Proposes the step that is due.</summary>
    public void Tick()
    {
        if (_isProposed || FindDue() is not { } cleanupIndex) { return; }
        _isProposed = true;
        ReadOnlyMemory<byte> command = HostCommand.CleanUp(cleanupIndex, cleanups[cleanupIndex].Position.Span);
        replica.Propose(new HostRequest(_ => _isProposed = false) { Shard = replica.Shard, Command = command });
    }

    /// <summary>Applies a host command if it is a cleanup step.</summary>
    public void Apply(ReadOnlySpan<byte> command, long clock)
    {
        if (HostCommand.ReadCleanUp(command) is not [var cleanupIndex, .. var position]) { return; }
        if (cleanupIndex >= cleanups.Length || !replica.OwnsAllRows) { return; }
        cleanups[cleanupIndex].Apply(position, clock, replica.Engine);
        _lastRunTimes[cleanupIndex] = clock;
    }

    // The cleanup that has waited longest is next, so that a long pass does not delay the other cleanups.
    private int? FindDue(long lookaheadMilliseconds = 0)
    {
        if (replica.LeaderClock is null || replica.IsHalted || !replica.OwnsAllRows) { return null; }
        (long now, int? found) = (replica.ClockNow, null);
        for (int i = 0; i < cleanups.Length; i++)
        {
            Cleanup cleanup = cleanups[i];
            long last = Math.Min(_lastRunTimes[i] ?? now, now); // A restore may set the clock back.
            _lastRunTimes[i] = last;
            bool isDue = !cleanup.Position.IsEmpty
                || (cleanup.NextExpiry is { } due
                    && now + lookaheadMilliseconds >= Math.Clamp(due, last + cleanup.Interval, last + MaxDelay));
            if (isDue && (found is not { } other || last < _lastRunTimes[other])) { found = i; }
        }

        return loop.Level >= FeatureLevel.Cleanups ? found : null;
    }
}
