using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.StateMachines.Cluster;

/// <summary>Decides what each <see cref="ScheduleStep"/> does. Schedule.md gives the reasons.</summary>
public static class ScheduleRules
{
    /// <summary>The shortest interval, in milliseconds.</summary>
    public const long MinInterval = 1000;

    /// <summary>The longest interval, in milliseconds.</summary>
    public const long MaxInterval = 365L * 24 * 3_600_000;

    /// <summary>The largest retention, and the length of each list of backup ids.</summary>
    public const int MaxBackups = 1000;

    private const long MinBackOff = 5000;
    private const long MaxBackOff = 15 * 60_000;

    /// <summary>True if a schedule may have this interval and retention.</summary>
    public static bool IsValid(long interval, int keep, KeptPeriods periods = default) =>
        interval is >= MinInterval and <= MaxInterval && keep >= (periods.IsSet ? 1 : 0)
        && periods is { Hours: >= 0, Days: >= 0 } && (long)keep + periods.Hours + periods.Days <= MaxBackups;

    /// <summary>The state after a step. A step that is not allowed now returns the same object.</summary>
    public static ScheduleState Apply(ScheduleState state, ScheduleStep step, EntryTime now)
    {
        ArgumentNullException.ThrowIfNull(state);
        BackupAttempt? running = state.Running;
        return step switch
        {
            ScheduleStep.Configure set when IsValid(set.Interval, set.Keep, set.Periods) =>
                Configure(state, set, now) with
                {
                    IsEncrypted = state.IsEncrypted || set.Encrypts,
                    AllowsUnencrypted = set.AllowsUnencrypted,
                    Periods = set.Periods,
                },
            ScheduleStep.Clear =>
                Abandon(state) with { Interval = 0, IsRequested = false, Failures = 0, IsEncrypted = false },
            ScheduleStep.Request when state.IsSet => state with { IsRequested = true },
            ScheduleStep.Claim { Encrypts: false } when state.IsEncrypted => state,
            ScheduleStep.Claim claim when claim.Location == state.Location && state.IsDue(now) => running is null
                ? Claim(state, claim, now)
                : Fail(state, "the member stopped reporting before the backup was complete", claim.Time, now),
            ScheduleStep.Renew renew when renew.Id == running?.Id => state with { Since = now },
            ScheduleStep.Succeed done when done.Id == running?.Id =>
                Succeed(state with { Inconsistency = done.Inconsistency }, done.Bytes),
            ScheduleStep.Fail fail when fail.Id == running?.Id => Fail(state, fail.Error, fail.Time, now),
            ScheduleStep.Pruned pruned when state.Retained.Contains(pruned.Id) => Prune(state, pruned),
            _ => state,
        };
    }

    private static ScheduleState Configure(ScheduleState state, ScheduleStep.Configure set, EntryTime now)
    {
        if (set.Location != state.Location) { state = new() { Location = set.Location, Attempts = state.Attempts }; }
        state = state with { Interval = set.Interval, Keep = set.Keep, SetAt = state.IsSet ? state.SetAt : set.Time };
        return state switch
        {
            { Running: not null } => state,
            { Failures: 0, LastSuccess: { } last } => state with { Since = last.Began, Wait = set.Interval },
            _ => state with { Since = now, Wait = 0 },
        };
    }

    private static ScheduleState Claim(ScheduleState state, ScheduleStep.Claim claim, EntryTime now) => state with
    {
        Running = new(state.Attempts + 1, claim.Id, claim.Member, now, claim.Time),
        Attempts = state.Attempts + 1,
        IsRequested = false,
        IsEncrypted = claim.Encrypts,
        Since = now,
        Wait = claim.Lease,
    };

    // The only place where a good backup expires. One that is not as of one moment must not displace one that is.
    private static ScheduleState Succeed(ScheduleState state, long bytes)
    {
        BackupAttempt attempt = state.Running! with { Bytes = bytes };
        ImmutableArray<string> good = state.Retained.Add(attempt.Id);
        int expired = state.Keep == 0 || state.Inconsistency.Length > 0 ? 0 : Math.Max(0, good.Length - state.Keep);
        HashSet<string> spared = [.. state.Periods.Select(good)];
        return state with
        {
            Running = null,
            LastSuccess = attempt,
            Failures = 0,
            Retained = Newest([.. good[..expired].Where(spared.Contains), .. good[expired..]]),
            Obsolete = Newest(state.Obsolete.AddRange(good[..expired].RemoveAll(spared.Contains))),
            Since = attempt.Began,
            Wait = state.Interval,
        };
    }

    private static ScheduleState Fail(ScheduleState state, string error, long time, EntryTime now)
    {
        Invariant.Holds(state.Running is not null, $"attempt {state.Attempts} fails twice");
        long backOff = Math.Min(MinBackOff << (int)Math.Min(state.Failures, 20), MaxBackOff);
        return Abandon(state) with
        {
            LastFailure = state.Running with { Error = error, Time = time },
            Failures = state.Failures + 1,
            Since = now,
            Wait = Math.Min(backOff, state.Interval),
        };
    }

    private static ScheduleState Prune(ScheduleState state, ScheduleStep.Pruned pruned) => state with
    {
        Obsolete = state.Obsolete.RemoveRange(pruned.Gone),
        LastSuccess = state.LastSuccess is { } last && last.Id == pruned.Id
            ? last with { Error = pruned.Error }
            : state.LastSuccess,
    };

    private static ScheduleState Abandon(ScheduleState state) => state.Running is { } attempt
        ? state with { Running = null, Obsolete = Newest(state.Obsolete.Add(attempt.Id)) }
        : state;

    // A backup whose id is dropped stays in the location.
    private static ImmutableArray<string> Newest(ImmutableArray<string> ids) =>
        ids.Length > MaxBackups ? ids[^MaxBackups..] : ids;
}
