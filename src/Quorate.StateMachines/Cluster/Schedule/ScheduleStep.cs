using System.Collections.Immutable;

namespace Quorate.StateMachines.Cluster;

/// <summary>A command that changes the <see cref="ScheduleState"/>. Times are in milliseconds.</summary>
public abstract record ScheduleStep
{
    private ScheduleStep()
    {
    }

    /// <summary>An operator sets or changes the schedule.</summary>
    /// <param name="Location">See <see cref="ScheduleState.Location"/>.</param>
    /// <param name="Interval">See <see cref="ScheduleState.Interval"/>.</param>
    /// <param name="Keep">See <see cref="ScheduleState.Keep"/>.</param>
    /// <param name="Time">The proposer's Unix time.</param>
    public sealed record Configure(string Location, long Interval, int Keep, long Time) : ScheduleStep
    {
        /// <summary>True if the proposer has a backup key. It needs its feature level.</summary>
        public bool Encrypts { get; init; }

        /// <summary>See <see cref="ScheduleState.AllowsUnencrypted"/>. True needs feature level 26.</summary>
        public bool AllowsUnencrypted { get; init; }

        /// <summary>See <see cref="ScheduleState.Periods"/>.</summary>
        public KeptPeriods Periods { get; init; }
    }

    /// <summary>An operator ends the schedule.</summary>
    public sealed record Clear : ScheduleStep;

    /// <summary>An operator asks for a backup now.</summary>
    public sealed record Request : ScheduleStep;

    /// <summary>A member claims the attempt that is due.</summary>
    /// <param name="Location">Where the member will write, which must still be the schedule's location.</param>
    /// <param name="Id">A new backup id.</param>
    /// <param name="Member">The member's name.</param>
    /// <param name="Lease">How long the claim lasts without a renewal.</param>
    /// <param name="Time">The member's Unix time.</param>
    public sealed record Claim(string Location, string Id, string Member, long Lease, long Time) : ScheduleStep
    {
        /// <inheritdoc cref="Configure.Encrypts"/>
        public bool Encrypts { get; init; }
    }

    /// <summary>The member is still working on its attempt.</summary>
    /// <param name="Id">The backup.</param>
    public sealed record Renew(string Id) : ScheduleStep;

    /// <summary>The backup is complete.</summary>
    /// <param name="Id">The backup.</param>
    /// <param name="Bytes">Its size.</param>
    public sealed record Succeed(string Id, long Bytes) : ScheduleStep
    {
        /// <summary>See <see cref="ScheduleState.Inconsistency"/>. Any text needs feature level 18.</summary>
        public string Inconsistency { get; init; } = "";
    }

    /// <summary>The attempt has failed.</summary>
    /// <param name="Id">The backup.</param>
    /// <param name="Error">Why.</param>
    /// <param name="Time">The member's Unix time.</param>
    public sealed record Fail(string Id, string Error, long Time) : ScheduleStep;

    /// <summary>The member has applied the retention after its backup.</summary>
    /// <param name="Id">That backup.</param>
    /// <param name="Gone">Obsolete backups of which the location held nothing.</param>
    /// <param name="Error">Why some could not be deleted; empty if all were.</param>
    public sealed record Pruned(string Id, ImmutableArray<string> Gone, string Error) : ScheduleStep;
}
