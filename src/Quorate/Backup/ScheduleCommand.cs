using System.CommandLine;
using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary><c>quorate backup schedule set|show|run|clear</c>.</summary>
internal static class ScheduleCommand
{
    private const string SetExample =
        "quorate backup schedule set --to s3://backups/quorate --every 5m --keep 24 --keep-hourly 48 --keep-daily 30";

    // How long a backup may be due before it is clear that no member takes it.
    private const long OverdueMilliseconds = 60_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private delegate Task<ExitCode> Handler(ParseResult parsed, Cluster cluster, CancellationToken stop);

    /// <summary>Creates the command.</summary>
    public static Command Create() => new Verb(
        "schedule", "Let the cluster back itself up to S3-compatible storage at an interval.", SetExample,
        "quorate backup schedule describe")
    {
        Set(),
        Subcommand(
            "describe",
            "Show the schedule, the last good backup and the last failure. Exit code 3 if there is no schedule, and "
            + "10 if the last attempt failed, a backup is overdue, or the last one is not as of one moment.",
            ShowAsync),
        Subcommand(
            "run",
            "Take a scheduled backup now, and wait for it. Exit code 1 if it fails, and 10 if it is not as of one "
            + "moment.",
            RunAsync),
        Subcommand(
            "delete", "Delete the schedule. A running backup is cancelled, and existing backups stay.", ClearAsync),
    };

    private static Verb Set()
    {
        var to = new Option<string>("--to")
        {
            Description = "Where the backups go. The members must list it in --backup-locations.",
            HelpName = "s3://bucket/prefix",
            Required = true,
        };
        var every = new Option<string>("--every")
        {
            Description = "The time from the start of one backup to the start of the next, such as 5m or 6h.",
            HelpName = "duration",
            Required = true,
        };
        var keep = new Option<int?>("--keep")
        {
            Description = "How many of the latest good backups to retain. Older backups of this schedule are deleted. "
                + "Default: all, or 1 with --keep-hourly or --keep-daily.",
            HelpName = "count",
        };
        (Option<int?> hourly, Option<int?> daily) = (Period("--keep-hourly", "hours"), Period("--keep-daily", "days"));
        Option<bool> incremental = Places.IncrementalOption();
        Option<bool> unencrypted = BackupKeyOptions.AllowUnencrypted();
        return Subcommand(
            "set",
            "Set or change the schedule. The first backup starts at once. The members use the AWS credentials, region "
            + "and endpoint of their own environment.",
            async (parsed, cluster, stop) =>
            {
                ScheduleSetRequest request =
                    RequestOf(parsed.GetValue(to)!, parsed.GetValue(every)!, parsed.GetValue(keep));
                AddPeriods(request, new(parsed.GetValue(hourly) ?? 0, parsed.GetValue(daily) ?? 0));
                request.AllowUnencrypted = parsed.GetValue(unencrypted);
                request.Incremental = parsed.GetValue(incremental);
                ScheduleResponse schedule = await VerbCalls.CallAsync(
                    cluster.Client, Rpcs.ScheduleSet, request, cluster.Timeout, isWrite: true, stop);
                cluster.Print(schedule, Lines(schedule));
                string? ignored = request.Retention is not null && schedule.Retention is null
                    ? "--keep-hourly and --keep-daily, so the schedule now retains all backups"
                    : request.Incremental && !schedule.MadeIncremental
                        ? "--incremental, so the schedule was set without it"
                        : null;
                return ignored is null
                    ? ExitCode.Ok
                    : throw new CliException(
                        ExitCode.Precondition,
                        $"The member is too old for {ignored}. Upgrade all members, and set it again.");
            },
            SetExample, to, every, keep, hourly, daily, incremental, unencrypted);

        static Option<int?> Period(string name, string unit) => new(name)
        {
            Description = $"Also retain the first backup of each of so many {unit} (UTC) that have one.",
            HelpName = "count",
        };
    }

    private static void AddPeriods(ScheduleSetRequest request, KeptPeriods periods)
    {
        if (!periods.IsSet) { return; }
        request.Retention = new() { Last = Math.Max(1, request.Keep), Hourly = periods.Hours, Daily = periods.Days };
        request.Keep = 0;
        if (ScheduleRules.IsValid(request.IntervalMs, request.Retention.Last, periods)) { return; }
        throw new CliException(
            ExitCode.Usage,
            "--keep-hourly and --keep-daily must not be negative, and their sum with --keep must be at most "
            + $"{ScheduleRules.MaxBackups}.");
    }

    private static ScheduleSetRequest RequestOf(string to, string every, int? keep)
    {
        if (!S3Folder.TryParse(to, out _)) { throw new CliException(ExitCode.Usage, $"--to {S3Folder.Form}."); }
        if (!DurationText.TryParse(every, out TimeSpan interval)
            || !ScheduleRules.IsValid((long)interval.TotalMilliseconds, keep: 0))
        {
            throw new CliException(
                ExitCode.Usage, $"--every is '{every}'; it must be a duration from 1s to 365d, such as 6h.");
        }

        return keep is < 1 or > ScheduleRules.MaxBackups
            ? throw new CliException(
                ExitCode.Usage,
                $"--keep is {keep}; it must be from 1 to {ScheduleRules.MaxBackups}. Omit it to retain all backups.")
            : new() { Location = to, IntervalMs = (long)interval.TotalMilliseconds, Keep = keep ?? 0 };
    }

    private static async Task<ExitCode> ShowAsync(ParseResult parsed, Cluster cluster, CancellationToken stop)
    {
        ScheduleResponse schedule = await cluster.CallAsync(Rpcs.ScheduleShow, stop);
        cluster.Print(schedule, Lines(schedule));
        return schedule.IntervalMs == 0 ? ExitCode.Precondition
            : schedule.Failures > 0 || IsOverdue(schedule) || schedule.Inconsistency.Length > 0 ? ExitCode.Unhealthy
            : ExitCode.Ok;
    }

    private static async Task<ExitCode> ClearAsync(ParseResult parsed, Cluster cluster, CancellationToken stop)
    {
        ScheduleResponse schedule = await cluster.CallAsync(Rpcs.ScheduleClear, stop);
        cluster.Print(schedule, ["The cluster has no backup schedule now. Existing backups stay."]);
        return ExitCode.Ok;
    }

    // Waits for an attempt that began after the request, so that it has all earlier writes.
    private static async Task<ExitCode> RunAsync(ParseResult parsed, Cluster cluster, CancellationToken stop)
    {
        string[] restoring = await cluster.RestoringAsync(stop);
        ScheduleResponse schedule = await cluster.CallAsync(Rpcs.ScheduleRun, stop);
        long earlier = schedule.Attempts;
        long idleSince = Environment.TickCount64;
        string? announced = null;
        while (!(schedule.LastSuccess?.Attempt > earlier))
        {
            if (schedule.Running is { } running)
            {
                idleSince = Environment.TickCount64;
                if (running.Id != announced) { parsed.InvocationConfiguration.Error.WriteLine(Progress(running)); }
                announced = running.Id;
            }

            string? failure = schedule.IntervalMs == 0 ? "The schedule was cleared before the backup was complete."
                : schedule.LastFailure is { } last && last.Attempt > earlier
                    ? $"Backup {last.Id} failed on member {last.Member}: {TerminalText.Clean(last.Error)}"
                : Environment.TickCount64 - idleSince > OverdueMilliseconds
                    ? $"The backup has not begun: {NoMember(schedule)}."
                : null;
            if (failure is not null) { throw new CliException(ExitCode.Failed, failure); }
            await Task.Delay(PollInterval, stop);
            schedule = await cluster.CallAsync(Rpcs.ScheduleShow, stop);
        }

        foreach (string name in restoring.Union(await cluster.RestoringAsync(stop)))
        {
            parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Clean(
                $"Warning: Keyspace {name} was being restored. No backup includes it until that restore has ended."));
        }

        ScheduledBackup done = schedule.LastSuccess!;
        cluster.Print(
            schedule,
            [.. Warning(schedule), $"Backup {done.Id} is complete: {done.Bytes} bytes in {schedule.Location}."]);
        return schedule.Inconsistency.Length > 0 ? ExitCode.Unhealthy : ExitCode.Ok;

        static string Progress(ScheduledBackup backup) => $"Member {backup.Member} is taking backup {backup.Id}.";
    }

    private static IEnumerable<string> Lines(ScheduleResponse schedule)
    {
        if (schedule.IntervalMs == 0)
        {
            yield return "The cluster has no backup schedule.";
            yield break;
        }

        yield return $"Location:      {schedule.Location}";
        yield return $"Interval:      {DurationText.Format(TimeSpan.FromMilliseconds(schedule.IntervalMs))}";
        yield return schedule.Encrypted
            ? "Encryption:    required; only members with a backup key take backups"
            : schedule.AllowUnencrypted ? "Encryption:    not required, because of --allow-unencrypted"
            : "Encryption:    not required, unless a member encrypts at rest";
        string periods = schedule.Retention is { } kept ? $", {kept.Hourly} hourly and {kept.Daily} daily ones" : "";
        yield return schedule.Keep == 0
            ? "Retention:     all backups"
            : $"Retention:     the last {schedule.Keep} good backups{periods} ({schedule.Retained.Count} so far)";
        yield return schedule.LastSuccess is { } good
            ? $"Last success:  {Describe(good)}, {good.Bytes} bytes"
            : "Last success:  none";
        foreach (string line in Warning(schedule)) { yield return line; }
        if (schedule.LastSuccess?.Error is { Length: > 0 } problem) { yield return $"Not deleted:   {problem}"; }
        if (schedule.LastFailure is { } failure)
        {
            yield return $"Last failure:  {Describe(failure)}: {failure.Error}";
            yield return $"Failures:      {schedule.Failures} since the last success";
        }

        yield return schedule.Running is { } running ? $"Running:       {Describe(running)}"
            : IsOverdue(schedule) ? $"Next backup:   overdue since {Time(schedule.NextUnixMs)}: {NoMember(schedule)}"
            : $"Next backup:   {Time(schedule.NextUnixMs)}";
    }

    private static string NoMember(ScheduleResponse schedule) =>
        $"no running member {(schedule.Encrypted ? "has a backup key and " : "")}lists the location in "
        + "--backup-locations";

    private static string[] Warning(ScheduleResponse schedule) => schedule.Inconsistency.Length == 0
        ? []
        : [$"Warning:       The backup is not as of one moment. {schedule.Inconsistency}"];

    private static bool IsOverdue(ScheduleResponse schedule) => schedule.Running is null
        && DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - schedule.NextUnixMs > OverdueMilliseconds;

    private static string Describe(ScheduledBackup backup) =>
        $"{Time(backup.UnixMs)}, backup {backup.Id} on member {backup.Member}";

    private static string Time(long unixMilliseconds) =>
        DateTimeOffset.FromUnixTimeMilliseconds(unixMilliseconds).ToString("u", CultureInfo.InvariantCulture);

    private static Verb Subcommand(
        string name, string help, Handler handler, string? example = null, params Option[] options)
    {
        // The member lists the location before it accepts a schedule.
        Option<double> timeout = Common.Timeout(seconds: 30);
        (EndpointsOption endpoints, Option<string> format) = (Common.ClusterEndpoints(), Common.Format());
        var verb = new Verb(name, help, example ?? $"quorate backup schedule {name}");
        foreach (Option option in (Option[])[.. options, timeout, format]) { verb.Add(option); }
        verb.Add(endpoints);
        verb.SetAction(async (parsed, stop) =>
        {
            using RpcClient client = Common.Client(parsed, endpoints);
            var cluster = new Cluster(
                client, Common.TimeoutOf(parsed, timeout), parsed.InvocationConfiguration.Output,
                Common.IsJson(parsed, format));
            return (int)await handler(parsed, cluster, stop);
        });
        return verb;
    }

    private sealed record Cluster(RpcClient Client, TimeSpan Timeout, TextWriter Output, bool IsJson)
    {
        public Task<ScheduleResponse> CallAsync(Rpc<ScheduleRequest, ScheduleResponse> rpc, CancellationToken stop) =>
            VerbCalls.CallAsync(Client, rpc, new ScheduleRequest(), Timeout, isWrite: rpc != Rpcs.ScheduleShow, stop);

        public async Task<string[]> RestoringAsync(CancellationToken stop)
        {
            try
            {
                KeyspaceListResponse list = await Client.CallAsync(Rpcs.KeyspaceList, new(), Timeout, stop);
                return [.. list.Keyspaces.Where(static one => one.Restoring).Select(static one => one.Name)];
            }
            catch (RpcFailure)
            {
                return []; // The calls about the schedule report a cluster that does not answer.
            }
        }

        public void Print(ScheduleResponse schedule, IEnumerable<string> lines)
        {
            if (IsJson) { KvOutput.Json(Output, schedule); }
            foreach (string line in IsJson ? [] : lines) { Output.WriteLine(TerminalText.Clean(line)); }
        }
    }
}
