using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.Host;

/// <summary>
/// Gathers the facts that <see cref="Readiness"/> decides on, and performs its reads and pauses. Servers and the
/// simulator both run it.
/// </summary>
internal sealed class ReadinessWaiter(INodeClient node, IStartingMember member, TimeProvider time, INodeLog log)
{
    /// <summary>True if the default keyspace has users, or is on other members, which then know its users.</summary>
    public bool HasUsers { get; private set; }

    /// <summary>Waits until the member is ready, and logs a warning for whatever it gives up on.</summary>
    public async Task WaitAsync(bool isJoining, ImmutableArray<ConfiguredKeyspace> keyspaces, CancellationToken stop)
    {
        var readiness = new Readiness(isJoining, keyspaces);
        long start = time.GetTimestamp();
        while (readiness.Step != ReadinessStep.Ready)
        {
            stop.ThrowIfCancellationRequested();
            bool isConfirmed = readiness.Step == ReadinessStep.CatchUp
                ? await CatchUpAsync(stop).ConfigureAwait(false)
                : await TryConfirmAsync(readiness, keyspaces, stop).ConfigureAwait(false);
            ReadinessVerdict verdict = readiness.Decide(Facts(readiness, isConfirmed, time.GetElapsedTime(start)));
            foreach (ReadinessWarning warning in verdict.Warnings) { Log(warning); }
            member.SetObjection(verdict.NotReadyReason);
            if (verdict.Pause > TimeSpan.Zero) { await Task.Delay(verdict.Pause, time, stop).ConfigureAwait(false); }
        }
    }

    private ReadinessFacts Facts(Readiness readiness, bool isConfirmed, TimeSpan now)
    {
        bool isAboutShard = readiness.Step == ReadinessStep.Shard;
        IReadOnlyList<NodeId> holders = isAboutShard ? node.NodesHosting(readiness.Shard) : [];
        NodeId[] voters = isAboutShard && node.StatusOf(readiness.Shard) is { } status
            ? [.. status.Members.Select(static one => one.Node).Except(status.Learners)]
            : [];
        return new()
        {
            Now = now,
            IsConfirmed = isConfirmed,
            IsDiskNearlyFull = member.IsDiskNearlyFull,
            IsLearner = node.StatusOf(node.ClusterShard) is { IsLearner: true },
            IsStandby = node.IsStandby(),
            LevelPolls = member.LevelPolls,
            MemberLevels = [.. node.MemberLevels.Select(static other => other.Level)],
            Level = node.Level,
            IsAnyPeerDown = member.IsAnyPeerDown,
            Keyspaces = node.Keyspaces,
            IsShardRemote = isAboutShard && node.IsPlacedRemotely(readiness.Shard),
            HostingMembers = holders.Count,
            ReachableHostingMembers = holders.Count(node.IsConnectedTo),
            Voters = voters.Length,
            ReachableVoters = voters.Count(node.IsConnectedTo),
        };
    }

    private async ValueTask<bool> CatchUpAsync(CancellationToken stop)
    {
        // The default keyspace may have its replicas elsewhere. Other members then serve it for this one.
        if (await node.ConfirmPlacedRemotelyAsync(ShardId.First, ReadLevel.Linearizable, stop).ConfigureAwait(
            false) is true)
        {
            HasUsers = true;
        }
        else
        {
            using IReadView? first = await ReadAsync(ShardId.First, stop).ConfigureAwait(false);
            if (first is null) { return false; }
            HasUsers = AuthQueries.State(first).IsEnabled;
        }

        using (IReadView? cluster = await ReadAsync(node.ClusterShard, stop).ConfigureAwait(false))
        {
            if (cluster is null || !await member.PublishAsync(cluster, stop).ConfigureAwait(false)) { return false; }
        }

        await member.PromoteAsync(stop).ConfigureAwait(false);
        return true;
    }

    // A read of a shard without a leader would outlast the wait for an absent member.
    private async ValueTask<bool> TryConfirmAsync(
        Readiness readiness, ImmutableArray<ConfiguredKeyspace> keyspaces, CancellationToken stop)
    {
        using var timeout = new CancellationTokenSource(Readiness.LimitForAbsent, time);
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout.Token);
        try
        {
            switch (readiness.Step)
            {
                case ReadinessStep.Levels:
                    if (node.Level < FeatureLevel.Newest) { member.PollLevels(); }
                    return false;
                case ReadinessStep.PlacementMap:
                    return await node.PlacementsAsync().ConfigureAwait(false) is not null;
                case ReadinessStep.Creation:
                    string name = keyspaces[readiness.Keyspace].Name;
                    return await KeyspaceMaker.IsMissingAsync(node, name, attempt.Token).ConfigureAwait(false) is false;
                case ReadinessStep.Shard:
                    return await ServesAsync(readiness.Keyspace, readiness.Shard, attempt.Token).ConfigureAwait(false);
                default:
                    return false;
            }
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return false;
        }
    }

    private async ValueTask<bool> ServesAsync(int position, ShardId shard, CancellationToken stop)
    {
        if (node.Keyspaces.Find(shard) is not { } keyspace || node.IsPlacedRemotely(shard)) { return false; }
        using IReadView? view = await ReadAsync(shard, stop).ConfigureAwait(false);
        return view is not null && (shard != keyspace.Shard || member.IsAdvertised(position, keyspace, view));
    }

    private async ValueTask<IReadView?> ReadAsync(ShardId shard, CancellationToken stop) =>
        (await node.ReadAsync(shard, ReadLevel.Linearizable, stop).ConfigureAwait(false)).View;

    private void Log(ReadinessWarning warning)
    {
        (string name, string key, string reason) = warning.Cause switch
        {
            ReadinessCause.MemberDown => ("ready-without", "missing", "a required member is down"),
            ReadinessCause.TimedOut => ("ready-without", "missing", "the wait timed out"),
            _ => ("keyspace-waits", "keyspace", "it is created once all members are running and support this kind"),
        };
        log.Write(LogSeverity.Warning, name, new LogField(key, warning.Missing), new LogField("reason", reason));
    }
}
