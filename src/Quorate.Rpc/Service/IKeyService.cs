using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>What the metrics, transactions and the console ask of an etcd keyspace. Other kinds have none.</summary>
internal interface IKeyService
{
    /// <summary>The number of watchers, and of those that have caught up.</summary>
    (int All, int Synced) WatcherCounts { get; }

    /// <summary>The current and the compacted revision of this member's replica; null if it has none now.</summary>
    (long Current, long Compacted)? Revisions();

    /// <summary>Raises the alarm for a write that was refused elsewhere, and whose sender may write.</summary>
    ValueTask RaiseNoSpaceAlarm(CancellationToken stop);

    /// <summary>Reads the first page of a range from this member's replica.</summary>
    ValueTask<(RangeResult Result, RpcError? Error)> ReadSome(RangeQuery query, RpcCall call);

    /// <summary>Serves the RPC of this name.</summary>
    ValueTask<RpcResult> Txn(TxnRequest request, RpcCall call);

    /// <summary>Serves the RPC of this name.</summary>
    ValueTask<RpcResult> LeaseTimeToLive(LeaseTimeToLiveRequest request, RpcCall call);
}
