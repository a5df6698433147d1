using System.Diagnostics;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Settings;
using Quorate.StateMachines;

namespace Quorate.Host;

/// <summary>
/// Waits until a member that has caught up also serves everything else that is configured: all kinds of keyspaces can
/// be created, and each keyspace that has a port here answers. Every wait is bounded, so that what is missing never
/// keeps the member from serving etcd clients.
/// </summary>
internal sealed class Readiness(ServerSettings settings, NodeRuntime node, FeatureLevelPoller levels, INodeLog log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    // Long enough for members that were started together.
    private static readonly TimeSpan LimitForAbsent = TimeSpan.FromSeconds(3);

    private long _start;

    /// <summary>Waits, and logs a warning for whatever it gives up on.</summary>
    public async Task WaitAsync(CancellationToken stop)
    {
        _start = Stopwatch.GetTimestamp();
        if (node.Counters().DiskNearlyFull) { return; } // No keyspace can be created until there is room.
        if (!settings.Join.IsEmpty) { await UntilAsync("the promotion of this member", () => !IsLearner, stop); }
        if (IsLearner) { return; }
        int passes = levels.Passes;
        await UntilAsync("the versions of all members", _ => new(IsLevelKnown()), () => IsAnyAbsent(passes), stop);
        if (node.Level >= FeatureLevel.Copies)
        {
            await UntilAsync(
                "the placement map", async _ => await node.PlacementsAsync() is not null, static () => false, stop);
        }

        foreach (KeyspaceListen listen in settings.KeyspaceListens) { await WaitForAsync(listen, stop); }
    }

    private bool IsLearner => node.StatusOf(node.ClusterShard) is { IsLearner: true };

    // The first pass may have begun before the members' addresses were on record.
    private bool IsAnyAbsent(int passesBefore) =>
        node.Counters().Peers.Any(static peer => !peer.IsConnected)
        || (levels.Passes > passesBefore + 1 && node.MemberLevels.Any(static other => other.Level is null));

    private bool IsLevelKnown()
    {
        if (node.Level >= FeatureLevel.Newest) { return true; }
        levels.AskNow();
        return node.MemberLevels is { IsEmpty: false } others && others.All(static other => other.Level is not null)
            && node.Level >= others.Min(static other => other.Level);
    }

    private async Task WaitForAsync(KeyspaceListen listen, CancellationToken stop)
    {
        string what = $"keyspace {listen.Keyspace}";
        if (listen.IsMade && node.Keyspaces.Find(listen.Keyspace) is null)
        {
            MachineKind kind = DoorTable.Kinds.Find(listen.Url.Scheme)!.Machine;
            if (node.Level < kind.Level)
            {
                log.Write(
                    LogSeverity.Warning, "keyspace-waits", new LogField("keyspace", listen.Keyspace),
                    new LogField("reason", "it is created once all members are running and support this kind"));
                return;
            }

            await UntilAsync(
                what, async token => await KeyspaceMaker.IsMissingAsync(node, listen.Keyspace, token) is false,
                static () => false, stop);
        }

        if (node.Keyspaces.Find(listen.Keyspace) is not { } keyspace) { return; } // The operator creates it.
        foreach (ShardId shard in keyspace.Shards)
        {
            if (!await UntilAsync(what, token => ServesAsync(listen, shard, token), () => LacksQuorum(shard), stop))
            {
                return;
            }
        }
    }

    private bool LacksQuorum(ShardId shard)
    {
        IReadOnlyList<NodeId> holders = node.HoldersOf(shard);
        HashSet<NodeId> present = [node.Node, .. node.ConnectedPeers()];
        return holders.Count > 0 && 2 * holders.Count(present.Contains) <= holders.Count;
    }

    private async ValueTask<bool> ServesAsync(KeyspaceListen listen, ShardId shard, CancellationToken stop)
    {
        if (node.Keyspaces.Find(shard) is not { } keyspace) { return true; } // It was deleted meanwhile.
        if (node.SeemsElsewhere(shard) && !node.IsToHold(shard)) { return !LacksQuorum(shard); }
        using IReadView? view = (await node.ReadAsync(shard, ReadLevel.Linearizable, stop)).View;
        return view is not null && (shard != keyspace.Shard || IsAdvertised(listen, keyspace, view));
    }

    // Clients of some protocols connect to the addresses that the keyspace has on record.
    private bool IsAdvertised(KeyspaceListen listen, Keyspace keyspace, IReadView view)
    {
        (string Host, int Port)[] places =
        [
            .. settings.KeyspaceListens.Where(listen.IsLike)
                .Select(one => DoorTable.PlaceOf(settings, DoorTable.Port(one.Url, one.Keyspace))),
        ];
        return DoorTable.Kinds.Find(listen.Url.Scheme) is not { } kind || kind.Machine.Id != keyspace.Machine
            || kind.IsAdvertised(listen.Url.Scheme, view, node.Node, places);
    }

    private Task<bool> UntilAsync(string what, Func<bool> isDone, CancellationToken stop) =>
        UntilAsync(what, _ => new(isDone()), static () => false, stop);

    private async Task<bool> UntilAsync(
        string what, Func<CancellationToken, ValueTask<bool>> isDone, Func<bool> needsAbsentMember,
        CancellationToken stop)
    {
        node.StartObjection = $"starting: waiting for {what}";
        while (true)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(stop);
            attempt.CancelAfter(LimitForAbsent);
            try
            {
                if (await isDone(attempt.Token)) { return true; }
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                // The shard has no leader yet.
            }

            TimeSpan waited = Stopwatch.GetElapsedTime(_start);
            if (waited > Limit || (waited > LimitForAbsent && needsAbsentMember())) { break; }
            await Task.Delay(Pause, stop);
        }

        string reason = needsAbsentMember() ? "a member that is needed for it is down" : "it takes unusually long";
        log.Write(LogSeverity.Warning, "ready-without", new LogField("missing", what), new LogField("reason", reason));
        return false;
    }
}
