using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines.KeyValue;
using Quorate.StateMachines.Transactions;
using static Quorate.StateMachines.Transactions.TransactionCommand;

namespace Quorate.Admin;

/// <summary>
/// Deletes a keyspace without tearing a transaction. A participant aborts when its coordinator is deleted, so the
/// keyspace first stops committing, and waits until the participants of its commits have settled.
/// </summary>
/// <remarks>
/// The gates do not expire, because a deletion may be applied arbitrarily late. For the same reason they stay closed
/// after an unknown outcome, until the operator repeats the deletion or reopens the keyspace.
/// </remarks>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
/// <param name="transactions">Reaches the shards.</param>
internal sealed class KeyspaceDeletion(ServedKeyspace served, ClusterRecords records, TransactionAdmin transactions)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly INodeClient _node = served.Node;

    /// <summary>Deletes any keyspace but the default one.</summary>
    public async ValueTask<RpcResult> RunAsync(KeyspaceDeleteRequest request, RpcCall call)
    {
        var delete = new KvCommand.KeyspaceDelete(request.Name);
        if (request.Force || !served.IsDefault || _node.Level < FeatureLevel.Transactions || transactions.Door is null)
        {
            return await records.ProposeInDefault(delete, call).ConfigureAwait(false);
        }

        if (await transactions.CatchUpAsync(call).ConfigureAwait(false) is { } error) { return error; }
        ulong owner = served.Member.Scheduler.NextRandom() | 1;
        Dictionary<ShardId, bool> closed = [];
        bool mayBeDeleted = false;
        try
        {
            if (await DrainAsync(request.Name, owner, closed, call.Stop).ConfigureAwait(false) is { } busy)
            {
                return busy;
            }

            if (call.Stop.IsCancellationRequested) { return RpcErrors.Canceled; }
            mayBeDeleted = true;
            RpcResult result = await records.ProposeInDefault(delete, call).ConfigureAwait(false);
            mayBeDeleted = result.Error is null || result.Error == RpcErrors.TimedOut
                || result.Error == RpcErrors.TimedOutLeaderFailed;
            return result;
        }
        finally
        {
            if (!mayBeDeleted)
            {
                await transactions.SendAsync(
                    closed.Keys.Select(shard => new ShardCommand(shard, new OpenGate(owner))), CancellationToken.None)
                    .ConfigureAwait(false);
            }
        }
    }

    // A shard that confirms no gate for longer than an election takes has no quorum, and commits nothing either. What a
    // replica shows of it must do, so that such a keyspace can be deleted.
    private async Task<RpcError?> DrainAsync(
        string name, ulong owner, Dictionary<ShardId, bool> closed, CancellationToken stop)
    {
        long began = _node.Time.GetTimestamp();
        var close = new CloseGate(owner, GateLevel.Decide) { IsPermanent = true };
        while (_node.Keyspaces.Find(name) is { } keyspace)
        {
            ShardId[] open = [.. keyspace.Shards.Where(shard => closed.TryAdd(shard, false) || !closed[shard])];
            using (CancellationTokenSource limit = _node.Time.CreateTimeout(MaxWait / 2, stop))
            {
                TransactionReply[] replies = await _node
                    .SendAsync([.. open.Select(shard => new ShardCommand(shard, close))], limit.Token)
                    .ConfigureAwait(false);
                for (int i = 0; i < open.Length; i++) { closed[open[i]] = replies[i].Status == TransactionStatus.Done; }
            }

            ImmutableArray<ShardTransactions>[] reports = await Task.WhenAll(
                closed.GroupBy(static shard => shard.Value, static shard => shard.Key).Select(shards => transactions
                    .InspectAsync(shards, new() { Linearizable = shards.Key, ChecksRecords = true }, stop)))
                .ConfigureAwait(false);
            ShardTransactions[] all = [.. reports.SelectMany(static some => some)];

            // A shard that has lost its quorum since its gate closed is read again from any replica.
            ShardId[] lost = [.. all.Where(static one => one.Member == 0).Select(static one => new ShardId(one.Shard))
                .Where(shard => closed[shard])];
            foreach (ShardId shard in lost) { closed[shard] = false; }
            ShardTransactions? busy = all.FirstOrDefault(static one => one.CommitsOtherKeyspaces);
            bool isSplit = _node.Keyspaces.Find(name)?.Shards.All(closed.ContainsKey) == false;
            bool isLate = _node.Time.GetElapsedTime(began) > MaxWait;
            if (busy is null && lost.Length == 0 && !isSplit && (isLate || !closed.ContainsValue(false))) { break; }
            if (busy is not null && isLate)
            {
                return new(
                    GrpcStatus.FailedPrecondition,
                    $"keyspace {name} was not deleted, because its shard {busy.Shard} has committed transactions that "
                    + "other keyspaces have not confirmed; 'quorate transaction list' shows them; try again when "
                    + "all their shards have a quorum, or use --force, which can leave them half applied");
            }

            if (stop.IsCancellationRequested) { break; }
            await Task.Delay(ClusterRecords.BetweenAttempts, _node.Time, CancellationToken.None).ConfigureAwait(false);
        }

        return null;
    }
}
