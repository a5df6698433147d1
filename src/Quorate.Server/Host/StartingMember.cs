using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Node.Logging;
using Quorate.Replication;
using Quorate.Seeding;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>Connects <see cref="ReadinessWaiter"/> to a server's settings, links and background tasks.</summary>
internal sealed class StartingMember(
    ServerSettings settings, ClusterStart start, NodeRuntime node, FeatureLevelPoller levels, ClientGate gate,
    INodeLog log) : IStartingMember
{
    /// <summary>One entry for each port of a keyspace.</summary>
    public ImmutableArray<ConfiguredKeyspace> Keyspaces =>
    [
        .. settings.KeyspaceListens.Select(static listen => new ConfiguredKeyspace(
            listen.Keyspace, listen.MadeKind?.Machine.Level)),
    ];

    public bool IsDiskNearlyFull => node.Counters().DiskNearlyFull;

    public bool IsAnyPeerDown => node.Counters().Peers.Any(static peer => !peer.IsConnected);

    public int LevelPolls => levels.Passes;

    public void PollLevels() => levels.AskNow();

    public async ValueTask<bool> PublishAsync(IReadView records, CancellationToken stop)
    {
        node.IsCatchingUp = false;
        string? ignored = FounderCheck.Ignored(settings, node.Cluster, records);
        if (!await MemberPublisher.PublishAsync(settings, start.Founders, node, records, stop)) { return false; }
        if (ignored is not null) { log.Write(LogSeverity.Warning, "setting", new LogField("message", ignored)); }
        return true;
    }

    public async Task PromoteAsync(CancellationToken stop)
    {
        await gate.Opened.WaitAsync(stop); // The member must not become ready while its ports are closed.
        await ClusterJoin.PromoteAsync(settings, node, log, stop);
    }

    // Clients of some protocols connect to the addresses that the keyspace has on record.
    public bool IsAdvertised(int position, Keyspace keyspace, IReadView view)
    {
        KeyspaceListen listen = settings.KeyspaceListens[position];
        (string Host, int Port)[] places =
        [
            .. settings.KeyspaceListens.Where(listen.IsLike)
                .Select(one => DoorTable.PlaceOf(settings, DoorTable.Port(one.Url, one.Keyspace))),
        ];
        return DoorTable.Kinds.Find(listen.Url.Scheme) is not { } kind || kind.Machine.Id != keyspace.Machine
            || kind.IsAdvertised(listen.Url.Scheme, view, node.Node, places);
    }

    public void SetObjection(string? objection) =>
        node.NotReadyReason = objection ?? (settings.Seed.Length > 0 ? MemberSeed.Objection : null);
}
