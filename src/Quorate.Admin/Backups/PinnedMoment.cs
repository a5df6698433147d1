using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines.Transactions;
using PinAction = Quorate.FrontDoors.Etcd.Protos.ShardQuestion.Types.Action;

namespace Quorate.Admin;

/// <summary>Views of keyspaces as of one moment. The members keep them until this object is disposed of.</summary>
/// <param name="node">This member.</param>
/// <param name="inspector">Reads and pins the shards.</param>
/// <param name="scheduler">Measures the waits, and draws the ids of gates and pins.</param>
internal sealed class PinnedMoment(INodeClient node, ShardInspector inspector, DoorScheduler scheduler)
    : IAsyncDisposable
{
    private static readonly TimeSpan RenewalPeriod = PinnedViews.Lease / 6;

    private ITimer? _renewal;
    private ImmutableArray<ulong> _members = [];
    private ulong _pin;

    /// <summary>The views of each keyspace, by its name.</summary>
    public Dictionary<string, PinnedKeyspace> Keyspaces { get; } = [];

    /// <summary>Makes one attempt to pin the views. Returns null if it has succeeded.</summary>
    public async Task<RpcError?> TryPinAsync(ImmutableArray<Keyspace> keyspaces, CancellationToken stop)
    {
        // No write is paused for an attempt that is bound to fail.
        ImmutableArray<BackupShard> shards =
            await BackupShards.AwaitAsync(node, inspector, scheduler, keyspaces, stop).ConfigureAwait(false);
        if (shards.FirstOrDefault(static one => one.Obstacle is not null) is { } blocked) { return blocked.Error; }
        BackupMoment moment = await MomentSearch.RunAsync(
            node, scheduler, [.. shards.Select(static one => one.Shard)],
            (owner, keeps, round) => ReadAsync(shards, owner, keeps, round), stop).ConfigureAwait(false);
        if (moment.Step != MomentStep.Done)
        {
            return (shards[moment.Obstacle.Shard] with { Obstacle = moment.Obstacle.Reason }).Error;
        }

        bool isComparable = node.Level >= FeatureLevel.ComparedBackups;
        foreach ((BackupShard shard, ulong member) in shards.Zip(_members))
        {
            Keyspaces.TryAdd(shard.Keyspace, new() { Name = shard.Keyspace, Pin = _pin, Comparable = isComparable });
            Keyspaces[shard.Keyspace].Shards.Add(shard.Shard.Value);
            Keyspaces[shard.Keyspace].Members.Add(member);
        }

        _renewal = scheduler.CreateTimer(_ => Renew(), null, RenewalPeriod, Timeout.InfiniteTimeSpan);
        return null;
    }

    /// <summary>Releases the views that nobody has read.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_renewal is not null) { await _renewal.DisposeAsync().ConfigureAwait(false); }
        await TellAsync(PinAction.Release).ConfigureAwait(false);
    }

    private static GateView? ViewOf(ShardTransactions report, ulong owner)
    {
        GateInfo? gate = report.Gates.FirstOrDefault(one => one.Owner == owner);
        return report.Member == 0 ? null : new((GateLevel?)gate?.Level, new(gate?.ChangedIndex ?? 0), report.Prepared);
    }

    private async Task<ImmutableArray<GateView?>> ReadAsync(
        ImmutableArray<BackupShard> shards, ulong owner, bool keeps, CancellationToken stop)
    {
        _ = TellAsync(PinAction.Release);
        ulong pin = keeps ? scheduler.NextRandom() | 1 : 0;
        ShardTransactions[] reports = await Task.WhenAll(shards.Select(one => inspector.InspectAsync(
            new()
            {
                Shard = one.Shard.Value,
                Linearizable = true,
                Pin = pin,
                Group = ByteString.CopyFrom(GroupDump.Ask(one.Group).Span),
            },
            stop))).ConfigureAwait(false);
        (_pin, _members) = (pin, [.. reports.Select(static report => report.Member)]);
        return [.. reports.Select(report => ViewOf(report, owner))];
    }

    // A renewal that arrives after the release finds no pin, and does nothing.
    private void Renew()
    {
        _renewal?.Change(RenewalPeriod, Timeout.InfiniteTimeSpan);
        _ = TellAsync(PinAction.Renew);
    }

    private async Task TellAsync(PinAction action)
    {
        if (_pin == 0) { return; }
        var question = new ShardQuestion { Action = action, Pin = _pin };
        using var limit = new CancellationTokenSource(MomentSearch.RoundTime, scheduler);
        await Task.WhenAll(_members.Distinct().Where(static member => member != 0)
            .Select(member => inspector.TellAsync(new(member), question, limit.Token))).ConfigureAwait(false);
    }
}
