using System.Diagnostics;
using System.Globalization;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Placements;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Backup;

/// <summary>Restores keyspaces into a running cluster, with their settings.</summary>
/// <param name="client">The cluster, as its root user.</param>
/// <param name="output">Gets a line for each keyspace.</param>
/// <param name="error">Gets notes.</param>
/// <param name="progress">Shows the current step.</param>
internal sealed class OnlineRestore(RpcClient client, TextWriter output, TextWriter error, ProgressLine progress)
{
    // The time that one step may take.
    private static readonly TimeSpan StepTime = TimeSpan.FromSeconds(60);

    // The members of a new cluster need a moment to report that they encrypt.
    private static readonly TimeSpan ReportTime = TimeSpan.FromSeconds(10);

    private readonly RestoreAccess _access = new(client, StepTime);
    private bool _isRebuild;
    private bool _isSeeded;

    /// <summary>True to restore the credentials and rights of the backup too.</summary>
    public bool RestoresCredentials { get; init; }

    /// <summary>The replication factor for all keyspaces, in place of their own. Default: null.</summary>
    public int? Replicas { get; init; }

    /// <summary>True to restore keyspaces without the labels that they were tied to.</summary>
    public bool DropsLabels { get; init; }

    /// <summary>The revisions that etcd keyspaces skip. Their history is compacted if it is above 0.</summary>
    public long BumpRevision { get; init; }

    /// <inheritdoc cref="RestoreTarget.IgnoresClock"/>
    public bool IgnoresClock { get; init; }

    /// <summary>True to accept a cluster that reuses the identifiers of lost writes.</summary>
    public bool AllowsReuse { get; init; }

    /// <summary>Checks that all members of the cluster encrypt at rest.</summary>
    /// <exception cref="CliException">They do not, or the cluster does not answer.</exception>
    public static async Task DemandEncryptionAsync(RpcClient cluster, CancellationToken stop)
    {
        for (long start = Stopwatch.GetTimestamp(); ; await Task.Delay(250, stop))
        {
            MemberListResponse list = await VerbCalls.CallAsync(
                cluster, Rpcs.MemberList, new() { Linearizable = true }, StepTime, isWrite: false, stop);
            if (list.RequiresEncryption) { return; }
            if (list.EncryptedAtRest && Stopwatch.GetElapsedTime(start) < ReportTime) { continue; }
            throw new CliException(
                ExitCode.Precondition,
                "A key was given for the source, but not all members of the cluster encrypt at rest, so the data "
                + "would be stored in plaintext. Nothing was restored. Start every member of a new cluster with "
                + "--encryption-key-file or --encryption-key-command, or add --allow-unencrypted.");
        }
    }

    /// <summary>Restores every keyspace of a backup that an earlier run has not restored from it.</summary>
    public async Task ClusterAsync(ChosenBackup backup, Catalog catalog, CancellationToken stop)
    {
        Dictionary<string, KeyspaceInfo> present = await ListAsync(stop);

        // The users of default may replace those of the running cluster, after which this command may lack a login.
        KeyspaceBackup[] keyspaces =
            [.. backup.Manifest.Keyspaces.OrderBy(static one => one.Settings.Name == KeyspaceRules.DefaultName)];
        Dictionary<string, (RestorePlan Plan, RestoreTarget Target)> pending = [];

        // A cluster that is in use most likely refuses default, so that keyspace is checked first. It also shows
        // whether this is a rebuild.
        foreach (KeyspaceBackup keyspace in Enumerable.Reverse(keyspaces))
        {
            (string name, ulong identity) = (keyspace.Settings.Name, backup.IdentityOf(keyspace));
            if (present.GetValueOrDefault(name) is { Restoring: false } there && there.RestoredFrom == identity)
            {
                continue;
            }

            RestorePlan plan = backup.Plan(keyspace, revision: 0, catalog, progress, stop);
            RestoreTarget target = TargetOf(name, plan) with
            {
                Source = identity,
                WithCluster = keyspaces[^1].Settings.Name == KeyspaceRules.DefaultName,
            };
            pending[name] = (plan, await CheckAsync(plan, target, stop));
        }

        RefuseUnusable([.. pending.Values.Select(static one => one.Plan)], isAll: pending.Count == keyspaces.Length);

        // Clients must not find a keyspace empty while it waits for its turn, or after an interruption.
        foreach (string name in pending.Keys.Where(present.ContainsKey).ToList())
        {
            (RestorePlan plan, RestoreTarget target) = pending[name];
            pending[name] = (plan, await LiveRestore.ReserveAsync(client, plan, target, StepTime, stop));
        }

        foreach (string name in keyspaces.Select(static one => one.Settings.Name))
        {
            if (pending.TryGetValue(name, out (RestorePlan Plan, RestoreTarget Target) step))
            {
                await FillAsync(step.Plan, step.Target, showsRecords: false, stop);
            }
            else { Say(output, $"Keyspace {name} was already restored from this backup, and is left as it is."); }
        }

        string more = string.Join(", ", present.Keys.Except(keyspaces.Select(static one => one.Settings.Name)));
        if (_isSeeded && more.Length > 0)
        {
            Say(
                error,
                $"Warning: The backup lacks these keyspaces, which --seed may have created here: {more}. Delete "
                + "those that had been deleted before the backup.");
        }

        Say(output, $"Restored backup {backup.Manifest.Id}: {ClusterBackupListing.Summary(backup.Manifest)}.");
        if (pending.Values.Any(static one => Revives(one.Plan, one.Target))) { Say(error, RestoreAccess.Warning); }
    }

    /// <summary>Restores one keyspace.</summary>
    /// <param name="plan">Its source.</param>
    /// <param name="name">Its name in the running cluster.</param>
    /// <param name="showsRecords">False if the plan shows its own progress.</param>
    /// <param name="stop">Cancels the restore.</param>
    public async Task KeyspaceAsync(RestorePlan plan, string name, bool showsRecords, CancellationToken stop)
    {
        RefuseUnusable([plan], isAll: true);
        RestoreTarget target = await CheckAsync(plan, TargetOf(name, plan), stop);
        await FillAsync(plan, target, showsRecords, stop);
        if (Revives(plan, target)) { Say(error, RestoreAccess.Warning); }

        // The advice for a snapshot of etcd is about its users.
        if (plan.Advice is { } advice && (target.Login is null || plan is not EtcdRestorePlan)) { Say(error, advice); }
    }

    private static bool Revives(RestorePlan plan, RestoreTarget target) =>
        target.Login is null && plan is DumpRestorePlan && plan.Access.HasFlag(DumpedAccess.Credentials);

    // A repeated restore may have applied an option to the keyspaces that it has finished.
    private void RefuseUnusable(RestorePlan[] plans, bool isAll)
    {
        string? problem = BumpRevision > 0 && isAll && plans.All(static plan => plan.Kind != Catalog.KeyValue)
            ? "--bump-revision and --mark-compacted apply only to etcd keyspaces, and none is being restored."
            : Replicas is not (null or 1) && plans is [{ Sites: ["", ..] }] && isAll
                ? "--replicas does not apply to an available keyspace without regions, whose sites have one replica."
                : null;
        if (problem is not null) { throw new CliException(ExitCode.Usage, $"{problem} Nothing was restored."); }
    }

    // Changes nothing, and returns the target with the decision about its credentials.
    private async Task<RestoreTarget> CheckAsync(RestorePlan plan, RestoreTarget target, CancellationToken stop)
    {
        RestoreResponse answer = await LiveRestore.CheckAsync(client, plan, target, StepTime, stop);
        if (target.Name == KeyspaceRules.DefaultName)
        {
            KeyspaceInfo? present = (await ListAsync(stop)).GetValueOrDefault(target.Name);
            if (Replicas == 0 && present is { Copies: > 0 })
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"--replicas all cannot change default, which has {Count(present.Copies, "replica")} here. Nothing "
                    + "was restored. Run 'quorate keyspace update default --replicas all' first.");
            }

            _isSeeded = answer.IsSeeded;
            _isRebuild = await _access.IsRebuildAsync(plan, present, answer, stop);
        }

        return RestoresCredentials || _isRebuild
            ? target
            : target with { Login = await _access.LoginAsync(target.Name, plan, stop) };
    }

    private async Task<Dictionary<string, KeyspaceInfo>> ListAsync(CancellationToken stop)
    {
        try
        {
            KeyspaceListResponse list =
                await client.CallAsync(Rpcs.KeyspaceList, new KeyspaceListRequest(), StepTime, stop);
            return list.Keyspaces.DistinctBy(static one => one.Name).ToDictionary(static one => one.Name);
        }
        catch (RpcFailure e) when (e.IsDenied)
        {
            throw new CliException(
                ExitCode.Failed,
                $"The cluster refused the restore: {e.Message}. Pass its root user as --user. Once a restore has "
                + "rebuilt a cluster, that is the root user of the backup.", e);
        }
        catch (RpcFailure e)
        {
            throw VerbCalls.Explain(e, isWrite: false);
        }
    }

    private RestoreTarget TargetOf(string name, RestorePlan plan) => new(name)
    {
        Replicas = Replicas ?? plan.Replicas,
        Label = DropsLabels ? "" : plan.Label,
        QuotaBytes = plan.QuotaBytes,
        Limits = plan.Limits,
        Changes = plan.Changes,
        IgnoresClock = IgnoresClock,
        RefusesReuse = !AllowsReuse,
        BumpRevision = plan.Kind == Catalog.KeyValue ? BumpRevision : 0,
        MarkCompacted = plan.Kind == Catalog.KeyValue && BumpRevision > 0,
    };

    private async Task FillAsync(RestorePlan plan, RestoreTarget target, bool showsRecords, CancellationToken stop)
    {
        progress.Show($"Restoring {target.Name}");
        RestoreResult result = await LiveRestore.RunAsync(client, plan, target, StepTime, Report, stop);
        string replicas = target.Replicas == 0 ? "replicas on all members" : Count(target.Replicas, "replica");
        Say(
            output,
            $"Restored the {plan.Kind.Name} keyspace {target.Name}: {Count(result.Records, "record")}, "
            + (plan.Sites.IsEmpty
                ? $"{Count(Math.Max(1, plan.Groups.Length), "shard")}, {replicas}."
                : $"{Count(plan.Sites.Length, "site")}."));
        if (Replicas is not (null or 1) && plan.Sites is ["", ..])
        {
            Say(error, $"Note: --replicas does not apply to keyspace {target.Name}, whose sites have one replica.");
        }

        if (!plan.Sites.IsEmpty
            && (await QuorumAdvice.FindStatusAsync(client, stop))?.Crowded.Contains(target.Name) == true)
        {
            Say(error, $"Warning: {SiteAdvice.Crowded(target.Name)}.");
        }

        if (plan.Kind.RestoreWarning is { } loss) { Say(error, $"Warning: keyspace {target.Name}: {loss}"); }
        if (target.Login is { } login)
        {
            foreach (string note in RestoreAccess.Notes(target.Name, plan, login)) { Say(error, note); }
        }
        else if (result.KeptUsers)
        {
            Say(error, "Note: Authentication was off in the backup, so the cluster keeps its current users.");
        }

        void Report(RestoreProgress step)
        {
            if (step.IsFinishing) { progress.Show($"Finishing {target.Name}"); }
            else if (showsRecords)
            {
                progress.Show($"Restoring {target.Name}: {Count(step.Records, "record")}, {Table.Size(step.Bytes)}");
            }
        }
    }

    private static string Count(long number, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{number} {noun}{(number == 1 ? "" : "s")}");

    private void Say(TextWriter to, string line)
    {
        progress.Clear();
        to.WriteLine(line);
    }
}
