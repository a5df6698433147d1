using Quorate.Admin;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Implements <c>--force-new-cluster</c>: the recovery of <c>quorate recover</c>, confirmed by the setting. The file
/// "forced" records that the setting has had its turn. Otherwise a setting that is left in place would give up the
/// other members whenever this one is the first to start.
/// </summary>
/// <param name="settings">The server's settings.</param>
/// <param name="node">It runs, and its doors are open.</param>
/// <param name="peers">Keeps its links.</param>
/// <param name="log">Gets the plan and the outcome.</param>
internal sealed class ForcedRecovery(ServerSettings settings, NodeRuntime node, IPeerDirectory peers, INodeLog log)
{
    private const string FileName = "forced";

    private static readonly TimeSpan BetweenSteps = TimeSpan.FromMilliseconds(200);

    private readonly RecoveryDriver _driver = new(node, node, peers);
    private string _said = "";

    private string Flag => settings.Written(SettingKeys.ForceNewCluster);

    /// <summary>Decides before the node opens whether this start recovers.</summary>
    /// <param name="settings">The server's settings.</param>
    /// <param name="files">The data directory.</param>
    /// <param name="log">Is told if the setting has no effect.</param>
    public static bool IsDue(ServerSettings settings, IFileSystem files, INodeLog log)
    {
        bool isUsed = files.Exists(FileName);
        if (!settings.ForceNewCluster)
        {
            if (isUsed) { files.Delete(FileName); }
            return false;
        }

        if (!isUsed && NodeCore.OwnerOf(files) is { HasData: true }) { return true; }
        string why = isUsed
            ? "it was already set at the previous start. Remove it; to recover again, run 'quorate recover'"
            : "the data directory is new. Remove it";
        string message = $"{settings.Written(SettingKeys.ForceNewCluster)} has no effect: {why}";
        log.Write(LogSeverity.Warning, "setting", new LogField("message", message));
        return false;
    }

    /// <summary>Recovers if that is due, and records that the setting has had its turn.</summary>
    public async Task RunAsync(bool isDue, CancellationToken stop)
    {
        if (isDue) { await RecoverAsync(stop); }
        if (!settings.ForceNewCluster) { return; }
        ChecksummedTextFile.Write(
            new RealFileSystem(Path.GetFullPath(settings.DataDir)), FileName, ["quorate-forced 1"]);
    }

    private async Task RecoverAsync(CancellationToken stop)
    {
        // Members that run get this long to connect.
        await Task.Delay(TimeSpan.FromMilliseconds(Math.Max(3000, 3 * settings.ElectionMilliseconds)), node.Time, stop);
        RecoveryMembers members = await RecoveryMembers.ReadAsync(node, peers, stop);
        RecoveryPlan plan = await _driver.PlanAsync(stop);
        if (plan.RefusalReason is not null || (plan.IsDone && !IsDefaultLost(plan)))
        {
            Refuse(members.WithNames(plan.RefusalReason ?? "the members that answer are a quorum of every shard"));
            return;
        }

        string givenUp = string.Join(',', plan.DeclaredLost.Select(member => members.Describe(member).Name));
        log.Write(LogSeverity.Warning, "forcing-new-cluster", new LogField("giving-up", givenUp));

        // Without the keyspace default, the cluster could not be administered.
        var request = new RecoveryRequest(plan.DeclaredLost)
        {
            StartsEmpty = IsDefaultLost(plan),
            AllowsPartial = IsDefaultLost(plan),
        };
        foreach (ShardRecovery lost in plan.Shards.Where(static shard => shard.IsLost))
        {
            Say($"no replica of shard {lost.Shard.Value} of keyspace {lost.Keyspace} survives; it "
                + (request.StartsEmpty ? "starts again without its data and its users" : "stays unavailable"));
        }

        RecoveryProgress progress;
        while ((progress = await _driver.StepAsync(plan.Survivors, request, stop)).Waiting is { } waiting)
        {
            Say($"waiting until {members.WithNames(waiting)}");
            await Task.Delay(BetweenSteps, node.Time, stop);
        }

        if (progress.Objection is { } objection) { Refuse(members.WithNames(objection)); }
        else { log.Write(LogSeverity.Warning, "new-cluster-forced", new LogField("message", $"remove {Flag} now")); }
    }

    private static bool IsDefaultLost(RecoveryPlan plan) =>
        plan.Shards.Any(static shard => shard.Shard == ShardId.First && shard.IsLost);

    private void Refuse(string reason) => log.Write(
        LogSeverity.Warning, "new-cluster-refused",
        new LogField("message", $"{Flag} has no effect: {reason}. Remove it; 'quorate recover' prints a plan"));

    private void Say(string message)
    {
        if (message == _said) { return; }
        log.Write(LogSeverity.Warning, "forcing-new-cluster", new LogField("message", message));
        _said = message;
    }
}
