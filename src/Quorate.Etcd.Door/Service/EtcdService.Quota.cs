using Quorate.Core;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

// The quota: looked at before a request is proposed, as in etcd. The alarm is replicated; the machine then refuses for all members.
internal sealed partial class EtcdService
{
    // etcd's allowances for what a key and a lease take beside their bytes.
    private const long KeyOverheadBytes = 256;
    private const long CostOfLease = 64 + KeyOverheadBytes;

    private static long CostOfPut(long keyBytes, long valueBytes) => KeyOverheadBytes + keyBytes + valueBytes;

    // The dearer of both lists. Puts of inner transactions count too, unlike in etcd.
    private static long CostOf(KvCommand.Txn txn) => Math.Max(txn.Success.Sum(CostOf), txn.Failure.Sum(CostOf));

    private static long CostOf(KvCommand.Op operation) => operation switch
    {
        KvCommand.Put put => CostOfPut(put.Key.Length, put.Value.Length),
        KvCommand.Txn txn => CostOf(txn),
        _ => 0,
    };

    /// <summary>True if the puts of a transaction do not fit into the quota.</summary>
    public bool ExceedsQuota(KvCommand.Txn txn) => txn.HasPut && ExceedsQuota(CostOf(txn));

    /// <inheritdoc/>
    public async ValueTask RaiseNoSpaceAlarm(CancellationToken stop) =>
        await RefuseForSpace(new(RequireLeader: false, stop) { IsMember = true }, KvNeeds.Nothing).ConfigureAwait(false);

    private bool ExceedsQuota(long bytes) =>
        Served.Quota is > 0 and var quota
        && _node.StatusOf(_shard) is { } status && status.DiskBytes - status.DeadBytes + bytes >= quota;

    // Whoever may not write may not raise it either.
    private async ValueTask<RpcResult> RefuseForSpace(RpcCall call, KvNeeds needs)
    {
        // Raised once: a client that goes on trying must not fill the log.
        var alarm = new KvAlarm(_node.Node.Value, KvAlarmType.NoSpace);
        (IReadView? view, RpcError? error) = await Served.Read(
            ReadLevel.Local, call, allowedOnLearner: false, needs).ConfigureAwait(false);
        if (view is null) { return error!; }
        bool isRaised;
        using (view) { isRaised = KvQueries.Alarms(view).Contains(alarm); }
        if (!isRaised)
        {
            RpcResult raised = await Propose(new KvCommand.Alarm(Raise: true, alarm.Member, alarm.Type), call with { IsMember = true }).ConfigureAwait(false);
            if (raised.Error is { } failed) { return failed; }
        }

        return RpcErrors.NoSpace;
    }
}
