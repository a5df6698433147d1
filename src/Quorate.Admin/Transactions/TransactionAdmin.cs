using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Transactions;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Admin;

/// <summary>
/// Lists unfinished transactions and ends them by hand (transactionpb.Transactions). Neither needs a quorum of the
/// default keyspace, which may be the lost coordinator.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
internal sealed class TransactionAdmin(ServedKeyspace served)
{
    private static readonly TimeSpan CallTime = TimeSpan.FromMilliseconds(1500);

    private static readonly RpcError NotServed = new(GrpcStatus.Unimplemented, "this server has no transactions");

    private static readonly RpcError BadSettlement = new(
        GrpcStatus.InvalidArgument,
        "give an attempt as 'quorate transaction list' prints it, and the decision commit or abort");

    private readonly INodeClient _node = served.Node;

    /// <summary>The door of transactions; null if the server has none.</summary>
    public TransactionDoor? Door => served.Member.Doors.OfType<TransactionDoor>().FirstOrDefault();

    /// <summary>True once all members report their contended keys.</summary>
    public bool ReportsContention => _node.Level >= FeatureLevel.TransactionReports;

    private IEnumerable<ShardId> AllShards =>
        _node.Keyspaces.All.SelectMany(static keyspace => keyspace.Shards).Prepend(ShardId.First);

    /// <summary>Says why a feature of transactions cannot be used; null if it can.</summary>
    public async ValueTask<RpcError?> ObjectionAsync(string feature, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        if (Door is null) { return NotServed; }
        if (_node.Level < FeatureLevel.Transactions)
        {
            await ClusterSetUp.WaitForLevelAsync(_node, call.Stop).ConfigureAwait(false);
        }

        return _node.Level < FeatureLevel.Transactions
            ? RpcErrors.NotEverywhere(feature, FeatureLevel.Transactions, _node.MemberLevels)
            : null;
    }

    /// <summary>Checks the caller against the current users, and waits until this member knows all keyspaces.</summary>
    public async ValueTask<RpcError?> CatchUpAsync(RpcCall call)
    {
        RpcError? denied = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (denied is not null) { return denied; }
        ReadResult map =
            await _node.ReadAsync(_node.ClusterShard, ReadLevel.Linearizable, call.Stop).ConfigureAwait(false);
        map.View?.Dispose();
        return map.View is null ? RpcErrors.Of(map.Outcome) : null;
    }

    /// <summary>Asks the same question about several shards, each with a time limit.</summary>
    public Task<ImmutableArray<ShardTransactions>> InspectAsync(
        IEnumerable<ShardId> shards, ShardQuestion question, CancellationToken stop) =>
        ShardInspector.ForEachAsync(shards, async shard =>
        {
            using CancellationTokenSource limit = Limit(stop);
            return await Door!.Inspector.InspectAsync(new(question) { Shard = shard.Value }, limit.Token)
                .ConfigureAwait(false);
        });

    /// <summary>Reads the prepared parts and the contended keys of some keyspaces, for the console.</summary>
    public async Task<ImmutableArray<ShardTransactions>> SurveyAsync(Func<string, bool> sees, CancellationToken stop) =>
        Door is { } door && _node.Level >= FeatureLevel.Transactions
            ? await InspectAsync(
                AllShards.Where(shard => sees(door.Inspector.KeyspaceOf(shard))),
                new() { WithDetails = true, WithContention = ReportsContention }, stop).ConfigureAwait(false)
            : [];

    /// <summary>Sends commands, each with a time limit.</summary>
    public Task<ImmutableArray<TransactionReply>> SendAsync(
        IEnumerable<ShardCommand> commands, CancellationToken stop) =>
        ShardInspector.ForEachAsync(commands, async one =>
        {
            using CancellationTokenSource limit = Limit(stop);
            return await _node.SendAsync(one.Shard, one.Command, limit.Token).ConfigureAwait(false);
        });

    public async ValueTask<RpcResult> List(RpcCall call)
    {
        if (await ObjectionAsync("transactions", call).ConfigureAwait(false) is { } error) { return error; }
        ImmutableArray<ShardTransactions> reports =
            await InspectAsync(AllShards, new() { WithDetails = true }, call.Stop).ConfigureAwait(false);
        return RpcResult.Of(new TransactionListResponse
        {
            Header = served.ClusterHeader(),
            Shards =
            {
                reports.Where(static one => one is not { Member: > 0, Prepared: 0, CommitRecords: 0, Gates.Count: 0 }),
            },
        });
    }

    public async ValueTask<RpcResult> SettleByHand(TransactionSettleRequest request, RpcCall call)
    {
        if (AttemptId.Parse(request.Attempt) is not { } attempt || request.Decision is not ("commit" or "abort"))
        {
            return BadSettlement;
        }

        if (await ObjectionAsync("transactions", call).ConfigureAwait(false) is { } error) { return error; }
        ImmutableArray<ShardTransactions> reports = await InspectAsync(
            AllShards, new() { WithDetails = true, Attempt = attempt.ToString() }, call.Stop).ConfigureAwait(false);
        ShardTransactions[] holders = [.. reports.Where(static one => one.Parts.Count > 0)];
        if (holders.Length == 0)
        {
            return new RpcError(
                GrpcStatus.FailedPrecondition, $"no shard that answers holds a prepared part of attempt {attempt}");
        }

        var coordinator = new ShardId(holders[0].Parts[0].Coordinator);
        if (!request.Force && await RefusalAsync(attempt, coordinator, call).ConfigureAwait(false) is { } refusal)
        {
            return refusal;
        }

        ImmutableArray<TransactionReply> replies = await SendAsync(
            holders.Select(one => new ShardCommand(
                new(one.Shard),
                new Settle([new(attempt, new(request.Decision == "commit" ? one.Parts[0].PreparedIndex : 0))]))),
            call.Stop).ConfigureAwait(false);
        ILookup<bool, ulong> settled = holders.Zip(replies)
            .ToLookup(static one => one.Second.Status == TransactionStatus.Done, static one => one.First.Shard);
        IEnumerable<ulong> silent = reports.Where(one => one.Member == 0 && one.Shard != coordinator.Value)
            .Select(static one => one.Shard);
        return RpcResult.Of(new TransactionSettleResponse
        {
            Header = served.ClusterHeader(),
            Settled = { settled[true] },
            Unavailable = { settled[false].Concat(silent).Order() },
        });
    }

    public async ValueTask<RpcResult> Reopen(TransactionReopenRequest request, RpcCall call)
    {
        RpcError? error = await ObjectionAsync("transactions", call).ConfigureAwait(false)
            ?? await CatchUpAsync(call).ConfigureAwait(false);
        if (error is not null) { return error; }
        IEnumerable<ShardId>? shards = request.Keyspace == KeyspaceRules.DefaultName
            ? [ShardId.First]
            : _node.Keyspaces.Find(request.Keyspace)?.Shards;
        if (shards is null) { return RpcErrors.KeyspaceNotFound; }
        ImmutableArray<ShardTransactions> reports =
            await InspectAsync(shards, new() { Linearizable = true }, call.Stop).ConfigureAwait(false);
        ImmutableArray<TransactionReply> replies = await SendAsync(
            reports.SelectMany(
                static report => report.Gates.Where(static gate => gate.Permanent),
                static (report, gate) => new ShardCommand(new(report.Shard), new OpenGate(gate.Owner))),
            call.Stop).ConfigureAwait(false);
        return reports.Any(static one => one.Member == 0)
            || replies.Any(static one => one.Status != TransactionStatus.Done)
            ? new RpcError(
                GrpcStatus.FailedPrecondition,
                $"a shard of keyspace {request.Keyspace} did not answer, and its gate may still be closed; repeat the "
                + "command when it has a quorum")
            : RpcResult.Of(new TransactionReopenResponse { Header = served.ClusterHeader(), Opened = replies.Length });
    }

    private CancellationTokenSource Limit(CancellationToken stop) => _node.Time.CreateTimeout(CallTime, stop);

    // A read, unlike Resolve, does not abort an attempt that its driver is about to commit.
    private async Task<RpcError?> RefusalAsync(AttemptId attempt, ShardId coordinator, RpcCall call)
    {
        ImmutableArray<ShardTransactions> reports =
            await InspectAsync([coordinator], new() { Linearizable = true }, call.Stop).ConfigureAwait(false);
        return reports[0].Member == 0 ? null : new(
            GrpcStatus.FailedPrecondition,
            $"the coordinator of attempt {attempt}, shard {coordinator.Value}, can still answer, so the cluster "
            + "settles the attempt by itself; nothing was changed; --force overrides the coordinator");
    }
}
