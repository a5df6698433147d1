using System.Collections.Immutable;

namespace Quorate.StateMachines.Cluster;

/// <summary>The time of a log entry by both clocks of its leader, in milliseconds.</summary>
/// <param name="Wall">Unix time. It goes back after the clocks were ahead.</param>
/// <param name="Shard">The shard's clock. It loses time when the leader changes.</param>
public readonly record struct EntryTime(long Wall, long Shard);

/// <summary>One attempt to take a scheduled backup.</summary>
/// <param name="Number">Counts the attempts of the cluster, from 1.</param>
/// <param name="Id">The id of the backup.</param>
/// <param name="Member">The name of the member that takes it.</param>
/// <param name="Began">When the member claimed it.</param>
/// <param name="Time">Unix milliseconds by the member's clock: of the failure if it failed, else of its start.</param>
public sealed record BackupAttempt(long Number, string Id, string Member, EntryTime Began, long Time)
{
    /// <summary>The size of the backup, once it has succeeded.</summary>
    public long Bytes { get; init; }

    /// <summary>Why it failed, or why it could not delete older backups after it had succeeded.</summary>
    public string Error { get; init; } = "";
}

/// <summary>The backup schedule of the cluster and its history. It holds no credentials.</summary>
public sealed record ScheduleState
{
    private const long MaxLead = 60_000;

    /// <summary>The state of a cluster that never had a schedule.</summary>
    public static ScheduleState None { get; } = new();

    /// <summary>Where the backups go. It stays when the schedule is cleared, as the history does.</summary>
    public string Location { get; init; } = "";

    /// <summary>Milliseconds from the start of one backup to that of the next; 0: there is no schedule.</summary>
    public long Interval { get; init; }

    /// <summary>How many good backups are retained; 0: all.</summary>
    public int Keep { get; init; }

    /// <summary>Which older backups are retained too.</summary>
    public KeptPeriods Periods { get; init; }

    /// <summary>True if only members with a backup key may take backups. It lasts until the schedule ends.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>True if the operator has accepted plaintext backups of data that is encrypted at rest.</summary>
    public bool AllowsUnencrypted { get; init; }

    /// <summary>Unix milliseconds at which the schedule was set for this location.</summary>
    public long SetAt { get; init; }

    /// <summary>When <see cref="Wait"/> began.</summary>
    public EntryTime Since { get; init; }

    /// <summary>Milliseconds until a member may act: a lease, a back-off or the interval.</summary>
    public long Wait { get; init; }

    /// <summary>True if an operator has asked for a backup that has not begun yet.</summary>
    public bool IsRequested { get; init; }

    /// <summary>The number of the last attempt.</summary>
    public long Attempts { get; init; }

    /// <summary>Failed attempts since the last good backup.</summary>
    public long Failures { get; init; }

    /// <summary>The attempt that a member holds now.</summary>
    public BackupAttempt? Running { get; init; }

    /// <summary>The last attempt that succeeded.</summary>
    public BackupAttempt? LastSuccess { get; init; }

    /// <summary>Why the backup of that attempt is not as of one moment; empty if it is.</summary>
    public string Inconsistency { get; init; } = "";

    /// <summary>The last attempt that failed.</summary>
    public BackupAttempt? LastFailure { get; init; }

    /// <summary>The ids of the good backups that are retained, oldest first.</summary>
    public ImmutableArray<string> Retained { get; init; } = [];

    /// <summary>The ids of expired and unfinished backups. Retention deletes these and nothing else.</summary>
    public ImmutableArray<string> Obsolete { get; init; } = [];

    /// <summary>True if the cluster has a schedule.</summary>
    public bool IsSet => Interval > 0;

    /// <summary>True if a member may claim the next attempt, or end one whose lease has expired.</summary>
    /// <remarks>Either clock suffices, because each can lag.</remarks>
    public bool IsDue(EntryTime now) => IsSet
        && (((IsRequested || IsAheadOf(now.Wall)) && Running is null)
            || Math.Max(now.Wall - Since.Wall, now.Shard - Since.Shard) >= Wait);

    /// <summary>True if the wait began in the future, by wrong clocks. The last backup's age is unknown.</summary>
    /// <remarks>No entry of an earlier release makes it true, because their stamps never go back.</remarks>
    public bool IsAheadOf(long now) => Since.Wall - now > MaxLead;
}
