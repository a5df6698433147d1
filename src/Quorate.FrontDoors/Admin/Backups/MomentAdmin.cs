using System.Collections.Immutable;
using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.FrontDoors.Transactions;
using Quorate.Node;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;
using PinAction = Quorate.FrontDoors.Etcd.Protos.ShardQuestion.Types.Action;

namespace Quorate.FrontDoors.Admin;

/// <summary>
/// Serves transactionpb.Transactions/PinMoment. It carries the messages of <see cref="BackupMoment"/>, and then keeps
/// the pinned views until the call ends. The client reads each keyspace's views with that keyspace's own login.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="transactions">Admits the caller.</param>
internal sealed class MomentAdmin(ServedKeyspace served, TransactionAdmin transactions)
{
    private static readonly TimeSpan RoundTime = TimeSpan.FromMilliseconds(TransactionLimits.GateMilliseconds);
    private static readonly TimeSpan DrainPause = TimeSpan.FromMilliseconds(5);

    private readonly INodeClient _node = served.Node;

    /// <summary>Makes one attempt. The client repeats the call after a failure.</summary>
    public async ValueTask<EtcdError?> Pin(IEtcdStream stream, EtcdCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not PinMomentRequest request) { return read.Error ?? EtcdErrors.CutShort; }
        if (request.Keyspaces.Count == 0) { return new(GrpcStatus.InvalidArgument, "the request names no keyspace"); }
        EtcdError? error = await transactions.ObjectionAsync("backups as of one moment", call).ConfigureAwait(false)
            ?? await transactions.CatchUpAsync(call).ConfigureAwait(false);
        if (error is not null) { return error; }
        if (SourcesOf(request) is not { } sources) { return EtcdErrors.KeyspaceNotFound; }
        var views = new Views(transactions.Door!.Inspector);
        try
        {
            if (await FindAsync(sources, views, call.Stop).ConfigureAwait(false) is { } failure) { return failure; }
            var pinned = new Dictionary<string, PinnedKeyspace>();
            foreach ((Source source, ulong member) in sources.Zip(views.Members))
            {
                pinned.TryAdd(source.Keyspace, new() { Name = source.Keyspace, Pin = views.Pin });
                pinned[source.Keyspace].Shards.Add(source.Shard.Value);
                pinned[source.Keyspace].Members.Add(member);
            }

            var response = new PinMomentResponse { Keyspaces = { pinned.Values } };
            await stream.WriteAsync(response, call.Stop).ConfigureAwait(false);
            await stream.FlushAsync(call.Stop).ConfigureAwait(false);
            while (true)
            {
                await Task.Delay(PinnedViews.Lease / 6, call.Stop).ConfigureAwait(false);
                await views.TellAsync(PinAction.Renew).ConfigureAwait(false);
            }
        }
        finally
        {
            await views.TellAsync(PinAction.Release).ConfigureAwait(false);
        }
    }

    private static GateView? ViewOf(ShardTransactions report, ulong owner)
    {
        GateInfo? gate = report.Gates.FirstOrDefault(one => one.Owner == owner);
        return report.Member == 0 ? null : new((GateLevel?)gate?.Level, new(gate?.ChangedIndex ?? 0), report.Prepared);
    }

    private static EtcdError ErrorOf(Source source, MomentObstacle reason) => new(
        GrpcStatus.Unavailable,
        $"shard {source.Shard.Value} of keyspace {source.Keyspace} " + reason switch
        {
            MomentObstacle.NoAnswer => "did not answer within 2 s; it may have no quorum, or is being split",
            MomentObstacle.PreparedPart => "has a transaction that does not end; 'quorate transaction list' shows it",
            _ => "resumed its writes after 2 s, before all other shards had paused",
        });

    private ImmutableArray<Source>? SourcesOf(PinMomentRequest request)
    {
        ImmutableArray<Source>.Builder sources = ImmutableArray.CreateBuilder<Source>();
        foreach (string name in request.Keyspaces.Distinct())
        {
            Keyspace? keyspace = _node.Keyspaces.Find(name);
            if (keyspace is null && name != KeyspaceRules.DefaultName) { return null; }
            sources.AddRange(GroupDump.GroupsOf(_node, keyspace) is { IsEmpty: false } groups
                ? groups.Select((group, place) => new Source(name, group.Shard, new(place, groups.Length, group.Slots)))
                : [new Source(name, keyspace?.Shard ?? ShardId.First, default)]);
        }

        return sources.DrainToImmutable();
    }

    private async Task<EtcdError?> FindAsync(ImmutableArray<Source> sources, Views views, CancellationToken stop)
    {
        var moment = new BackupMoment();
        ulong owner = served.Options.Scheduler.NextRandom() | 1;
        try
        {
            while (moment.Step is not (MomentStep.Done or MomentStep.Failed))
            {
                using var round = CancellationTokenSource.CreateLinkedTokenSource(stop);
                round.CancelAfter(RoundTime);
                if (moment.Step is MomentStep.CloseToParts or MomentStep.CloseToWrites)
                {
                    var close = new TransactionCommand.CloseGate(
                        owner, moment.Step == MomentStep.CloseToParts ? GateLevel.Prepare : GateLevel.Write);
                    moment.Closed(await SendAsync(sources, close, round.Token).ConfigureAwait(false));
                    continue;
                }

                ulong pin = moment.Step == MomentStep.Pin ? served.Options.Scheduler.NextRandom() | 1 : 0;
                ImmutableArray<ShardTransactions> reports =
                    await views.ReadAsync(sources, pin, round.Token).ConfigureAwait(false);
                moment.Saw([.. reports.Select(report => ViewOf(report, owner))]);
                if (moment.Step is MomentStep.AwaitParts or MomentStep.Read)
                {
                    await Task.Delay(DrainPause, stop).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            // A gate that this does not reach opens by itself.
            using var limit = new CancellationTokenSource(RoundTime);
            await SendAsync(sources, new TransactionCommand.OpenGate(owner), limit.Token).ConfigureAwait(false);
        }

        return moment.Step == MomentStep.Done ? null : ErrorOf(sources[moment.Obstacle.Shard], moment.Obstacle.Reason);
    }

    private async Task<ImmutableArray<bool>> SendAsync(
        ImmutableArray<Source> sources, TransactionCommand command, CancellationToken stop)
    {
        TransactionReply[] replies = await _node
            .SendAsync([.. sources.Select(source => new ShardCommand(source.Shard, command))], stop)
            .ConfigureAwait(false);
        return [.. replies.Select(static reply => reply.Status == TransactionStatus.Done)];
    }

    private sealed record Source(string Keyspace, ShardId Shard, DumpGroup Group);

    // The views of the last round, and the members that keep them.
    private sealed class Views(ShardInspector inspector)
    {
        public ulong Pin { get; private set; }

        public ImmutableArray<ulong> Members { get; private set; } = [];

        public async Task<ImmutableArray<ShardTransactions>> ReadAsync(
            ImmutableArray<Source> sources, ulong pin, CancellationToken stop)
        {
            _ = TellAsync(PinAction.Release);
            ShardTransactions[] reports = await Task.WhenAll(sources.Select(source => inspector.InspectAsync(
                new()
                {
                    Shard = source.Shard.Value,
                    Linearizable = true,
                    Pin = pin,
                    Group = ByteString.CopyFrom(GroupDump.Ask(source.Group).Span),
                },
                stop))).ConfigureAwait(false);
            (Pin, Members) = (pin, [.. reports.Select(static report => report.Member)]);
            return [.. reports];
        }

        public async Task TellAsync(PinAction action)
        {
            if (Pin == 0) { return; }
            var question = new ShardQuestion { Action = action, Pin = Pin };
            using var limit = new CancellationTokenSource(RoundTime);
            await Task.WhenAll(Members.Distinct().Where(static member => member != 0)
                .Select(member => inspector.TellAsync(new(member), question, limit.Token))).ConfigureAwait(false);
        }
    }
}
