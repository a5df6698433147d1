using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin;

/// <summary>
/// Serves transactionpb.Transactions/PinMoment. It keeps a <see cref="PinnedMoment"/> until the call ends. The client
/// reads each keyspace's views with that keyspace's own login.
/// </summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="transactions">Admits the caller.</param>
internal sealed class MomentAdmin(ServedKeyspace served, TransactionAdmin transactions)
{
    /// <summary>Makes one attempt. The client repeats the call after a failure.</summary>
    public async ValueTask<RpcError?> Pin(IRpcStream stream, RpcCall call)
    {
        StreamRead read = await stream.ReadAsync(call.Stop).ConfigureAwait(false);
        if (read.Request is not PinMomentRequest request) { return read.Error ?? RpcErrors.CutShort; }
        if (request.Keyspaces.Count == 0) { return new(GrpcStatus.InvalidArgument, "the request names no keyspace"); }
        RpcError? error = await transactions.ObjectionAsync("backups as of one moment", call).ConfigureAwait(false)
            ?? await transactions.CatchUpAsync(call).ConfigureAwait(false);
        if (error is not null) { return error; }
        List<Keyspace> keyspaces = [];
        foreach (string name in request.Keyspaces.Distinct())
        {
            Keyspace? found =
                name == KeyspaceRules.DefaultName ? Catalog.DefaultKeyspace : served.Node.Keyspaces.Find(name);
            if (found is null) { return RpcErrors.KeyspaceNotFound; }
            keyspaces.Add(found);
        }

        await using var moment = new PinnedMoment(served.Node, transactions.Door!.Inspector, served.Member.Scheduler);
        error = await moment.TryPinAsync([.. keyspaces], call.Stop).ConfigureAwait(false);
        if (error is not null) { return error; }
        var response = new PinMomentResponse { Keyspaces = { moment.Keyspaces.Values } };
        await stream.WriteAsync(response, call.Stop).ConfigureAwait(false);
        await stream.FlushAsync(call.Stop).ConfigureAwait(false);

        // The client cancels the call when it has finished, so that is a success.
        await Task.Delay(Timeout.InfiniteTimeSpan, served.Node.Time, call.Stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }
}
