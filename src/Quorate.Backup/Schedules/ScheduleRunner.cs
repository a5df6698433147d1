using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>
/// A member's part in the backup schedule: it claims a backup that is due, takes it and applies the retention.
/// <see cref="ScheduleRules"/> decides which member gets the claim and what may be deleted.
/// </summary>
internal sealed class ScheduleRunner(
    string name, long electionMilliseconds, INodeClient node, IRunningCluster source, BackupLocations locations,
    Action countInconsistent, INodeLog log)
{
    /// <summary>The name of the background task.</summary>
    public const string TaskName = "backup-schedule";

    private const int MaxErrorLength = 500;

    // A pruning reads the lists of all backups, so a place with many of them is pruned less often.
    private const int BackupsReadPerRun = 16;

    private const string NoBackupKey =
        "The data is encrypted at rest, but this member has no backup key, so the backup would be plaintext. Start the "
        + $"members with {BackupKeys.Flag}-file or {BackupKeys.Flag}-command, or set the schedule again with "
        + "--allow-unencrypted.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(5);

    // It outlasts several elections in the cluster group.
    private readonly TimeSpan _lease = TimeSpan.FromMilliseconds(Math.Max(5000, 10 * electionMilliseconds));

    private int _backupsUntilPruning;

    private long Now => node.AgreedTime.ToUnixTimeMilliseconds();

    private bool LacksKey => node.HasEncryptedData && !locations.Encrypts;

    /// <summary>Watches the schedule until it is cancelled. Returns at once if the member takes no backups.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        (EntryTime since, long seenAt) = (default, node.Time.Milliseconds);
        bool hasFailed = false;
        bool hasWarned = false;
        while (!locations.IsEmpty)
        {
            await Task.Delay(PollInterval, node.Time, stop);
            ScheduleState state = await ReadAsync(stop);
            if (state.Since != since) { (since, seenAt) = (state.Since, node.Time.Milliseconds); }
            var estimate = new EntryTime(Now, since.Shard + node.Time.Milliseconds - seenAt);
            if (!state.IsDue(estimate) || locations.Find(state.Location) is not { } location) { continue; }
            if (state.IsEncrypted && !locations.Encrypts)
            {
                if (!hasWarned) { WarnOfKey("backup-key-missing", "this member takes no scheduled backups"); }
                hasWarned = true;
                continue;
            }

            // The cause of a failure may be local, so the other members get the first chance.
            if (hasFailed || LacksKey) { await Task.Delay(3 * PollInterval, node.Time, stop); }
            string id = BackupShelf.NewId(at: node.AgreedTime);
            var claim = new ScheduleStep.Claim(state.Location, id, name, (long)_lease.TotalMilliseconds, Now)
            {
                Encrypts = state.IsEncrypted || (locations.Encrypts && node.Level >= FeatureLevel.EncryptedSchedules),
            };
            ScheduleState? after = await ProposeAsync(claim, stop);
            if (after?.Running?.Id == id) { hasFailed = !await TakeAsync(location, id, after.AllowsUnencrypted, stop); }
            else if (after is null || after.Since == since) { await Task.Delay(4 * PollInterval, node.Time, stop); }
            else if (state.Running is { } lost && after.LastFailure is { } failure && failure.Id == lost.Id)
            {
                LogFailure(location, failure.Id, failure.Member, failure.Error);
            }
        }
    }

    private static string Summary(Exception e) => Summary(e.Message);

    private static string Summary(string message) =>
        string.Concat(message.Take(MaxErrorLength).Select(static c => char.IsControl(c) ? ' ' : c));

    private async Task<bool> TakeAsync(S3Folder location, string id, bool allowsUnencrypted, CancellationToken stop)
    {
        log.Write(LogSeverity.Info, "backup-started", new("backup", id), new("location", location.ToString()));
        BackupManifest manifest;
        try
        {
            if (LacksKey)
            {
                if (!allowsUnencrypted) { throw new IOException(NoBackupKey); }
                WarnOfKey("backup-unencrypted", "this member writes a plaintext backup of encrypted data");
            }

            manifest = await WriteAsync(location, id, stop);
        }
        catch (Exception e)
        {
            string error = e is not OperationCanceledException ? Summary(e)
                : stop.IsCancellationRequested ? "the member was stopped"
                : "the member lost its claim, because the schedule changed or the cluster did not respond";
            LogFailure(location, id, name, error);
            await ReportAsync(new ScheduleStep.Fail(id, error, Now), stop);
            if (e is IOException or OperationCanceledException) { return false; }
            throw;
        }

        var success = new ScheduleStep.Succeed(id, manifest.Bytes);
        if (!manifest.Together)
        {
            string reason = Summary(manifest.Notes[0]);
            countInconsistent();
            log.Write(LogSeverity.Warning, "backup-inconsistent", new("backup", id), new("reason", reason));
            if (node.Level >= FeatureLevel.ConsistentBackups) { success = success with { Inconsistency = reason }; }
        }

        ScheduleState state = await ReportAsync(success, stop);
        if (!state.Retained.Contains(id))
        {
            // Another member may have deleted some of its files as those of an unfinished backup.
            LogFailure(location, id, name, "the member lost its claim before the backup was recorded");
            await PruneAsync(location, [id], retained: [], stop);
            return false;
        }

        log.Write(
            LogSeverity.Info, "backup-finished", new("backup", id), new("location", location.ToString()),
            new("keyspaces", manifest.Keyspaces.Length), new("bytes", manifest.Bytes),
            new("copied", manifest.CopiedBytes));
        foreach (string note in manifest.Notes.Skip(manifest.Together ? 0 : 1))
        {
            log.Write(LogSeverity.Warning, "backup-note", new("backup", id), new("message", Summary(note)));
        }

        if (state.Obsolete.IsEmpty) { return true; }

        // The backup that an unfinished restore reads may be the only one with its keyspace.
        (ImmutableArray<string> gone, string problem) = manifest.Notes.Any(ClusterContents.IsRestoringNote)
            ? ([], "A restore is unfinished, so this backup lacks its keyspace, and no older backup was deleted.")
            : await PruneAsync(location, state.Obsolete, state.Retained[..(state.Retained.IndexOf(id) + 1)], stop);
        await ReportAsync(new ScheduleStep.Pruned(id, gone, problem), stop);
        return true;
    }

    private async Task<BackupManifest> WriteAsync(S3Folder location, string id, CancellationToken stop)
    {
        using CancellationTokenSource claim = node.Time.CreateTimeout(_lease, stop);
        Task renewing = node.Supervisor.RunAsync(TaskName, () => RenewAsync(id, claim), claim.Token);
        try
        {
            using IBackupStore store = locations.Open(location);
            await BackupShelf.DemandKeyAsync(store, claim.Token);
            return await MomentSource.WriteAsync(
                source, store, id, BackupManifest.Scheduled, MomentFallback.Always, progress: null, claim.Token);
        }
        finally
        {
            await claim.CancelAsync();
            await renewing;
        }
    }

    private async Task RenewAsync(string id, CancellationTokenSource claim)
    {
        while (true)
        {
            await Task.Delay(_lease / 5, node.Time, claim.Token);
            if (await ProposeAsync(new ScheduleStep.Renew(id), claim.Token) is not { } state) { continue; }
            claim.CancelAfter(state.Running?.Id == id ? _lease : TimeSpan.Zero);
        }
    }

    // Deletes backups, but only while the location shows the last retained one. A backup counts as gone only when a
    // listing lacks it, so the next run also deletes what a member without a claim has added meanwhile.
    private async Task<(ImmutableArray<string> Gone, string Error)> PruneAsync(
        S3Folder location, ImmutableArray<string> ids, ImmutableArray<string> retained, CancellationToken stop)
    {
        string? proof = retained.LastOrDefault();
        ImmutableArray<string> gone = [];
        try
        {
            using IBackupStore store = locations.Open(location);
            Dictionary<string, StoredBackup> stored =
                (await BackupShelf.ListAsync(store, stop)).ToDictionary(static backup => backup.Id);
            if (proof is not null && stored.GetValueOrDefault(proof) is not { IsComplete: true })
            {
                throw new IOException($"{location} does not list the new backup, so no older one was deleted.");
            }

            StoredBackup[] own =
            [
                .. ids.Union(retained).Where(id => stored.GetValueOrDefault(id) is { IsComplete: true })
                    .OrderBy(id => id == proof).ThenBy(static id => id, StringComparer.Ordinal)
                    .Select(id => stored[id]),
            ];
            List<KeptBackup> kept = await LastBackups.FindAsync(store, own, ids, node.AgreedTime.UtcDateTime, stop);
            foreach (string id in ids.Where(id => stored.ContainsKey(id) && !kept.Any(one => one.Needs(id))))
            {
                await BackupShelf.DeleteAsync(store, stored[id], stop);
                log.Write(LogSeverity.Info, "backup-deleted", new("backup", id), new("location", location.ToString()));
            }

            // The next backup can still use the chunks that a failed one has copied.
            if (proof is not null && --_backupsUntilPruning <= 0)
            {
                await ChunkPruning.RunAsync(store, stop);
                _backupsUntilPruning = stored.Count / BackupsReadPerRun;
            }

            // This comes last, because it needs a permission that operators easily forget.
            foreach (string id in ids.Where(id => stored.GetValueOrDefault(id) is not { IsComplete: true }))
            {
                await store.AbortUploadsAsync(id, stop);
                if (!stored.ContainsKey(id)) { gone = gone.Add(id); }
            }

            return (gone, Summary(string.Join(' ', kept.Select(static one => one.Note))));
        }
        catch (IOException e)
        {
            log.Write(
                LogSeverity.Warning, "backup-retention-failed", new("location", location.ToString()),
                new("reason", Summary(e)));
            return (gone, Summary(e));
        }
    }

    private void WarnOfKey(string warning, string effect) => log.Write(
        LogSeverity.Warning, warning,
        new LogField(
            "message",
            $"{effect}, because it has no backup key; start it with {BackupKeys.Flag}-file or "
            + $"{BackupKeys.Flag}-command"));

    private void LogFailure(S3Folder location, string id, string member, string reason) => log.Write(
        LogSeverity.Error, "backup-failed", new("backup", id), new("location", location.ToString()),
        new("member", member), new("reason", reason));

    private async ValueTask<ScheduleState> ReadAsync(CancellationToken stop)
    {
        if (node.NotReadyReason is not null || node.ClusterShard != ShardId.Cluster) { return ScheduleState.None; }
        using IReadView? view = (await node.ReadAsync(ShardId.Cluster, ReadLevel.Local, stop)).View;
        return view is null ? ScheduleState.None : ScheduleBook.Read(view);
    }

    // Null: the outcome is unknown.
    private async Task<ScheduleState?> ProposeAsync(ScheduleStep step, CancellationToken stop)
    {
        ProposeResult result = await node.ProposeAsync(ShardId.Cluster, ScheduleBook.Encode(step), stop);
        return result.Outcome == RequestOutcome.Done ? ScheduleBook.Decode(result.Reply.Span) : null;
    }

    // Repeats a step until it is applied. A member that is stopping still tries once.
    private async Task<ScheduleState> ReportAsync(ScheduleStep step, CancellationToken stop)
    {
        while (true)
        {
            using var limit = new CancellationTokenSource(ReportTimeout, node.Time);
            if (await ProposeAsync(step, limit.Token) is { } state) { return state; }
            await Task.Delay(PollInterval, node.Time, stop);
        }
    }
}
